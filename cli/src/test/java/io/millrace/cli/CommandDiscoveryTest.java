package io.millrace.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.cli.support.Console;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how a user finds a command: in the help text, or through the suggestion for a mistyped one. */
class CommandDiscoveryTest {
    private static final Pattern LISTED_COMMAND = Pattern.compile("(?m)^  ([a-z][a-z-]*)  ");

    @Test
    void everyVisibleCommandIsInExactlyOneGroup() {
        List<String> visible = MillraceCli.commandLine(Console.ofProcess()).getSubcommands().values().stream()
                .filter(command -> !command.getCommandSpec().usageMessage().hidden())
                .map(command -> command.getCommandName())
                .toList();

        assertThat(LISTED_COMMAND.matcher(run("--help")).results().map(match -> match.group(1)))
                .as("the commands in GroupedCommandList")
                .containsExactlyInAnyOrderElementsOf(visible);
    }

    @Test
    void everydayCommandsComeFirst() {
        assertThat(run("--help"))
                .containsSubsequence(
                        "Everyday commands:", "  topic ", "  produce ", "  recover ", "Testing:", "  simulate ");
    }

    @Test
    void subcommandsAreListedWithoutGroups() {
        assertThat(run("topic --help")).contains("Commands:", "  create ").doesNotContain("Everyday");
    }

    @ParameterizedTest
    @CsvSource({
        "topics, topic",
        "topics list, topic",
        "-b x:1 groups list, group",
        "TOPIC, topic",
        "consumer orders, consume",
        "prodcue, produce",
        "topic lsit, topic list",
        "-b x:1 topic desc orders, topic describe"
    })
    void similarCommandIsSuggested(String typed, String suggested) {
        assertThat(run(typed)).contains("unknown command", "(did you mean 'millrace " + suggested + "'?)");
    }

    @Test
    void ambiguousAbbreviationGetsEverySuggestion() {
        assertThat(run("sche")).contains("(did you mean 'millrace scheduled' or 'millrace schema'?)");
    }

    @ParameterizedTest
    @ValueSource(strings = {"frobnicate", "foo", "wait-read", "topic frobnicate"})
    void unrelatedAndHiddenCommandsAreNotSuggested(String typed) {
        assertThat(run(typed)).contains("unknown command").doesNotContain("did you mean");
    }

    /** Returns the standard output and the standard error of a command. */
    private static String run(String command) {
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        PrintStream errors = new PrintStream(output, true, UTF_8);
        MillraceCli.run(
                new Console(InputStream.nullInputStream(), output, errors, Map.of(), false), command.split(" "));
        return output.toString(UTF_8);
    }
}
