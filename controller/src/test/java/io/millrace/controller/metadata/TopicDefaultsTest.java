package io.millrace.controller.metadata;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.millrace.controller.metadata.TopicSettings.PlainRecordCompression;
import io.millrace.protocol.FlushPolicy;
import io.millrace.protocol.record.Compression;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class TopicDefaultsTest {
    private static final TopicDefaults DEFAULTS =
            new TopicDefaults(250, new PlainRecordCompression(Compression.ZSTD, 500), true);

    private static TopicSettings created(Map<String, String> requested) {
        return TopicSettings.of(DEFAULTS.applyTo("t", requested));
    }

    @Test
    void defaultsThatConflictWithKafkaSettingsAreNotApplied() {
        assertThat(created(Map.of("cleanup.policy", "compact")).deduplication()).isEmpty();
        assertThat(created(Map.of("flush.messages", "1")).toMap()).containsEntry("flush.policy", "commit");
    }

    @Test
    void unconfiguredBrokerAddsNothing() {
        assertThat(new TopicDefaults(0, PlainRecordCompression.DEFAULT, false).applyTo("t", Map.of()))
                .isEmpty();
    }

    @Test
    void topicCanTurnOffEachDefault() {
        assertThat(created(Map.of(
                        "flush.policy", "commit",
                        "compression.type", "none",
                        "compression.threshold.bytes", "1024",
                        "deduplication.window.ms", "off")))
                .isEqualTo(TopicSettings.DEFAULT);
    }

    @Test
    void topicCanOverridePartOfADefault() {
        assertThat(created(Map.of("flush.interval.ms", "9")).flush()).isEqualTo(FlushPolicy.every(9));
        assertThat(created(Map.of("flush.policy", "interval")).flush()).isEqualTo(FlushPolicy.every(250));
        assertThat(created(Map.of("flush.policy", "os")).flush()).isEqualTo(FlushPolicy.OS);
        assertThat(created(Map.of("compression.threshold.bytes", "0")).compressionForPlainRecords(0))
                .isEqualTo(Compression.ZSTD);
        assertThat(created(Map.of("deduplication.window.records", "7")).deduplication())
                .contains(new TopicSettings.Deduplication(120_000, 7));
    }

    @Test
    void codecIsAlwaysOneThatTheTopicAllows() {
        assertThat(created(Map.of()).compressionForPlainRecords(499)).isEqualTo(Compression.NONE);
        assertThat(created(Map.of()).compressionForPlainRecords(500)).isEqualTo(Compression.ZSTD);
        assertThat(created(Map.of("compression.types", "none")).compressionForPlainRecords(500))
                .isEqualTo(Compression.NONE);
        assertThat(created(Map.of("compression.types", "none,gzip")).compressionForPlainRecords(500))
                .isEqualTo(Compression.GZIP);
        assertThat(created(Map.of("compression.types", "lz4,zstd")).compressionForPlainRecords(1))
                .as("compression is required, so the threshold does not apply")
                .isEqualTo(Compression.ZSTD);
    }

    @Test
    void contradictorySettingsAreRejected() {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> created(Map.of("compression.type", "lz4", "compression.types", "gzip")))
                .withMessageContaining("compression.type is lz4, but compression.types allows only gzip");
        assertThatIllegalArgumentException()
                .isThrownBy(
                        () -> created(Map.of("deduplication.window.ms", "off", "deduplication.window.records", "7")))
                .withMessageContaining("cannot be set while deduplication.window.ms is off");
    }

    @Test
    void deduplicationCanBeTurnedOffAndOnLater() {
        Map<String, String> records = Map.of("deduplication.window.records", "7");
        Map<String, String> off = TopicSettings.altered(records, Map.of("deduplication.window.ms", "off"), List.of());
        assertThat(TopicSettings.of(off).deduplication()).isEmpty();
        assertThat(TopicSettings.altered(off, records, List.of())).isEqualTo(records);
    }
}
