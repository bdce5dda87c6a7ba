package io.millrace.controller.metadata;

import static io.millrace.controller.metadata.TopicSetting.CLEANUP_POLICY;
import static io.millrace.controller.metadata.TopicSetting.COMPRESSION_THRESHOLD_BYTES;
import static io.millrace.controller.metadata.TopicSetting.COMPRESSION_TYPE;
import static io.millrace.controller.metadata.TopicSetting.COMPRESSION_TYPES;
import static io.millrace.controller.metadata.TopicSetting.DEDUPLICATION_HEADER;
import static io.millrace.controller.metadata.TopicSetting.DEDUPLICATION_WINDOW_MS;
import static io.millrace.controller.metadata.TopicSetting.DEDUPLICATION_WINDOW_RECORDS;
import static io.millrace.controller.metadata.TopicSetting.FLUSH_INTERVAL_MS;
import static io.millrace.controller.metadata.TopicSetting.FLUSH_MESSAGES;
import static io.millrace.controller.metadata.TopicSetting.FLUSH_MS;
import static io.millrace.controller.metadata.TopicSetting.FLUSH_POLICY;
import static io.millrace.controller.metadata.TopicSetting.MAX_COMPACTION_LAG_MS;
import static io.millrace.controller.metadata.TopicSetting.MAX_DECOMPRESSED_MESSAGE_BYTES;
import static io.millrace.controller.metadata.TopicSetting.MAX_MESSAGE_BYTES;
import static io.millrace.controller.metadata.TopicSetting.MESSAGE_TIMESTAMP_AFTER_MAX_MS;
import static io.millrace.controller.metadata.TopicSetting.MESSAGE_TIMESTAMP_BEFORE_MAX_MS;
import static io.millrace.controller.metadata.TopicSetting.MESSAGE_TIMESTAMP_DIFFERENCE_MAX_MS;
import static io.millrace.controller.metadata.TopicSetting.MESSAGE_TIMESTAMP_TYPE;
import static io.millrace.controller.metadata.TopicSetting.MIN_CLEANABLE_DIRTY_RATIO;
import static io.millrace.controller.metadata.TopicSetting.MIN_COMPACTION_LAG_MS;
import static io.millrace.controller.metadata.TopicSetting.MIN_INSYNC_REPLICAS;
import static io.millrace.controller.metadata.TopicSetting.REMOTE_LOG_COPY_DISABLE;
import static io.millrace.controller.metadata.TopicSetting.REMOTE_RESTORE_SOURCE;
import static io.millrace.controller.metadata.TopicSetting.REMOTE_STORAGE_ENABLE;
import static io.millrace.controller.metadata.TopicSetting.RETENTION_BYTES;
import static io.millrace.controller.metadata.TopicSetting.RETENTION_MS;
import static io.millrace.controller.metadata.TopicSetting.RETENTION_SHARE_GROUPS;
import static io.millrace.controller.metadata.TopicSetting.SEGMENT_BYTES;
import static io.millrace.controller.setting.TextType.OFF;
import static io.millrace.controller.setting.TextType.UNLIMITED;

import io.millrace.controller.setting.Setting;
import io.millrace.controller.setting.SettingType;
import io.millrace.controller.setting.SettingValues;
import io.millrace.controller.setting.TextType;
import io.millrace.protocol.FlushPolicy;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.CompressionTypes;
import io.millrace.protocol.record.RecordLimits;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The parsed settings of a topic. The metadata stores the overrides as text, and the defaults of {@link TopicSetting}
 * apply to the rest. {@link TopicDefaults} adds the broker's defaults to the overrides of a new topic. Immutable.
 */
public final class TopicSettings {
    /**
     * The deduplication window. A record is dropped if one with the same key and value, or with the same value of
     * {@link #deduplicationHeader}, is among the partition's records of the last {@code windowMillis}. Unless the
     * window is {@linkplain #deduplicatesByTime promised}, it is limited to the latest {@code windowRecords}.
     */
    public record Deduplication(long windowMillis, int windowRecords) {}

