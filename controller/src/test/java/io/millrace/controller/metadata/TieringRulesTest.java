package io.millrace.controller.metadata;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TieringRulesTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            true  | ''     | TIERED local.retention.ms=100 local.retention.bytes=-1 |
            true  | ''     | TIERED local.retention.ms=101 retention.ms=-1    |
            true  | ''     | TIERED local.retention.ms=101                    | exceeds retention.ms of 100
            true  | ''     | TIERED local.retention.bytes=-1 retention.bytes=5 | unlimited, which exceeds
            false | ''     | local.retention.ms=101 remote.log.copy.disable=true |
            false | ''     | key.schema.validation=id                         |
            false | ''     | TIERED                                           | remote-storage.url
            false | TIERED | TIERED remote.log.copy.disable=true              |
            true  | TIERED | TIERED cleanup.policy=compact,delete             | never compacted
            true  | TIERED | ''                                               | remote.log.copy.disable
            true  | TIERED | TIERED remote.restore.source=a                   | cannot be changed
            true  | TIERED remote.restore.source=a | TIERED                   | cannot be changed
            """)
    void changeIsChecked(boolean hasStore, String before, String after, @Nullable String error) {
        TieringRules rules = new TieringRules(hasStore ? Set.of() : Set.of(2), Map.of(TopicSetting.RETENTION_MS, 100L));
        TopicMetadata topic = new TopicMetadata("t", 1, new UUID(0, 1), 1, List.of(List.of(1)), parse(before));
        if (error == null) {
            rules.checkAlter(topic, parse(after));
        } else {
            assertThatThrownBy(() -> rules.checkAlter(topic, parse(after))).hasMessageContaining(error);
        }
    }

    private static NavigableMap<String, String> parse(String text) {
        NavigableMap<String, String> settings = new TreeMap<>();
        Pattern.compile("(\\S+)=(\\S+)")
                .matcher(text.replace("TIERED", "remote.storage.enable=TRUE"))
                .results()
                .forEach(pair -> settings.put(pair.group(1), pair.group(2)));
        return settings;
    }
}
