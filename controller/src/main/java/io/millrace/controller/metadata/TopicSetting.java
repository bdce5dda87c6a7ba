package io.millrace.controller.metadata;

import static io.millrace.controller.setting.TextType.BOOLEAN;
import static io.millrace.controller.setting.TextType.LIMIT;
import static io.millrace.controller.setting.TextType.OFF;
import static io.millrace.controller.setting.TextType.RATIO;
import static io.millrace.controller.setting.TextType.TEXT;
import static io.millrace.controller.setting.TextType.UNLIMITED;
import static io.millrace.controller.setting.TextType.ints;
import static io.millrace.controller.setting.TextType.listOf;
import static io.millrace.controller.setting.TextType.longs;
import static io.millrace.controller.setting.TextType.oneOf;

import io.millrace.controller.setting.Setting;
import io.millrace.controller.setting.SettingCatalog;
import io.millrace.controller.setting.SettingType;
import io.millrace.controller.setting.TextType;
import io.millrace.protocol.record.CompressionTypes;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The table of topic settings: all of Kafka 4.4's, those that older tools still send, and Millrace's own. Each has a
 * name, a Kafka alias, a type, a default and a description. {@link TopicSettings} checks how the values combine.
 */
public final class TopicSetting {
    private static final List<Setting<?>> DEFINED = new ArrayList<>();

    /** The feature levels of the settings that an older release does not know, by name. */
    private static final Map<String, Integer> FEATURE_LEVELS = new HashMap<>();