    /**
     * The codec with which the broker compresses plain records and the batches of clients.
     *
     * @param thresholdBytes the uncompressed size from which a batch is compressed
     */
    public record PlainRecordCompression(Compression type, int thresholdBytes) {
        public static final int THRESHOLD_BYTES_MAX = 64 << 20;
        public static final PlainRecordCompression DEFAULT = new PlainRecordCompression(Compression.NONE, 1024);
    }

    /**
     * The value of one setting, in the form that Kafka's clients parse.
     *
     * @param isOverridden whether the topic sets the value, even if it equals the default
     */
    public record Description(Setting<?> setting, String value, boolean isOverridden) {}

    /** Equal to {@code Retention.UNLIMITED}, which this package cannot depend on. */
    public static final long NO_LIMIT = Long.MAX_VALUE;

    public static final long FLUSH_INTERVAL_MAX = 3_600_000;
    static final long DEFAULT_DEDUPLICATION_MILLIS = 120_000;
    private static final int DEFAULT_DEDUPLICATION_RECORDS = 100_000;

    /** Keeps a window within the size of a snapshot. With a small heap, the limit on its memory applies first. */
    private static final int DEFAULT_PROMISED_RECORDS = 10_000_000;

    private static final int RETENTION_GROUPS_MAX = 100;
    private static final long SEGMENT_BYTES_MAX = 1L << 30;
    private static final String INTERVAL = "interval";

    public static final TopicSettings DEFAULT = new TopicSettings(Map.of());

    /** The overrides as they were written. */
    private final Map<String, String> written;

    /** The parsed overrides, and the limits that follow from other settings. */
    private final SettingValues values;

    private final boolean validatesSchemas;

    private TopicSettings(Map<String, String> overrides) {
        Map<String, String> all = new LinkedHashMap<>(overrides);
        String difference = overrides.get(MESSAGE_TIMESTAMP_DIFFERENCE_MAX_MS.name());
        if (difference != null) {
            all.putIfAbsent(MESSAGE_TIMESTAMP_AFTER_MAX_MS.name(), difference);
            all.putIfAbsent(MESSAGE_TIMESTAMP_BEFORE_MAX_MS.name(), difference);
        }
        if (isSqsQueue(overrides)
                && overrides.getOrDefault(RETENTION_MS.name(), UNLIMITED).matches("[0-9]+")) {
            // A message expires by its timestamp, and its age in the queue must start when it arrives.
            all.putIfAbsent(MESSAGE_TIMESTAMP_TYPE.name(), "LogAppendTime");
        }
        if (!retentionGroups(overrides).isEmpty()) {
            // The broker's default limits would delete unfinished messages.
            all.putIfAbsent(RETENTION_MS.name(), UNLIMITED);
            all.putIfAbsent(RETENTION_BYTES.name(), UNLIMITED);
        }
        this.values = TopicSetting.CATALOG.parse(all);
        this.written = Map.copyOf(overrides);
        this.validatesSchemas = !values.isDefault(TopicSetting.KEY_SCHEMA_VALIDATION)
                || !values.isDefault(TopicSetting.VALUE_SCHEMA_VALIDATION);
    }

    /** Returns whether an SQS client has created or changed the topic with these overrides. */
    public static boolean isSqsQueue(Map<String, String> overrides) {
        return overrides.containsKey(TopicSetting.SQS_CREATED_SECONDS.name())
                || overrides.containsKey(TopicSetting.SQS_MODIFIED_SECONDS.name());
    }

    /**
     * Parses a topic's overrides.
     *
     * @throws IllegalArgumentException if a setting is unknown or invalid; the message is meant for the user
     */
    public static TopicSettings of(Map<String, String> overrides) {
        if (overrides.isEmpty()) {
            return DEFAULT;
        }
        TopicSettings settings = new TopicSettings(overrides);
        settings.checkFlush();
        settings.checkCombinations();
        settings.checkRetentionGroups();
        return settings;
    }

