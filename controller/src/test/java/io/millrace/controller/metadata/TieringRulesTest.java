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
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
            2 | true  | ''     | TIERED local.retention.ms=100 local.retention.bytes=-1 |
            2 | true  | ''     | TIERED local.retention.ms=101 retention.ms=-1    |
            2 | true  | ''     | TIERED local.retention.ms=101                    | exceeds retention.ms of 100
            2 | true  | ''     | TIERED local.retention.bytes=-1 retention.bytes=5 | unlimited, which exceeds
            1 | false | ''     | local.retention.ms=101 remote.log.copy.disable=true |
            1 | true  | ''     | TIERED                                           | features upgrade
            1 | true  | ''     | remote.upload.interval.ms=1                      | features upgrade
            1 | true  | ''     | value.schema.validation=none                     | features upgrade
            2 | false | ''     | key.schema.validation=id                         |
            2 | false | ''     | TIERED                                           | remote-storage.url
            2 | false | TIERED | TIERED remote.log.copy.disable=true              |
            2 | true  | TIERED | TIERED cleanup.policy=compact,delete             | never compacted
            2 | true  | TIERED | ''                                               | remote.log.copy.disable
            2 | true  | TIERED | TIERED remote.restore.source=a                   | cannot be changed
            2 | true  | TIERED remote.restore.source=a | TIERED                   | cannot be changed
            """)
    void changeIsChecked(int level, boolean hasStore, String before, String after, @Nullable String error) {
        TieringRules rules =
                new TieringRules(level, hasStore ? Set.of() : Set.of(2), Map.of(TopicSetting.RETENTION_MS, 100L));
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
