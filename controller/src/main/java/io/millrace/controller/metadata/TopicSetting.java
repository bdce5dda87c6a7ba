package io.millrace.controller.metadata;

import static io.millrace.controller.metadata.SettingValues.BOOLEAN;
import static io.millrace.controller.metadata.SettingValues.LIMIT;
import static io.millrace.controller.metadata.SettingValues.OFF;
import static io.millrace.controller.metadata.SettingValues.RATIO;
import static io.millrace.controller.metadata.SettingValues.UNLIMITED;
import static io.millrace.controller.metadata.SettingValues.ints;
import static io.millrace.controller.metadata.SettingValues.listOf;
import static io.millrace.controller.metadata.SettingValues.longs;
import static io.millrace.controller.metadata.SettingValues.oneOf;

import io.millrace.protocol.record.CompressionTypes;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The table of topic settings: all of Kafka 4.2's, those that older tools still send, and Millrace's own.
 * {@link TopicSettings} parses a topic's values and checks how they combine.
 */
@SuppressWarnings("ImmutableEnumChecker") // The normalizers are pure functions.
public enum TopicSetting {
    CLEANUP_POLICY(
            "cleanup.policy",
            listOf("delete and compact", "delete|compact"),
            "delete",
            "How old records are removed: delete applies the retention limits, compact keeps the latest"
                    + " record of each key."),
    RETENTION_MS("retention.ms", LIMIT, null, "How long records are kept, by their timestamps."),
    RETENTION_BYTES("retention.bytes", LIMIT, null, "How many bytes each replica of a partition keeps."),
    SEGMENT_BYTES(
            "segment.bytes",
            ints(64 << 10, Integer.MAX_VALUE),
            null,
            "The size at which a new segment is started. Values above 1 GiB act as 1 GiB."),
    SEGMENT_MS("segment.ms", LIMIT, "604800000", "The age at which a new segment is started."),
    DELETE_RETENTION_MS(
            "delete.retention.ms", longs(0, Long.MAX_VALUE), "86400000", "How long compaction keeps a tombstone."),
    MIN_COMPACTION_LAG_MS(
            "min.compaction.lag.ms", longs(0, Long.MAX_VALUE), "0", "The age below which a record is not compacted."),
    MAX_COMPACTION_LAG_MS(
            "max.compaction.lag.ms",
            LIMIT,
            UNLIMITED,
            "The age at which a record is compacted regardless of the dirty ratio."),
    MIN_CLEANABLE_DIRTY_RATIO(
            "min.cleanable.dirty.ratio", RATIO, "0.5", "The uncompacted share of the log at which compaction starts."),
    FLUSH_POLICY(
            "flush.policy",
            oneOf("commit", "interval", "os"),
            "commit",
            "When records are flushed to disk: before each acknowledgement, at an interval, or by the"
                    + " operating system."),
    FLUSH_INTERVAL_MS(
            "flush.interval.ms",
            longs(1, TopicSettings.FLUSH_INTERVAL_MAX),
            "1000",
            "The time between flushes if flush.policy is interval."),
    MIN_INSYNC_REPLICAS(
            "min.insync.replicas",
            ints(1, Integer.MAX_VALUE),
            "1",
            "The number of in-sync replicas below which writes fail. A write always needs a majority."),
    MAX_MESSAGE_BYTES(
            "max.message.bytes",
            ints(1, Integer.MAX_VALUE),
            null,
            "The maximum size of a Kafka client's batch as sent, and of any other uncompressed record."),
    MAX_DECOMPRESSED_MESSAGE_BYTES(
            "max.decompressed.message.bytes",
            ints(1, Integer.MAX_VALUE),
            "2147483639",
            "The maximum uncompressed size of a record, on all protocols."),
    MESSAGE_TIMESTAMP_TYPE(
            "message.timestamp.type",
            oneOf("CreateTime", "LogAppendTime"),
            "CreateTime",
            "Whether records keep the producer's timestamp or get the broker's time."),
    MESSAGE_TIMESTAMP_AFTER_MAX_MS(
            "message.timestamp.after.max.ms", LIMIT, "3600000", "How far in the future a record's timestamp may be."),
    MESSAGE_TIMESTAMP_BEFORE_MAX_MS(
            "message.timestamp.before.max.ms", LIMIT, UNLIMITED, "How far in the past a record's timestamp may be."),
    MESSAGE_TIMESTAMP_DIFFERENCE_MAX_MS(
            "message.timestamp.difference.max.ms",
            LIMIT,
            null,
            "The default of both timestamp limits. Kafka 4.0 removed this setting."),
    COMPRESSION_TYPES(
            "compression.types",
            new SettingValues(Type.LIST, TopicSetting::codecs),
            CompressionTypes.ANY.toString(),
            "The codecs that batches may use."),
    COMPRESSION_TYPE(
            "compression.type",
            oneOf("producer", "uncompressed", "gzip", "snappy", "lz4", "zstd").withAlias("none", "uncompressed"),
            "producer",
            "The codec for batches that the broker builds from plain records. Clients' batches are stored unchanged."),
    COMPRESSION_THRESHOLD_BYTES(
            "compression.threshold.bytes",
            ints(0, TopicSettings.PlainRecordCompression.THRESHOLD_BYTES_MAX),
            "1024",
            "The batch size from which compression.type is used."),
    DEDUPLICATION_WINDOW_MS(
            "deduplication.window.ms",
            longs(1, 604_800_000).orOff(),
            OFF,
            "A record is skipped if one with the same key and value was written within this time."),
    DEDUPLICATION_WINDOW_RECORDS(
            "deduplication.window.records",
            ints(1, 1_000_000),
            null,
            "The maximum number of records in the deduplication window."),

