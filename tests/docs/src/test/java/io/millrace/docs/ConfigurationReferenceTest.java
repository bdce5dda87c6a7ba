package io.millrace.docs;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import io.millrace.controller.setting.Setting;
import io.millrace.node.config.BrokerCatalog;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Generates {@code configuration.md} from {@link BrokerCatalog} and the broker's {@code reference.conf}. */
class ConfigurationReferenceTest {
    private static final String SOURCE = "broker/node/src/main/resources/reference.conf";
    private static final String GENERAL = "General";
    private static final String NOTES = """
            The keys below are relative to `millrace`. A setting marked *dynamic* can be changed without a restart, with
            `millrace broker config set`. `millrace broker config describe --broker N` shows the values in effect.
            For the settings of a single topic, see [Topic settings](topic-settings.md).

            """;

    /** The text of each section, by title. */
    private final Map<String, StringBuilder> sections = new LinkedHashMap<>(Map.of(GENERAL, new StringBuilder()));

    private final List<String> keys = new ArrayList<>();

    @Test
    void pageMatchesReferenceConf() throws IOException {
        String conf = ReferencePage.read(SOURCE);
        int start = conf.indexOf("\nmillrace {\n");
        parse(conf.substring(start, conf.indexOf("\n}\n", start))
                .lines()
                .skip(2)
                .map(String::strip)
                .toList());
        assertThat(keys).as("the first block of %s", SOURCE).doesNotContainAnyElementsOf(BrokerCatalog.INTERNAL_NAMES);
        keys.addAll(BrokerCatalog.SETTINGS.names().stream()
                .filter(BrokerCatalog.INTERNAL_NAMES::contains)
                .toList());
        assertThat(keys)
                .as("the settings that were found; write each one on a single line")
                .containsExactlyInAnyOrderElementsOf(
                        ConfigFactory.parseString(conf).getConfig("millrace").entrySet().stream()
                                .map(Map.Entry::getKey)
                                .toList());

        assertThat(BrokerCatalog.SETTINGS.names()).containsExactlyElementsOf(keys);

        StringBuilder page = new StringBuilder("# Broker configuration\n\n")
                .append(ReferencePage.markdown(conf.substring(0, start).replaceAll("(?m)^# ?", "")))
                .append(ReferencePage.markdown(NOTES));
        sections.forEach((title, text) -> page.append("## " + title + "\n\n").append(text));
        ReferencePage.verify("configuration.md", "`" + SOURCE + "`", page.toString());
    }

    /** Parses the body of the first {@code millrace} block, including nested blocks. */
    private void parse(List<String> lines) {
        String prefix = "";
        StringBuilder comment = new StringBuilder();
        for (String line : lines) {
            if (line.startsWith("#")) {
                comment.append(line.replaceFirst("# ?", "")).append('\n');
                continue;
            }
            if (line.endsWith("{")) {
                prefix += line.replace(" {", ".");
                section(prefix).append(ReferencePage.markdown(comment.toString()));
            } else if (line.equals("}")) {
                prefix = prefix.replaceFirst("[^.]+\\.$", "");
            } else if (!line.isEmpty()) {
                String[] setting = line.split(" = ", 2);
                addSetting(prefix + setting[0], setting[1]);
            }
            comment.setLength(0);
        }
    }

    private void addSetting(String key, String defaultValue) {
        Setting<?> setting = BrokerCatalog.SETTINGS.named(key);
        String comment = setting.description().stripIndent();
        assertThat(comment).as("the comment above %s in %s", key, SOURCE).isNotBlank();
        keys.add(key);
        section(key)
                .append("### `" + key + "`\n\nDefault: `" + defaultValue + "`")
                .append(setting.scope() == Setting.Scope.STATIC ? "" : " (*dynamic*)")
                .append(setting.kafkaAlias()
                        .map(alias -> ". In Kafka: `" + alias + "`")
                        .orElse(""))
                .append("\n\n")
                .append(ReferencePage.markdown(comment));
    }

    private StringBuilder section(String key) {
        int dot = key.lastIndexOf('.');
        String title = dot < 0 ? GENERAL : "`" + key.substring(0, dot) + "`";
        return sections.computeIfAbsent(title, _ -> new StringBuilder());
    }
}