    /**
     * Returns a topic's canonical overrides after a change. Switching away from the interval policy also removes
     * flush.interval.ms.
     *
     * @param before the current overrides
     * @param requested the overrides to add or change
     * @param reset the overrides to remove
     * @throws IllegalArgumentException if a setting is unknown, invalid, or both set and reset; the message is meant
     *     for the user
     */
    public static NavigableMap<String, String> altered(
            Map<String, String> before, Map<String, String> requested, Collection<String> reset) {
        NavigableMap<String, String> after = TopicSetting.CATALOG.canonical(before);
        Map<String, String> set = TopicSetting.CATALOG.canonical(requested);
        TopicSetting.CATALOG.checkNewValues(after, set);
        for (String name : reset) {
            if (set.containsKey(name)) {
                throw new IllegalArgumentException(name + " cannot be both set and reset");
            }
            after.remove(TopicSetting.CATALOG.named(name).name());
        }
        if (reset.contains(FLUSH_POLICY.name())
                || !set.getOrDefault(FLUSH_POLICY.name(), INTERVAL).equals(INTERVAL)) {
            after.remove(FLUSH_INTERVAL_MS.name());
        }
        if (OFF.equals(set.get(DEDUPLICATION_WINDOW_MS.name()))) {
            after.remove(DEDUPLICATION_WINDOW_RECORDS.name());
            after.remove(DEDUPLICATION_HEADER.name());
        } else if (set.containsKey(DEDUPLICATION_WINDOW_RECORDS.name())
                || set.containsKey(DEDUPLICATION_HEADER.name())) {
            after.remove(DEDUPLICATION_WINDOW_MS.name(), OFF);
        }
        after.putAll(set);
        var _ = of(after);
        return after;
    }

    // Validation

    private void checkFlush() {
        String policy = values.get(FLUSH_POLICY);
        if (!policy.equals(INTERVAL) && values.isSet(FLUSH_INTERVAL_MS)) {
            throw new IllegalArgumentException(
                    "flush.interval.ms applies only to flush.policy interval, not " + policy);
        }
        for (Setting<?> limit : List.of(FLUSH_MESSAGES, FLUSH_MS)) {
            if (!policy.equals("commit") && !values.isDefault(limit)) {
                throw new IllegalArgumentException(limit.name() + " cannot be honoured with flush.policy " + policy
                        + ". Remove it, or set flush.policy to commit, which flushes every write");
            }
        }
    }

    private void checkCombinations() {
        if (!values.get(COMPRESSION_TYPE).equals("producer") && !compression().allows(codec())) {
            throw new IllegalArgumentException("compression.type is " + CompressionTypes.nameOf(codec())
                    + ", but compression.types allows only " + compression() + ". Change one of the two settings");
        }
        boolean isTurnedOff = values.isSet(DEDUPLICATION_WINDOW_MS) && values.isDefault(DEDUPLICATION_WINDOW_MS);
        for (Setting<?> setting : List.of(DEDUPLICATION_WINDOW_RECORDS, DEDUPLICATION_HEADER)) {
            if (isTurnedOff && values.isSet(setting)) {
                throw new IllegalArgumentException(setting.name() + " cannot be set while"
                        + " deduplication.window.ms is off. Remove one of the two settings");
            }
        }
        if (isCompacted() && isTiered()) {
            throw new IllegalArgumentException("remote.storage.enable=true cannot be combined with cleanup.policy"
                    + " compact, because uploaded records are never compacted. Use cleanup.policy delete");
        }
        if (isCompacted()
                && deduplication().isPresent()
                && deduplicationHeader().isEmpty()) {
            throw new IllegalArgumentException("cleanup.policy compact cannot be combined with content deduplication,"
                    + " which would skip a write that restores a key's earlier value."
                    + " Set deduplication.window.ms to off, or identify records with deduplication.header");
        }
        if (number(MIN_COMPACTION_LAG_MS) > number(MAX_COMPACTION_LAG_MS)) {
            throw new IllegalArgumentException("min.compaction.lag.ms is " + values.text(MIN_COMPACTION_LAG_MS)
                    + ", which exceeds max.compaction.lag.ms of " + values.text(MAX_COMPACTION_LAG_MS));
        }
    }