    public static final Setting<List<String>> CLEANUP_POLICY = define(
            "cleanup.policy",
            "log.cleanup.policy",
            listOf("delete and compact", "delete|compact"),
            "delete",
            "How old records are removed: delete applies the retention limits, compact keeps the latest"
                    + " record of each key.");
    public static final Setting<Long> RETENTION_MS =
            define("retention.ms", "log.retention.ms", LIMIT, null, "How long records are kept, by their timestamps.");
    public static final Setting<Long> RETENTION_BYTES = define(
            "retention.bytes", "log.retention.bytes", LIMIT, null, "How many bytes each replica of a partition keeps.");
    public static final Setting<List<String>> RETENTION_SHARE_GROUPS = defineSince(
            FeatureRange.QUEUE_OPERATIONS_LEVEL,
            "retention.share.groups",
            listOf("share groups", "\\P{Cc}{1,249}"),
            "A record is deleted once all of these share groups have finished it, and all other readers have"
                    + " passed it. The broker's default retention limits then do not apply.");
    public static final Setting<Integer> SEGMENT_BYTES = define(
            "segment.bytes",
            "log.segment.bytes",
            ints(64 << 10, Integer.MAX_VALUE),
            null,
            "The size at which a new segment is started. Values above 1 GiB act as 1 GiB.");
    public static final Setting<Long> SEGMENT_MS =
            define("segment.ms", "log.roll.ms", LIMIT, "604800000", "The age at which a new segment is started.");
    public static final Setting<Long> DELETE_RETENTION_MS = define(
            "delete.retention.ms",
            "log.cleaner.delete.retention.ms",
            longs(0, Long.MAX_VALUE),
            "86400000",
            "How long compaction keeps a tombstone.");
    public static final Setting<Long> MIN_COMPACTION_LAG_MS = define(
            "min.compaction.lag.ms",
            "log.cleaner.min.compaction.lag.ms",
            longs(0, Long.MAX_VALUE),
            "0",
            "The age below which a record is not compacted.");
    public static final Setting<Long> MAX_COMPACTION_LAG_MS = define(
            "max.compaction.lag.ms",
            "log.cleaner.max.compaction.lag.ms",
            LIMIT,
            UNLIMITED,
            "The age at which a record is compacted regardless of the dirty ratio.");
    public static final Setting<Double> MIN_CLEANABLE_DIRTY_RATIO = define(
            "min.cleanable.dirty.ratio",
            "log.cleaner.min.cleanable.ratio",
            RATIO,
            "0.5",
            "The uncompacted share of the log at which compaction starts.");
    public static final Setting<String> FLUSH_POLICY = define(
            "flush.policy",
            null,
            oneOf("commit", "interval", "os"),
            "commit",
            "When records are flushed to disk: before each acknowledgement, at an interval, or by the"
                    + " operating system.");
    public static final Setting<Long> FLUSH_INTERVAL_MS = define(
            "flush.interval.ms",
            null,
            longs(1, TopicSettings.FLUSH_INTERVAL_MAX),
            "1000",
            "The time between flushes if flush.policy is interval.");
    public static final Setting<Integer> MIN_INSYNC_REPLICAS = define(
            "min.insync.replicas",
            "min.insync.replicas",
            ints(1, Integer.MAX_VALUE),
            "1",
            "The number of in-sync replicas below which writes fail. A write always needs a majority.");
    public static final Setting<Integer> MAX_MESSAGE_BYTES = define(
            "max.message.bytes",
            "message.max.bytes",
            ints(1, Integer.MAX_VALUE),
            null,
            "The maximum size of a Kafka client's batch as sent, and of any other uncompressed record.");
    public static final Setting<Integer> MAX_DECOMPRESSED_MESSAGE_BYTES = define(
            "max.decompressed.message.bytes",
            "max.decompressed.message.bytes",
            ints(1, Integer.MAX_VALUE),
            "2147483639",
            "The maximum uncompressed size of a record, on all protocols.");
    public static final Setting<String> MESSAGE_TIMESTAMP_TYPE = define(
            "message.timestamp.type",
            "log.message.timestamp.type",
            oneOf("CreateTime", "LogAppendTime"),
            "CreateTime",
            "Whether records keep the producer's timestamp or get the broker's time.");
    public static final Setting<Long> MESSAGE_TIMESTAMP_AFTER_MAX_MS = define(
            "message.timestamp.after.max.ms",
            "log.message.timestamp.after.max.ms",
            LIMIT,
            "3600000",
            "How far in the future a record's timestamp may be.");
    public static final Setting<Long> MESSAGE_TIMESTAMP_BEFORE_MAX_MS = define(
            "message.timestamp.before.max.ms",
            "log.message.timestamp.before.max.ms",
            LIMIT,
            UNLIMITED,
            "How far in the past a record's timestamp may be.");
    public static final Setting<Long> MESSAGE_TIMESTAMP_DIFFERENCE_MAX_MS = define(
            "message.timestamp.difference.max.ms",
            null,
            LIMIT,
            null,
            "The default of both timestamp limits. Kafka 4.0 removed this setting.");
    public static final Setting<CompressionTypes> COMPRESSION_TYPES = define(
            "compression.types",
            null,
            TEXT.map(SettingType.Kind.LIST, TopicSetting::codecs),
            CompressionTypes.ANY.toString(),
            "The codecs that batches may use.");
    public static final Setting<String> COMPRESSION_TYPE = define(
            "compression.type",
            "compression.type",
            oneOf("producer", "uncompressed", "gzip", "snappy", "lz4", "zstd")
                    .rewriting(text -> text.equals("none") ? "uncompressed" : text),
            "producer",
            "The codec with which the broker compresses batches. producer and uncompressed keep the producer's codec.");
    public static final Setting<Integer> COMPRESSION_THRESHOLD_BYTES = define(
            "compression.threshold.bytes",
            null,
            ints(0, TopicSettings.PlainRecordCompression.THRESHOLD_BYTES_MAX),
            "1024",
            "The batch size from which compression.type is used.");
    public static final Setting<Optional<Long>> DEDUPLICATION_WINDOW_MS = define(
            "deduplication.window.ms",
            null,
            longs(1, 604_800_000).orOff(),
            OFF,
            "A record is skipped if one with the same content or id was written within this time.");
    public static final Setting<Integer> DEDUPLICATION_WINDOW_RECORDS = define(
            "deduplication.window.records",
            null,
            ints(1, 1_000_000),
            null,
            "The number of records at which the deduplication window is full. With deduplication.window.ms, new records"
                    + " then wait. Otherwise, the oldest ones are forgotten.");
    public static final Setting<String> DEDUPLICATION_HEADER = defineSince(
            FeatureRange.QUEUE_OPERATIONS_LEVEL,
            "deduplication.header",
            TextType.of(
                    SettingType.Kind.STRING,
                    "the name of a header",
                    text -> Optional.of(text).filter(name -> !name.isEmpty())),
            "The header whose value identifies a record for deduplication, instead of the key and the value.");