    // Kafka's settings that are stored and described, but have no effect.
    FLUSH_MESSAGES(
            "flush.messages",
            longs(1, Long.MAX_VALUE),
            "9223372036854775807",
            "No effect: flush.policy=commit flushes every write."),
    FLUSH_MS(
            "flush.ms",
            longs(0, Long.MAX_VALUE),
            "9223372036854775807",
            "No effect: flush.policy=commit flushes every write."),
    UNCLEAN_LEADER_ELECTION_ENABLE(
            "unclean.leader.election.enable",
            BOOLEAN,
            "false",
            "No effect: Raft elects only a replica that has all committed records."),
    REMOTE_STORAGE_ENABLE(
            "remote.storage.enable",
            BOOLEAN.refusing("true", "tiered storage is not supported"),
            "false",
            "No effect: only false is accepted."),
    REMOTE_LOG_COPY_DISABLE("remote.log.copy.disable", BOOLEAN, "false", "No effect: there is no tiered storage."),
    REMOTE_LOG_DELETE_ON_DISABLE(
            "remote.log.delete.on.disable", BOOLEAN, "false", "No effect: there is no tiered storage."),
    LOCAL_RETENTION_MS("local.retention.ms", longs(-2, Long.MAX_VALUE), "-2", "No effect: there is no tiered storage."),
    LOCAL_RETENTION_BYTES(
            "local.retention.bytes", longs(-2, Long.MAX_VALUE), "-2", "No effect: there is no tiered storage."),
    SEGMENT_JITTER_MS(
            "segment.jitter.ms", longs(0, Long.MAX_VALUE), "0", "No effect: segments are rolled without jitter."),
    SEGMENT_INDEX_BYTES(
            "segment.index.bytes",
            ints(4, Integer.MAX_VALUE),
            "10485760",
            "No effect: an index grows with its segment."),
    INDEX_INTERVAL_BYTES(
            "index.interval.bytes", ints(0, Integer.MAX_VALUE), "4096", "No effect: the index interval is fixed."),
    PREALLOCATE("preallocate", BOOLEAN, "false", "No effect: the broker manages preallocation."),
    FILE_DELETE_DELAY_MS(
            "file.delete.delay.ms", longs(0, Long.MAX_VALUE), "60000", "No effect: files are deleted without a delay."),
    COMPRESSION_GZIP_LEVEL("compression.gzip.level", ints(-1, 9), "-1", "No effect: batches are not recompressed."),
    COMPRESSION_LZ4_LEVEL("compression.lz4.level", ints(1, 17), "9", "No effect: batches are not recompressed."),
    COMPRESSION_ZSTD_LEVEL(
            "compression.zstd.level", ints(-131_072, 22), "3", "No effect: batches are not recompressed."),
    LEADER_REPLICATION_THROTTLED_REPLICAS(
            "leader.replication.throttled.replicas",
            listOf("PARTITION:BROKER pairs, or *", "[0-9]+:[0-9]+|\\*"),
            "",
            "No effect: use the broker's reassignment.throttle."),
    FOLLOWER_REPLICATION_THROTTLED_REPLICAS(
            "follower.replication.throttled.replicas",
            listOf("PARTITION:BROKER pairs, or *", "[0-9]+:[0-9]+|\\*"),
            "",
            "No effect: use the broker's reassignment.throttle."),
    MESSAGE_DOWNCONVERSION_ENABLE(
            "message.downconversion.enable", BOOLEAN, null, "No effect: Kafka 4.0 removed this setting."),
    MESSAGE_FORMAT_VERSION(
            "message.format.version",
            new SettingValues(Type.STRING, text -> text),
            null,
            "No effect: Kafka 4.0 removed this setting.");