    private void checkRetentionGroups() {
        int groups = retentionGroups(written).size();
        if (groups > RETENTION_GROUPS_MAX) {
            throw new IllegalArgumentException("retention.share.groups names " + groups + " groups; the limit is "
                    + RETENTION_GROUPS_MAX + ". Use retention.ms for a topic with more groups");
        }
        if (groups > 0 && (isCompacted() || !hasRetention())) {
            throw new IllegalArgumentException("retention.share.groups deletes finished records and keeps all others,"
                    + " which conflicts with cleanup.policy '" + values.text(CLEANUP_POLICY)
                    + "'. Set cleanup.policy to delete");
        }
    }

    /** Returns why this many replicas cannot satisfy min.insync.replicas, or empty if they can. */
    public Optional<String> validateReplicationFactor(int replicationFactor) {
        return minInSyncReplicas() > replicationFactor
                ? Optional.of("min.insync.replicas is " + minInSyncReplicas()
                        + ", which exceeds the replication factor of " + replicationFactor)
                : Optional.empty();
    }

    // Cleanup

    /** Returns whether cleanup.policy includes compact. */
    public boolean isCompacted() {
        return values.get(CLEANUP_POLICY).contains("compact");
    }

    /** Returns whether cleanup.policy includes delete, without which the retention limits do not apply. */
    public boolean hasRetention() {
        return values.get(CLEANUP_POLICY).contains("delete");
    }

    /** Returns how long records are kept: {@link #NO_LIMIT} for no limit, or empty for the broker's setting. */
    public OptionalLong retentionMillis() {
        return override(RETENTION_MS);
    }

    /** Returns how many bytes each replica keeps: {@link #NO_LIMIT} for no limit, or empty for the broker's setting. */
    public OptionalLong retentionBytes() {
        return override(RETENTION_BYTES);
    }

    /** Returns the groups in a topic's retention.share.groups, which may be none. It parses no other setting. */
    public static Set<String> retentionGroups(Map<String, String> overrides) {
        String text = overrides.get(RETENTION_SHARE_GROUPS.name());
        return text == null ? Set.of() : TextType.elements(text);
    }

    /** Returns the segment size, or empty for the broker's setting. */
    public OptionalLong segmentBytes() {
        return values.isSet(SEGMENT_BYTES)
                ? OptionalLong.of(Math.min(number(SEGMENT_BYTES), SEGMENT_BYTES_MAX))
                : OptionalLong.empty();
    }

    public double minCleanableDirtyRatio() {
        return values.get(MIN_CLEANABLE_DIRTY_RATIO);
    }

    // Tiered storage

    public boolean isTiered() {
        return values.get(REMOTE_STORAGE_ENABLE);
    }

    public boolean isUploadPaused() {
        return values.get(REMOTE_LOG_COPY_DISABLE);
    }

    /** Returns the value of local.retention.ms or local.retention.bytes, given the limit of the whole log. */
    public long localLimit(Setting<Long> setting, long total) {
        long value = number(setting);
        return value == -2 ? total : value == -1 ? NO_LIMIT : value;
    }

    /** Returns the key of the topic directory from which this topic was restored, if it was. */
    public Optional<String> restoreSource() {
        return Optional.ofNullable(written.get(REMOTE_RESTORE_SOURCE.name()));
    }

    // Writes

    public boolean acceptsDeadLetters() {
        return values.get(TopicSetting.DEAD_LETTER_TARGET);
    }

    /** Returns whether SQS's {@code RedriveAllowPolicy} lets a share group choose this topic for its dead letters. */
    public boolean allowsDeadLetterSource(String group) {
        Setting<String> permission = TopicSetting.SQS_REDRIVE_PERMISSION;
        Setting<List<String>> sources = TopicSetting.SQS_REDRIVE_SOURCES;
        if (!values.isSet(permission) || values.get(permission).equals("allowAll")) {
            return true;
        }
        return values.get(permission).equals("byQueue")
                && values.isSet(sources)
                && values.get(sources).stream()
                        .anyMatch(arn -> arn.substring(arn.lastIndexOf(':') + 1).equals(group));
    }