    public static final Setting<String> KEY_SCHEMA_VALIDATION = define(
            "key.schema.validation",
            null,
            oneOf("none", "id", "payload"),
            "none",
            "Whether a key must have a registered schema id, or also a payload that matches the schema.");
    public static final Setting<String> VALUE_SCHEMA_VALIDATION = define(
            "value.schema.validation",
            null,
            oneOf("none", "id", "payload"),
            "none",
            "Whether a value must have a registered schema id, or also a payload that matches the schema.");
    public static final Setting<String> SCHEMA_VALIDATION_SUBJECTS = define(
            "schema.validation.subjects",
            null,
            oneOf("topic", "any"),
            "topic",
            "Where a validated schema id must be registered: under TOPIC-key or TOPIC-value, or under any subject.");

    public static final Setting<Boolean> REMOTE_STORAGE_ENABLE = define(
            "remote.storage.enable",
            null,
            BOOLEAN,
            "false",
            "Whether records are uploaded to the brokers' object store. It cannot be turned off again.");
    public static final Setting<Long> LOCAL_RETENTION_MS = define(
            "local.retention.ms",
            "log.local.retention.ms",
            longs(-2, Long.MAX_VALUE),
            "-2",
            "How long each replica keeps uploaded records. -2 selects retention.ms, and -1 is no limit.");
    public static final Setting<Long> LOCAL_RETENTION_BYTES = define(
            "local.retention.bytes",
            "log.local.retention.bytes",
            longs(-2, Long.MAX_VALUE),
            "-2",
            "The size above which a replica deletes uploaded records. -2 selects retention.bytes, and -1 is no limit.");
    public static final Setting<Boolean> REMOTE_LOG_COPY_DISABLE =
            define("remote.log.copy.disable", null, BOOLEAN, "false", "Whether uploads are paused.");
    public static final Setting<Long> REMOTE_UPLOAD_INTERVAL_MS = define(
            "remote.upload.interval.ms",
            null,
            longs(0, 604_800_000),
            "300000",
            "The longest time that a record waits for its upload to start.");
    public static final Setting<String> REMOTE_RESTORE_SOURCE = define(
            "remote.restore.source",
            null,
            TEXT,
            null,
            "The directory in the object store from which the topic was restored. Only a restore sets it.");

    public static final Setting<Boolean> DEAD_LETTER_TARGET = define(
            "errors.deadletterqueue.group.enable",
            null,
            BOOLEAN,
            "false",
            "Whether this topic accepts dead letters as a dead.letter.topic, or from a source with another owner.");

    // The attributes of an SQS queue that have no other setting.

