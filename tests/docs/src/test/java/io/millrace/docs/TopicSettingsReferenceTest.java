package io.millrace.docs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.millrace.cli.MillraceCli;
import io.millrace.cli.support.Console;
import io.millrace.controller.metadata.TopicSetting;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.controller.setting.Setting;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** Checks the handwritten {@code topic-settings.md} and the CLI's table of settings against {@link TopicSettings}. */
class TopicSettingsReferenceTest {
    private static final String PAGE = "docs/reference/topic-settings.md";
    /** A row of the table: the name, the values and the default. */
    private static final Pattern ROW = Pattern.compile("(?m)^\\| `([a-z.]+)` \\| (.*) \\| (.*) \\|$");

    private static final Pattern RANGE = Pattern.compile("([0-9]+) to ([0-9]+)");

    @Test
    void pageListsEverySetting() throws IOException {
        assertThat(rows().stream().map(row -> row.group(1)))
                .as("the table in %s, which is edited by hand", PAGE)
                .containsExactlyInAnyOrderElementsOf(TopicSetting.CATALOG.namesExcept(Setting.Scope.NO_EFFECT));
        String page = ReferencePage.read(PAGE);
        assertThat(TopicSetting.CATALOG.all())
                .allSatisfy(setting -> assertThat(page).contains("`" + setting.name() + "`"));
    }

    @Test
    void documentedRangesAndDefaultsAreCorrect() throws IOException {
        for (MatchResult row : rows()) {
            String name = row.group(1);
            Matcher range = RANGE.matcher(row.group(2));
            if (range.find()) {
                long min = Long.parseLong(range.group(1));
                long max = Long.parseLong(range.group(2));
                assertThat(parse(name, "" + min)).isNotEqualTo(parse(name, "" + max));
                for (long outside : List.of(min - 1, max + 1)) {
                    assertThatIllegalArgumentException()
                            .as("the range of %s in %s", name, PAGE)
                            .isThrownBy(() -> parse(name, "" + outside));
                }
            }
            if (row.group(3).matches("`[^`]+`")) {
                assertThat(parse(name, row.group(3).replace("`", "")))
                        .as("the default of %s in %s", name, PAGE)
                        .isEqualTo(TopicSettings.of(prerequisites(name)));
            }
        }
    }

    @Test
    void helpListsEverySetting() {
        CommandLine topic =
                MillraceCli.commandLine(Console.ofProcess()).getSubcommands().get("topic");
        for (String command : List.of("create", "alter")) {
            String help = topic.getSubcommands().get(command).getUsageMessage();
            assertThat(Pattern.compile("(?m)^([a-z]+\\.[a-z.]+)  ")
                            .matcher(help)
                            .results()
                            .map(row -> row.group(1)))
                    .as("the table in 'millrace topic %s --help'", command)
                    .containsExactlyInAnyOrderElementsOf(TopicSetting.CATALOG.namesExcept(Setting.Scope.NO_EFFECT));
        }
    }

    private static List<MatchResult> rows() throws IOException {
        return ROW.matcher(ReferencePage.read(PAGE)).results().toList();
    }

    private static TopicSettings parse(String name, String value) {
        Map<String, String> overrides = new HashMap<>(prerequisites(name));
        overrides.put(name, value);
        return TopicSettings.of(overrides);
    }

    /** Returns the other settings without which this one has no effect. */
    private static Map<String, String> prerequisites(String name) {
        return name.equals("flush.interval.ms") ? Map.of("flush.policy", "interval") : Map.of();
    }
}