    public boolean validatesSchemas() {
        return validatesSchemas;
    }

    public FlushPolicy flush() {
        return switch (values.get(FLUSH_POLICY)) {
            case INTERVAL -> FlushPolicy.every(number(FLUSH_INTERVAL_MS));
            case "os" -> FlushPolicy.OS;
            default -> FlushPolicy.COMMIT;
        };
    }

    /** Returns the number of in-sync replicas, including the leader, below which writes are rejected. */
    public int minInSyncReplicas() {
        return values.get(MIN_INSYNC_REPLICAS);
    }

    /** Returns the size limit of a record, measured as an uncompressed batch that contains only that record. */
    public int messageBytesMax(int brokerDefault, int requestBytesMax) {
        return Math.min(batchBytesMax(brokerDefault, requestBytesMax), decompressedMessageBytesMax(requestBytesMax));
    }

    /** Returns the size limit of a Kafka client's batch as it was sent. A stored value can exceed the request limit. */
    public int batchBytesMax(int brokerDefault, int requestBytesMax) {
        return (int)
                Math.min(override(MAX_MESSAGE_BYTES).orElse(brokerDefault), RecordLimits.bytesMax(requestBytesMax));
    }

    /** Returns the size limit of one record in a Kafka client's batch, after decompression. */
    public int decompressedMessageBytesMax(int requestBytesMax) {
        return (int) Math.min(number(MAX_DECOMPRESSED_MESSAGE_BYTES), RecordLimits.bytesMax(requestBytesMax));
    }

    /** Returns whether the broker replaces the timestamps of records with its own time. */
    public boolean usesLogAppendTime() {
        return values.get(MESSAGE_TIMESTAMP_TYPE).equals("LogAppendTime");
    }

    /** Returns how far a record's timestamp may be in the future (KIP-937), or {@link #NO_LIMIT}. */
    public long timestampAheadMillisMax() {
        return number(MESSAGE_TIMESTAMP_AFTER_MAX_MS);
    }

    /** Returns how far a record's timestamp may be in the past, or {@link #NO_LIMIT}. */
    public long timestampBehindMillisMax() {
        return number(MESSAGE_TIMESTAMP_BEFORE_MAX_MS);
    }

    /** Returns the codecs that batches may use. */
    public CompressionTypes compression() {
        return values.get(COMPRESSION_TYPES);
    }

    /** Returns the codec for a batch that the broker builds from plain records, given its uncompressed size. */
    public Compression compressionForPlainRecords(int batchBytes) {
        boolean skipped = batchBytes < number(COMPRESSION_THRESHOLD_BYTES)
                && compression().allows(Compression.NONE);
        return skipped ? Compression.NONE : compression().closestTo(codec());
    }

    /** Returns the codec of {@code compression.type}, or {@code NONE} for {@code producer} and {@code uncompressed}. */
    public Compression codec() {
        return values.isSet(COMPRESSION_TYPE)
                ? CompressionTypes.forName(values.get(COMPRESSION_TYPE)).orElse(Compression.NONE)
                : Compression.NONE;
    }

    /** Returns the deduplication window, or empty if it is off. */
    public Optional<Deduplication> deduplication() {
        if (values.isDefault(DEDUPLICATION_WINDOW_MS)
                && values.isDefault(DEDUPLICATION_WINDOW_RECORDS)
                && !values.isSet(DEDUPLICATION_HEADER)) {
            return Optional.empty();
        }
        long millis = values.get(DEDUPLICATION_WINDOW_MS).orElse(DEFAULT_DEDUPLICATION_MILLIS);
        long records = override(DEDUPLICATION_WINDOW_RECORDS).orElse(DEFAULT_DEDUPLICATION_RECORDS);
        return Optional.of(new Deduplication(millis, (int) records));
    }

    /**
     * Returns whether the topic promises the whole time of its deduplication window, and refuses records rather than
     * forget one early. A topic that sets only the number of records has chosen to forget.
     */
    public boolean deduplicatesByTime() {
        return deduplication().isPresent()
                && (values.isSet(DEDUPLICATION_WINDOW_MS) || !values.isSet(DEDUPLICATION_WINDOW_RECORDS));
    }