    public static final Setting<Integer> SQS_DELAY_SECONDS = defineSince(
            FeatureRange.QUEUE_OPERATIONS_LEVEL,
            "sqs.delay.seconds",
            ints(0, 31_536_000),
            "The delay of a message that is sent with SQS and names no delay.");
    public static final Setting<Integer> SQS_RECEIVE_WAIT_SECONDS = defineSince(
            FeatureRange.QUEUE_OPERATIONS_LEVEL,
            "sqs.receive.wait.seconds",
            ints(0, 20),
            "How long SQS's ReceiveMessage waits if the request names no time.");
    public static final Setting<Integer> SQS_MAX_MESSAGE_BYTES = defineSince(
            FeatureRange.QUEUE_OPERATIONS_LEVEL,
            "sqs.max.message.bytes",
            ints(1 << 10, 1 << 20),
            "The maximum size of the body and the attributes of a message that is sent with SQS.");
    public static final Setting<Boolean> SQS_CONTENT_DEDUPLICATION = defineSince(
            FeatureRange.QUEUE_OPERATIONS_LEVEL,
            "sqs.content.deduplication",
            BOOLEAN,
            "Whether the hash of its body identifies a FIFO message that is sent with SQS and has no id.");
    public static final Setting<List<String>> SQS_TAGS = defineSince(
            FeatureRange.QUEUE_OPERATIONS_LEVEL,
            "sqs.tags",
            listOf("KEY=VALUE", "(?:[^=%]|%\\p{XDigit}{2})++=(?:[^=%]|%\\p{XDigit}{2})*+"),
            "The tags of the SQS queue. Keys and values are URL-encoded.");
    public static final Setting<Long> SQS_CREATED_SECONDS = defineSince(
            FeatureRange.QUEUE_OPERATIONS_LEVEL,
            "sqs.created.seconds",
            longs(0, Long.MAX_VALUE),
            "When SQS's CreateQueue created the topic, in seconds since 1970.");
    public static final Setting<Long> SQS_MODIFIED_SECONDS = defineSince(
            FeatureRange.QUEUE_OPERATIONS_LEVEL,
            "sqs.modified.seconds",
            longs(0, Long.MAX_VALUE),
            "When SQS's SetQueueAttributes last changed the queue, in seconds since 1970.");
    public static final Setting<String> SQS_DEDUPLICATION_SCOPE = defineSince(
            FeatureRange.RELEASE_5_LEVEL,
            "sqs.deduplication.scope",
            oneOf("queue", "messageGroup"),
            "Whether the id of a FIFO message that is sent with SQS is compared only within its message group.");
    public static final Setting<String> SQS_THROUGHPUT_LIMIT = defineSince(
            FeatureRange.RELEASE_5_LEVEL,
            "sqs.fifo.throughput.limit",
            oneOf("perQueue", "perMessageGroupId"),
            "The FifoThroughputLimit that the SQS queue reports. Neither limit applies.");
    public static final Setting<String> SQS_DEAD_LETTER_ARN = defineSince(
            FeatureRange.RELEASE_5_LEVEL,
            "sqs.dead.letter.arn",
            TEXT,
            "The ARN that the SQS queue's RedrivePolicy reports for the dead.letter.topic of its group.");
    public static final Setting<String> SQS_REDRIVE_PERMISSION = defineSince(
            FeatureRange.RELEASE_5_LEVEL,
            "sqs.redrive.permission",
            oneOf("allowAll", "denyAll", "byQueue"),
            "Which share groups may choose this topic as their dead.letter.topic. See sqs.redrive.sources.");
    public static final Setting<List<String>> SQS_REDRIVE_SOURCES = defineSince(
            FeatureRange.RELEASE_5_LEVEL,
            "sqs.redrive.sources",
            listOf("ARNs of SQS queues", "arn:\\p{Graph}{1,508}"),
            "The queues that sqs.redrive.permission=byQueue allows. An ARN ends with the name of a share group.");
    public static final Setting<Boolean> SQS_MANAGED_ENCRYPTION = defineSince(
            FeatureRange.RELEASE_5_LEVEL,
            "sqs.managed.encryption",
            BOOLEAN,
            "The SqsManagedSseEnabled that the SQS queue reports if the brokers have sqs.disks-encrypted.");
    public static final Setting<String> SQS_KMS_KEY = defineSince(
            FeatureRange.RELEASE_5_LEVEL,
            "sqs.kms.key",
            TEXT,
            "The KmsMasterKeyId that the SQS queue reports if the brokers have sqs.disks-encrypted.");
    public static final Setting<Integer> SQS_KMS_REUSE_SECONDS = defineSince(
            FeatureRange.RELEASE_5_LEVEL,
            "sqs.kms.reuse.seconds",
            ints(60, 86_400),
            "The KmsDataKeyReusePeriodSeconds that the SQS queue reports.");

    // Kafka's settings that are stored and described, but have no effect.

    public static final Setting<Long> REMOTE_COPY_LAG_MS = noEffect(
            "remote.copy.lag.ms",
            "log.remote.copy.lag.ms",
            longs(-1, Long.MAX_VALUE),
            "0",
            "use remote.upload.interval.ms.");
    public static final Setting<Long> REMOTE_COPY_LAG_BYTES = noEffect(
            "remote.copy.lag.bytes",
            "log.remote.copy.lag.bytes",
            longs(-1, Long.MAX_VALUE),
            "-1",
            "an upload starts when 16 MiB are waiting.");
    public static final Setting<Long> FLUSH_MESSAGES = noEffect(
            "flush.messages",
            "log.flush.interval.messages",
            longs(1, Long.MAX_VALUE),
            "9223372036854775807",
            "flush.policy=commit flushes every write.");
    public static final Setting<Long> FLUSH_MS = noEffect(
            "flush.ms",
            "log.flush.interval.ms",
            longs(0, Long.MAX_VALUE),
            "9223372036854775807",
            "flush.policy=commit flushes every write.");

