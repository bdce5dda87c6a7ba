package io.millrace.controller.metadata;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.protocol.FlushPolicy;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.CompressionTypes;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class TopicSettingsTest {
    @Test
    void defaultFlushPolicyIsCommit() {
        assertThat(TopicSettings.DEFAULT.flush()).isEqualTo(FlushPolicy.COMMIT);
        assertThat(TopicSettings.DEFAULT.toMap()).isEqualTo(Map.of("flush.policy", "commit"));
    }

    @Test
    void flushPolicyCanBeRelaxed() {
        assertThat(TopicSettings.of(Map.of("flush.policy", "os")).flush()).isEqualTo(FlushPolicy.OS);
        assertThat(TopicSettings.of(Map.of("flush.policy", "interval")).toMap())
                .isEqualTo(Map.of("flush.policy", "interval", "flush.interval.ms", "1000"));
        assertThat(TopicSettings.of(Map.of("flush.policy", "interval", "flush.interval.ms", "1"))
                        .flush())
                .isEqualTo(FlushPolicy.every(1));
    }

    @Test
    void shareGroupsReplaceOnlyTheBrokersRetentionLimits() {
        TopicSettings settings = TopicSettings.of(Map.of("retention.share.groups", "a,b", "retention.bytes", "5"));

        assertThat(settings.retentionMillis()).hasValue(TopicSettings.NO_LIMIT);
        assertThat(settings.retentionBytes()).hasValue(5);
        assertThat(settings.describe(Map.of(TopicSetting.RETENTION_MS, 1_000L)))
                .contains(new TopicSettings.Description(TopicSetting.RETENTION_MS, "-1", false));
        assertThat(TopicSettings.of(Map.of("retention.share.groups", " ")).retentionMillis())
                .isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"compact", "compact,delete", ""})
    void shareGroupsNeedThePolicyDelete(String policy) {
        assertThatThrownBy(() -> TopicSettings.of(Map.of("retention.share.groups", "a", "cleanup.policy", policy)))
                .hasMessageContaining("Set cleanup.policy to delete");
    }

    @Test
    void shareGroupsCanBeAppendedFromFeatureLevel6() {
        var edited = new ListEdits(Map.of("retention.share.groups", "a"), Map.of()).addTo(Map.of(), Map.of());

        assertThat(TopicSettings.retentionGroups(edited)).containsExactly("a");
        TopicSetting.checkFeatureLevel(edited, 6);
        assertThatThrownBy(() -> TopicSetting.checkFeatureLevel(edited, 5)).hasMessageContaining("feature level 6");
    }

    @Test
    void retentionCanBeLimited() {
        assertThat(TopicSettings.DEFAULT.retentionMillis()).isEmpty();
        assertThat(TopicSettings.DEFAULT.retentionBytes()).isEmpty();
        TopicSettings parsedSettings =
                TopicSettings.of(Map.of("retention.ms", "60000", "retention.bytes", "unlimited"));
        assertThat(parsedSettings.retentionMillis()).hasValue(60_000);
        assertThat(parsedSettings.retentionBytes()).hasValue(TopicSettings.NO_LIMIT);
        assertThat(parsedSettings.toMap())
                .containsEntry("retention.ms", "60000")
                .containsEntry("retention.bytes", "unlimited");
    }

    @Test
    void minusOneMeansUnlimitedRetention() {
        TopicSettings parsedSettings = TopicSettings.of(Map.of("retention.ms", "-1", "retention.bytes", "-1"));

        assertThat(parsedSettings.retentionMillis()).hasValue(TopicSettings.NO_LIMIT);
        assertThat(parsedSettings.retentionBytes()).hasValue(TopicSettings.NO_LIMIT);
    }

    @Test
    void deduplicationCanBeEnabledByEitherLimit() {
        assertThat(TopicSettings.DEFAULT.deduplication()).isEmpty();
        assertThat(TopicSettings.of(Map.of("deduplication.window.ms", "60000")).toMap())
                .containsEntry("deduplication.window.ms", "60000")
                .doesNotContainKey("deduplication.window.records");
        assertThat(TopicSettings.of(Map.of("deduplication.window.records", "7")).deduplication())
                .contains(new TopicSettings.Deduplication(120_000, 7));
    }

    @Test
    void deduplicationHeaderTurnsDeduplicationOnAndOffRemovesIt() {
        Map<String, String> header = Map.of("deduplication.header", "ce_id");
        Map<String, String> off = Map.of("deduplication.window.ms", "off");

        assertThat(TopicSettings.of(header).deduplication())
                .contains(new TopicSettings.Deduplication(120_000, 100_000));
        assertThat(TopicSettings.of(header).deduplicationHeader()).contains("ce_id");
        assertThat(TopicSettings.altered(off, header, List.of())).isEqualTo(header);
        assertThat(TopicSettings.altered(header, off, List.of())).isEqualTo(off);
        assertThatThrownBy(
                        () -> TopicSettings.of(Map.of("deduplication.header", "id", "deduplication.window.ms", "off")))
                .hasMessageContaining("deduplication.header cannot be set while");
        assertThatThrownBy(() -> TopicSettings.of(Map.of("deduplication.header", " ")))
                .hasMessageContaining("must be the name of a header");
    }

    @Test
    void compactedTopicCanDeduplicateOnlyByHeader() {
        Map<String, String> settings = TopicSettings.altered(
                Map.of("cleanup.policy", "compact"),
                Map.of("deduplication.header", "ce_id", "deduplication.window.ms", "300000"),
                List.of());

        assertThatThrownBy(() -> TopicSettings.altered(settings, Map.of(), List.of("deduplication.header")))
                .hasMessageContaining("cannot be combined with content deduplication");
    }

    @Test
    void timestampsMayBeAnHourAheadByDefault() {
        assertThat(TopicSettings.DEFAULT.timestampAheadMillisMax()).isEqualTo(3_600_000);
        TopicSettings any = TopicSettings.of(Map.of("message.timestamp.after.max.ms", "unlimited"));
        assertThat(any.timestampAheadMillisMax()).isEqualTo(TopicSettings.NO_LIMIT);
        assertThat(any.toMap()).containsEntry("message.timestamp.after.max.ms", "unlimited");
    }

    @Test
    void messageSizeCanBeLimited() {
        assertThat(TopicSettings.DEFAULT.messageBytesMax(100, 1_600)).isEqualTo(100);
        assertThat(TopicSettings.of(Map.of("max.message.bytes", "9999")).messageBytesMax(100, 1_600))
                .isEqualTo(1_500);
        assertThat(TopicSettings.of(Map.of("max.message.bytes", "1000")).toMap())
                .containsEntry("max.message.bytes", "1000");
    }

    @Test
    void alterationKeepsOtherSettings() {
        Map<String, String> before = Map.of("retention.ms", "5", "flush.policy", "interval", "flush.interval.ms", "7");

        assertThat(TopicSettings.altered(before, Map.of("retention.ms", "6", "flush.interval.ms", "8"), List.of()))
                .isEqualTo(Map.of("retention.ms", "6", "flush.policy", "interval", "flush.interval.ms", "8"));
        assertThat(TopicSettings.altered(before, Map.of(), List.of("retention.ms", "retention.bytes")))
                .isEqualTo(Map.of("flush.policy", "interval", "flush.interval.ms", "7"));
    }

    @Test
    void flushIntervalIsRemovedWithItsPolicy() {
        Map<String, String> before = Map.of("flush.policy", "interval", "flush.interval.ms", "7");

        assertThat(TopicSettings.altered(before, Map.of("flush.policy", "os"), List.of()))
                .isEqualTo(Map.of("flush.policy", "os"));
        assertThat(TopicSettings.altered(before, Map.of(), List.of("flush.policy")))
                .isEmpty();
    }

    @Test
    void invalidAlterationIsRejected() {
        assertThatThrownBy(() -> TopicSettings.altered(Map.of(), Map.of(), List.of("retention")))
                .hasMessageContaining("unknown topic setting retention; valid settings are cleanup.policy");
        assertThatThrownBy(() -> TopicSettings.altered(Map.of(), Map.of("retention.ms", "5"), List.of("retention.ms")))
                .hasMessageContaining("both set and reset");
        assertThatThrownBy(() -> TopicSettings.altered(Map.of(), Map.of("flush.interval.ms", "5"), List.of()))
                .hasMessageContaining("applies only to flush.policy interval");
    }

    @Test
    void compressionTypesCanBeRestricted() {
        assertThat(TopicSettings.of(Map.of("compression.types", "zstd, lz4")).toMap())
                .containsEntry("compression.types", "lz4,zstd");
        assertThat(TopicSettings.of(Map.of("compression.types", "none"))
                        .compression()
                        .allowed())
                .containsExactly(Compression.NONE);
        assertThat(TopicSettings.DEFAULT.compression()).isEqualTo(CompressionTypes.ANY);
    }

    @Test
    void minInSyncReplicasMustNotExceedTheReplicationFactor() {
        TopicSettings two = TopicSettings.of(Map.of("min.insync.replicas", "2"));
        assertThat(two.minInSyncReplicas()).isEqualTo(2);
        assertThat(two.toMap()).containsEntry("min.insync.replicas", "2");
        assertThat(two.validateReplicationFactor(2)).isEmpty();
        assertThat(two.validateReplicationFactor(1))
                .contains("min.insync.replicas is 2, which exceeds the replication factor of 1");
        assertThat(TopicSettings.DEFAULT.validateReplicationFactor(1)).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                // Kafka Streams: repartition topics, and the changelogs of plain, windowed and versioned stores
                "cleanup.policy=delete segment.bytes=52428800 retention.ms=-1 message.timestamp.type=CreateTime",
                "cleanup.policy=compact message.timestamp.type=CreateTime",
                "cleanup.policy=compact,delete retention.ms=9223372036854775807",
                "cleanup.policy=compact min.compaction.lag.ms=86400000",
                // Older Streams versions
                "segment.index.bytes=52428800 segment.ms=600000 message.timestamp.difference.max.ms=9223372036854775807",
                // kafka-reassign-partitions and MirrorMaker
                "leader.replication.throttled.replicas=0:1,1:2 follower.replication.throttled.replicas=*",
                "compression.type=producer compression.types=lz4 unclean.leader.election.enable=false preallocate=true",
                "retention.ms=0 flush.messages=1 message.format.version=3.0-IV1 message.downconversion.enable=true"
            })
    void settingsOfKafkaToolsAreAcceptedAndTheirDescriptionCanBeWrittenBack(String given) {
        TopicSettings settings = TopicSettings.of(parsed(given));
        List<TopicSettings.Description> described = settings.describe(Map.of());
        assertThat(described.stream()
                        .filter(TopicSettings.Description::isOverridden)
                        .map(one -> one.setting().name()))
                .containsExactlyInAnyOrderElementsOf(parsed(given).keySet());
        assertThat(TopicSettings.of(valuesOf(described))).isEqualTo(settings);
    }

    @Test
    void descriptionUsesKafkasValues() {
        TopicSettings settings =
                TopicSettings.of(Map.of("cleanup.policy", " delete , compact", "compression.type", "none"));
        assertThat(settings.isCompacted() && settings.hasRetention()).isTrue();
        assertThat(valuesOf(settings.describe(Map.of(
                        TopicSetting.RETENTION_MS, TopicSettings.NO_LIMIT, TopicSetting.SEGMENT_BYTES, 1L << 20))))
                .containsEntry("cleanup.policy", "delete,compact")
                .containsEntry("compression.type", "uncompressed")
                .containsEntry("retention.ms", "-1")
                .containsEntry("segment.bytes", "1048576")
                .containsEntry("max.compaction.lag.ms", "9223372036854775807");
    }

    @Test
    void timestampDifferenceIsTheDefaultOfBothLimits() {
        TopicSettings settings =
                TopicSettings.of(parsed("message.timestamp.difference.max.ms=5 message.timestamp.after.max.ms=7"));
        assertThat(settings.timestampBehindMillisMax()).isEqualTo(5);
        assertThat(settings.timestampAheadMillisMax()).isEqualTo(7);
    }

    private static Map<String, String> valuesOf(List<TopicSettings.Description> described) {
        return described.stream()
                .collect(Collectors.toMap(one -> one.setting().name(), TopicSettings.Description::value));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "flush.policy=never               | flush.policy must be commit, interval or os, not never",
                "flush.policy=COMMIT              | not COMMIT",
                "flush.interval.ms=10             | applies only to flush.policy interval, not commit",
                "flush.policy=os flush.interval.ms=10        | interval, not os",
                "flush.policy=interval flush.interval.ms=0   | a number from 1 to 3600000, not 0",
                "flush.policy=interval flush.interval.ms=-5  | not -5",
                "flush.policy=interval flush.interval.ms=1s  | not 1s",
                "flush.policy=interval flush.interval.ms=3600001 | not 3600001",
                "flush.policy=interval flush.interval.ms=99999999999999999999 | not 99999999999999999999",
                "retention.ms=-2                  | not -2; use -1 or unlimited for no limit",
                "cleanup.policy=archive           | list of delete and compact, not archive",
                "cleanup.policy=compact deduplication.window.ms=5 | cannot be combined with content deduplication",
                "min.compaction.lag.ms=6 max.compaction.lag.ms=5  | exceeds max.compaction.lag.ms of 5",
                "min.cleanable.dirty.ratio=NaN    | a number from 0 to 1, not NaN",
                "remote.storage.enable=yes        | remote.storage.enable must be true or false",
                "flush.policy=os flush.messages=1 | flush.messages cannot be honoured with flush.policy os",
                "compression.types=lz4 compression.type=uncompressed | compression.types allows only lz4",
                "retention.bytes=1G               | not 1G",
                "deduplication.window.records=1000001 | "
                        + "deduplication.window.records must be a number from 1 to 1000000, not 1000001",
                "compression.types=lz5            | subset of none,gzip,snappy,lz4,zstd, but is lz5",
                "compression.types=lz4,           | but is lz4,",
                "min.insync.replicas=0            | min.insync.replicas must be a number from 1 to 2147483647, not 0",
                "retention=5                      | unknown topic setting retention; valid settings are cleanup.policy"
            })
    void invalidSettingIsRejectedWithAReason(String settings, String reason) {
        assertThatThrownBy(() -> TopicSettings.of(parsed(settings)))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining(reason);
    }

    private static Map<String, String> parsed(String settings) {
        return Arrays.stream(settings.split(" "))
                .map(setting -> setting.split("="))
                .collect(Collectors.toMap(parts -> parts[0], parts -> parts[1]));
    }

    @Test
    void paddingDoesNotChangeTheEffectOfAChange() {
        var before = Map.of("deduplication.window.records", "5", "segment.ms", "01 ");

        assertThat(TopicSettings.altered(
                        before, Map.of("deduplication.window.ms", "off" + " ".repeat(32_000)), List.of()))
                .isEqualTo(Map.of("deduplication.window.ms", "off", "segment.ms", "1"));
    }
}