    /** Returns the number of records at which a promised window refuses new ones. */
    public int promisedRecordsMax() {
        return (int) override(DEDUPLICATION_WINDOW_RECORDS).orElse(DEFAULT_PROMISED_RECORDS);
    }

    /** Returns the header that identifies a record for deduplication, or empty if the topic names none. */
    public Optional<String> deduplicationHeader() {
        return values.isSet(DEDUPLICATION_HEADER) ? Optional.of(values.get(DEDUPLICATION_HEADER)) : Optional.empty();
    }

    // Values

    public String choice(Setting<String> setting) {
        return values.get(setting);
    }

    /** Returns the value of a numeric setting that has a fixed default. No limit is {@link #NO_LIMIT}. */
    public long number(Setting<? extends Number> setting) {
        return values.get(setting).longValue();
    }

    OptionalLong override(Setting<? extends Number> setting) {
        return values.isSet(setting) ? OptionalLong.of(number(setting)) : OptionalLong.empty();
    }

    /** Returns the flush policy and the values that differ from the defaults, in the form that {@link #of} parses. */
    public NavigableMap<String, String> toMap() {
        TreeMap<String, String> all = new TreeMap<>();
        for (Setting<?> setting : TopicSetting.CATALOG.all()) {
            if (setting.equals(COMPRESSION_TYPE) ? codec() != Compression.NONE : !values.isDefault(setting)) {
                all.put(setting.name(), values.text(setting));
            }
        }
        all.put(FLUSH_POLICY.name(), values.get(FLUSH_POLICY));
        if (flush().when() == FlushPolicy.When.INTERVAL) {
            all.put(FLUSH_INTERVAL_MS.name(), values.text(FLUSH_INTERVAL_MS));
        }
        deduplication()
                .ifPresent(window -> all.put(DEDUPLICATION_WINDOW_MS.name(), Long.toString(window.windowMillis())));
        return Collections.unmodifiableNavigableMap(all);
    }

    /**
     * Describes every setting that has a value. {@link #of} accepts the result, because some tools write it back.
     * They also copy it to other topics, so it omits remote.restore.source.
     *
     * @param brokerDefaults the values of the settings whose default is in the broker's configuration
     */
    public List<Description> describe(Map<Setting<?>, Long> brokerDefaults) {
        Map<String, String> effective = toMap();
        List<Description> all = new ArrayList<>();
        for (Setting<?> setting : TopicSetting.CATALOG.all()) {
            String value = effective.get(setting.name());
            Long brokerDefault = brokerDefaults.get(setting);
            if (value == null && brokerDefault != null) {
                value = setting.type().normalize(brokerDefault.toString());
            } else if (value == null && setting.defaultValue() != null && !setting.equals(FLUSH_INTERVAL_MS)) {
                value = values.text(setting);
            }
            if (value != null && !setting.equals(REMOTE_RESTORE_SOURCE)) {
                all.add(new Description(setting, kafkaForm(setting, value), written.containsKey(setting.name())));
            }
        }
        return all;
    }

    /** Keeps the order of a list and the number that was written for no limit, because tools compare the text. */
    private String kafkaForm(Setting<?> setting, String canonical) {
        String text = written.getOrDefault(setting.name(), canonical).strip();
        if (setting.type().kind() == SettingType.Kind.LIST) {
            return String.join(",", TextType.elements(text));
        } else if (setting.type().kind() != SettingType.Kind.LONG) {
            return canonical;
        }
        long noLimit = setting.equals(RETENTION_MS) || setting.equals(RETENTION_BYTES) ? -1 : NO_LIMIT;
        return Long.toString(text.equals(UNLIMITED) ? noLimit : Long.parseLong(text));
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof TopicSettings settings && toMap().equals(settings.toMap());
    }

    @Override
    public int hashCode() {
        return toMap().hashCode();
    }

    @Override
    public String toString() {
        return toMap().toString();
    }
}