    /** The type of a value, named as in Kafka's DescribeConfigs. */
    public enum Type {
        BOOLEAN,
        STRING,
        INT,
        LONG,
        DOUBLE,
        LIST
    }

    /** Bounds the size of a topic's metadata. The lists of throttled replicas are the only long values. */
    private static final int VALUE_LENGTH_MAX = 32_767;

    private static final Map<String, TopicSetting> BY_KEY =
            Arrays.stream(values()).collect(Collectors.toUnmodifiableMap(TopicSetting::key, setting -> setting));

    private final String key;
    private final SettingValues accepted;
    private final @Nullable String defaultValue;
    private final String documentation;

    TopicSetting(String key, SettingValues accepted, @Nullable String defaultValue, String documentation) {
        this.key = key;
        this.accepted = accepted;
        this.defaultValue = defaultValue;
        this.documentation = documentation;
    }

    /** Returns the setting with this name, or empty if there is none. */
    public static Optional<TopicSetting> find(String key) {
        return Optional.ofNullable(BY_KEY.get(key));
    }

    /** @throws IllegalArgumentException if there is no such setting; the message is meant for the user */
    static TopicSetting named(String key) {
        return find(key)
                .orElseThrow(() -> new IllegalArgumentException(
                        "unknown topic setting " + key + "; valid settings are " + String.join(", ", effectiveKeys())));
    }

    /** Returns the names of the settings that have an effect. */
    public static List<String> effectiveKeys() {
        return Arrays.stream(values())
                .filter(TopicSetting::hasEffect)
                .map(TopicSetting::key)
                .toList();
    }

    /** Returns the name, such as {@code retention.ms}. */
    public String key() {
        return key;
    }

    public Type type() {
        return accepted.type();
    }

    public String documentation() {
        return documentation;
    }

    /** Returns false if the setting is accepted only because Kafka's tools send it. */
    public boolean hasEffect() {
        return compareTo(FLUSH_MESSAGES) < 0;
    }

    /** Returns the default in canonical form, or null if there is none or the broker's configuration supplies it. */
    @Nullable String defaultValue() {
        return defaultValue;
    }

    /**
     * Returns the canonical form of a value.
     *
     * @throws IllegalArgumentException if the value is invalid or refused; the message is meant for the user
     */
    String normalize(String value) {
        if (value.length() > VALUE_LENGTH_MAX) {
            throw new IllegalArgumentException(
                    key + " has " + value.length() + " characters; the limit is " + VALUE_LENGTH_MAX);
        }
        try {
            return accepted.normalizer().apply(value.strip());
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(key + " " + e.getMessage(), e);
        }
    }

    private static String codecs(String text) {
        try {
            return CompressionTypes.of(text).toString();
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(
                    "must be a comma-separated subset of " + CompressionTypes.ANY + ", but is " + text, e);
        }
    }
}