    static {
        noEffect(
                "unclean.leader.election.enable",
                "unclean.leader.election.enable",
                BOOLEAN,
                "false",
                "Raft elects only a replica that has all committed records.");
        noEffect("remote.log.delete.on.disable", null, BOOLEAN, "false", "tiering cannot be turned off.");
        noEffect(
                "segment.jitter.ms",
                "log.roll.jitter.ms",
                longs(0, Long.MAX_VALUE),
                "0",
                "segments are rolled without jitter.");
        noEffect(
                "segment.index.bytes",
                "log.index.size.max.bytes",
                ints(4, Integer.MAX_VALUE),
                "10485760",
                "an index grows with its segment.");
        noEffect(
                "index.interval.bytes",
                "log.index.interval.bytes",
                ints(0, Integer.MAX_VALUE),
                "4096",
                "the index interval is fixed.");
        noEffect("preallocate", "log.preallocate", BOOLEAN, "false", "the broker manages preallocation.");
        noEffect(
                "file.delete.delay.ms",
                "log.segment.delete.delay.ms",
                longs(0, Long.MAX_VALUE),
                "60000",
                "files are deleted without a delay.");
        noEffect(
                "compression.gzip.level",
                "compression.gzip.level",
                ints(-1, 9),
                "-1",
                "the broker uses the codec's default level.");
        noEffect(
                "compression.lz4.level",
                "compression.lz4.level",
                ints(1, 17),
                "9",
                "the broker uses the codec's default level.");
        noEffect(
                "compression.zstd.level",
                "compression.zstd.level",
                ints(-131_072, 22),
                "3",
                "the broker uses the codec's default level.");
        noEffect(
                "leader.replication.throttled.replicas",
                null,
                throttledReplicas(),
                "",
                "use the broker's reassignment.throttle.");
        noEffect(
                "follower.replication.throttled.replicas",
                null,
                throttledReplicas(),
                "",
                "use the broker's reassignment.throttle.");
        noEffect("message.downconversion.enable", null, BOOLEAN, null, "Kafka 4.0 removed this setting.");
        noEffect("message.format.version", null, TEXT, null, "Kafka 4.0 removed this setting.");
    }

    /** Must come after the definitions. */
    public static final SettingCatalog CATALOG = new SettingCatalog("topic", DEFINED);

    private TopicSetting() {}

    /** Returns whether overrides turn on a setting that is off by default. It parses no other setting. */
    static boolean isEnabled(Setting<Boolean> setting, Map<String, String> overrides) {
        String text = overrides.get(setting.name());
        return text != null && CATALOG.canonical(setting.name(), text).equals("true");
    }

    /**
     * Checks that every broker that may run at a feature level knows these settings. A broker cannot parse the settings
     * of a topic that has an unknown one.
     *
     * @throws IllegalArgumentException if a setting needs a higher level; the message is meant for the user
     */
    public static void checkFeatureLevel(Map<String, String> overrides, int featureLevel) {
        for (String name : overrides.keySet()) {
            int needed = FEATURE_LEVELS.getOrDefault(name, featureLevel);
            if (featureLevel < needed) {
                throw new IllegalArgumentException(
                        name + " needs feature level " + needed + ", but the cluster has" + " level " + featureLevel
                                + ". Upgrade all brokers, then run 'millrace cluster features upgrade'");
            }
        }
    }

    /**
     * Defines a setting that is refused below a feature level. It has no default, so that it is described only where it
     * is set. Tools write described values back, which would fail below that level.
     */
    private static <T> Setting<T> defineSince(int featureLevel, String name, SettingType<T> type, String description) {
        FEATURE_LEVELS.put(name, featureLevel);
        return define(name, null, type, null, description);
    }

    private static <T> Setting<T> define(
            String name, @Nullable String alias, SettingType<T> type, @Nullable String byDefault, String description) {
        return add(Setting.of(name, alias, type, byDefault, Setting.Scope.TOPIC, description));
    }

    private static <T> Setting<T> noEffect(
            String name, @Nullable String alias, SettingType<T> type, @Nullable String byDefault, String reason) {
        return add(Setting.of(name, alias, type, byDefault, Setting.Scope.NO_EFFECT, "No effect: " + reason));
    }

    private static <T> Setting<T> add(Setting<T> setting) {
        DEFINED.add(setting);
        return setting;
    }

    /** The value is the text itself, because a list of its thousands of elements would be ten times as large. */
    private static TextType<String> throttledReplicas() {
        TextType<List<String>> list = listOf("PARTITION:BROKER pairs, or *", "[0-9]+:[0-9]+|\\*");
        return TextType.of(
                list.kind(), list.expected(), text -> list.parser().apply(text).map(valid -> text));
    }

    private static CompressionTypes codecs(String text) {
        try {
            return CompressionTypes.of(text);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(
                    "must be a comma-separated subset of " + CompressionTypes.ANY + ", but is " + text, e);
        }
    }
}
