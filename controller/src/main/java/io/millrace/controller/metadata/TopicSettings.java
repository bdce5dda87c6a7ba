package io.millrace.controller.metadata;

import io.millrace.protocol.FlushPolicy;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.CompressionTypes;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.TreeMap;

/**
 * The parsed settings of a topic. The metadata stores the overrides as text, and this version's defaults apply to the
 * rest.
 *
 * <pre>
 * setting                          values                      default
 * flush.policy                     commit, interval, os        commit
 * flush.interval.ms                1 to 3600000                1000; only with the interval policy
 * retention.ms                     1 or more, or unlimited     the broker's setting
 * retention.bytes                  1 or more, or unlimited     the broker's setting; per replica
 * max.message.bytes                1 to 67108864               the broker's setting, also the upper limit
 * compression.types                any of none, gzip,          all
 *                                  snappy, lz4, zstd
 * compression.type                 one of compression.types    none
 * compression.threshold.bytes      0 to 67108864               1024
 * min.insync.replicas              1 to 100                    1; at most the replication factor
 * message.timestamp.after.max.ms   1 or more, or unlimited     3600000
 * deduplication.window.ms          1 to 604800000, or off      off; 120000 if the record limit is set
 * deduplication.window.records     1 to 1000000                none; 100000 if the time limit is set
 * </pre>
 *
 * <p>{@link TopicDefaults} adds the broker's defaults to the settings of a new topic.
 *
 * <p>As in Kafka, {@code -1} also means unlimited.
 *
 * @param retentionMillis how long records are kept; {@link #NO_LIMIT} for no limit, empty if not set
 * @param retentionBytes how many bytes each replica keeps; {@link #NO_LIMIT} for no limit, empty if not set
 * @param messageBytesMax the size limit of a record, measured as a single-record batch; empty if not set
 * @param compression the codecs that batches may use
 * @param plainRecordCompression how the broker compresses the batches that it builds from plain records
 * @param minInSyncReplicas the number of in-sync replicas, including the leader, below which writes are rejected
 * @param timestampAheadMillisMax how far a record's timestamp may be in the future; {@link #NO_LIMIT} for no limit
 * @param deduplication the content deduplication window; empty if it is off
 */
public record TopicSettings(
        FlushPolicy flush,
        OptionalLong retentionMillis,
        OptionalLong retentionBytes,
        OptionalInt messageBytesMax,
        CompressionTypes compression,
        PlainRecordCompression plainRecordCompression,
        int minInSyncReplicas,
        long timestampAheadMillisMax,
        Optional<Deduplication> deduplication) {
    /**
     * The content deduplication window. A record is dropped if one with the same key and value is among the partition's
     * records of the last {@code windowMillis}, limited to the latest {@code windowRecords}.
     */
    public record Deduplication(long windowMillis, int windowRecords) {}

    /**
     * The codec for batches that the broker builds from plain records. Batches encoded by clients are stored unchanged.
     *
     * @param thresholdBytes the uncompressed size from which a batch is compressed
     */
    public record PlainRecordCompression(Compression type, int thresholdBytes) {
        public static final int THRESHOLD_BYTES_MAX = 64 << 20;
        public static final PlainRecordCompression DEFAULT = new PlainRecordCompression(Compression.NONE, 1024);
    }

    /** Equal to {@code Retention.UNLIMITED}, which this package cannot depend on. */
    public static final long NO_LIMIT = Long.MAX_VALUE;

    /** The name and default are Kafka's (KIP-937, KIP-1030). */
    public static final String TIMESTAMP_AHEAD_MAX = "message.timestamp.after.max.ms";

    private static final long DEFAULT_TIMESTAMP_AHEAD = 3_600_000;
    static final String FLUSH_POLICY = "flush.policy";
    static final String FLUSH_INTERVAL = "flush.interval.ms";
    private static final long DEFAULT_FLUSH_INTERVAL = 1_000;
    public static final long FLUSH_INTERVAL_MAX = 3_600_000;
    private static final String RETENTION_MILLIS = "retention.ms";
    private static final String RETENTION_BYTES = "retention.bytes";
    private static final String MESSAGE_BYTES_MAX = "max.message.bytes";
    private static final long MESSAGE_BYTES_LIMIT = 64 << 20;
    private static final String MIN_IN_SYNC = "min.insync.replicas";
    private static final long MIN_IN_SYNC_MAX = 100;
    static final String COMPRESSION_TYPE = "compression.type";
    static final String COMPRESSION_THRESHOLD = "compression.threshold.bytes";
    static final String DEDUPLICATION_MILLIS = "deduplication.window.ms";
    static final String DEDUPLICATION_RECORDS = "deduplication.window.records";
    static final long DEFAULT_DEDUPLICATION_MILLIS = 120_000;
    private static final long DEDUPLICATION_MILLIS_MAX = 7 * 24 * 3_600_000L;
    private static final long DEFAULT_DEDUPLICATION_RECORDS = 100_000;
    /** Each record in the window takes up to 64 bytes of memory per replica. */
    private static final long DEDUPLICATION_RECORDS_MAX = 1_000_000;

    /** The names of all topic settings. */
    public static final List<String> NAMES = List.of(
            FLUSH_POLICY,
            FLUSH_INTERVAL,
            RETENTION_MILLIS,
            RETENTION_BYTES,
            MESSAGE_BYTES_MAX,
            CompressionTypes.SETTING,
            COMPRESSION_TYPE,
            COMPRESSION_THRESHOLD,
            MIN_IN_SYNC,
            TIMESTAMP_AHEAD_MAX,
            DEDUPLICATION_MILLIS,
            DEDUPLICATION_RECORDS);

    private static final String UNLIMITED = "unlimited";
    private static final String OFF = "off";
    private static final String KAFKA_UNLIMITED = "-1";
    /** Larger than any realistic duration or size. */
    private static final long RETENTION_MAX = 1L << 53;

    public static final TopicSettings DEFAULT = new TopicSettings(
            FlushPolicy.COMMIT,
            OptionalLong.empty(),
            OptionalLong.empty(),
            OptionalInt.empty(),
            CompressionTypes.ANY,
            PlainRecordCompression.DEFAULT,
            1,
            DEFAULT_TIMESTAMP_AHEAD,
            Optional.empty());

    /**
     * Parses a topic's overrides.
     *
     * @throws IllegalArgumentException if a setting is unknown or invalid; the message is meant for the user
     */
    public static TopicSettings of(Map<String, String> overrides) {
        if (overrides.isEmpty()) {
            return DEFAULT; // fast path: called on every request, and most topics have no overrides
        }
        TreeMap<String, String> remaining = new TreeMap<>(overrides);
        FlushPolicy flush = flush(remaining);
        OptionalLong retentionMillis = parseLimit(remaining, RETENTION_MILLIS);
        OptionalLong retentionBytes = parseLimit(remaining, RETENTION_BYTES);
        String messageBytes = remaining.remove(MESSAGE_BYTES_MAX);
        OptionalInt messageBytesMax = messageBytes == null
                ? OptionalInt.empty()
                : OptionalInt.of((int) parseNumber(MESSAGE_BYTES_MAX, messageBytes, MESSAGE_BYTES_LIMIT));
        String types = remaining.remove(CompressionTypes.SETTING);
        CompressionTypes compression = types == null ? CompressionTypes.ANY : CompressionTypes.of(types);
        PlainRecordCompression plainRecordCompression = plainRecordCompression(remaining, compression);
        int minInSync = (int) parseNumber(MIN_IN_SYNC, removeOrDefault(remaining, MIN_IN_SYNC, "1"), MIN_IN_SYNC_MAX);
        long timestampAhead = parseLimit(remaining, TIMESTAMP_AHEAD_MAX).orElse(DEFAULT_TIMESTAMP_AHEAD);
        Optional<Deduplication> deduplication = deduplication(remaining);
        if (!remaining.isEmpty()) {
            throw unknown(remaining.firstKey());
        }
        return new TopicSettings(
                flush,
                retentionMillis,
                retentionBytes,
                messageBytesMax,
                compression,
                plainRecordCompression,
                minInSync,
                timestampAhead,
                deduplication);
    }

    /**
     * Returns a topic's overrides after a change. Switching away from the interval policy also removes
     * flush.interval.ms.
     *
     * @param before the current overrides
     * @param set the overrides to add or change
     * @param reset the overrides to remove
     * @throws IllegalArgumentException if a setting is unknown, invalid, or both set and reset; the message is meant
     *     for the user
     */
    public static NavigableMap<String, String> altered(
            Map<String, String> before, Map<String, String> set, Collection<String> reset) {
        NavigableMap<String, String> after = new TreeMap<>(before);
        for (String name : reset) {
            if (!NAMES.contains(name)) {
                throw unknown(name);
            }
            if (set.containsKey(name)) {
                throw new IllegalArgumentException(name + " cannot be both set and reset");
            }
            after.remove(name);
        }
        boolean otherFlush = reset.contains(FLUSH_POLICY)
                || !set.getOrDefault(FLUSH_POLICY, nameOf(FlushPolicy.When.INTERVAL))
                        .equals(nameOf(FlushPolicy.When.INTERVAL));
        if (otherFlush) {
            after.remove(FLUSH_INTERVAL);
        }
        if (OFF.equals(set.get(DEDUPLICATION_MILLIS))) {
            after.remove(DEDUPLICATION_RECORDS);
        } else if (set.containsKey(DEDUPLICATION_RECORDS)) {
            after.remove(DEDUPLICATION_MILLIS, OFF);
        }
        after.putAll(set);
        TopicSettings unused = of(after);
        return after;
    }

    private static IllegalArgumentException unknown(String name) {
        return new IllegalArgumentException(
                "unknown topic setting " + name + "; valid settings are " + String.join(", ", NAMES));
    }

    private static PlainRecordCompression plainRecordCompression(
            Map<String, String> remaining, CompressionTypes allowed) {
        String threshold = remaining.remove(COMPRESSION_THRESHOLD);
        int thresholdBytes = threshold == null
                ? PlainRecordCompression.DEFAULT.thresholdBytes()
                : (int) parseNumber(COMPRESSION_THRESHOLD, threshold, 0, PlainRecordCompression.THRESHOLD_BYTES_MAX);
        String name = remaining.remove(COMPRESSION_TYPE);
        if (name == null) {
            return new PlainRecordCompression(Compression.NONE, thresholdBytes);
        }
        Compression type = CompressionTypes.forName(name)
                .orElseThrow(() -> new IllegalArgumentException(
                        COMPRESSION_TYPE + " is " + name + ", but must be one of " + CompressionTypes.ANY));
        if (!allowed.allows(type)) {
            throw new IllegalArgumentException(COMPRESSION_TYPE + " is " + name + ", but " + CompressionTypes.SETTING
                    + " allows only " + allowed + ". Change one of the two settings");
        }
        return new PlainRecordCompression(type, thresholdBytes);
    }

    /**
     * Returns the codec for a batch that the broker builds from plain records, given its uncompressed size in bytes.
     */
    public Compression compressionForPlainRecords(int batchBytes) {
        boolean skipped = batchBytes < plainRecordCompression.thresholdBytes() && compression.allows(Compression.NONE);
        return skipped ? Compression.NONE : compression.closestTo(plainRecordCompression.type());
    }

    private static Optional<Deduplication> deduplication(Map<String, String> remaining) {
        if (remaining.remove(DEDUPLICATION_MILLIS, OFF) && remaining.containsKey(DEDUPLICATION_RECORDS)) {
            throw new IllegalArgumentException(DEDUPLICATION_RECORDS + " cannot be set while " + DEDUPLICATION_MILLIS
                    + " is off. Remove one of the two settings");
        }
        if (!remaining.containsKey(DEDUPLICATION_MILLIS) && !remaining.containsKey(DEDUPLICATION_RECORDS)) {
            return Optional.empty();
        }
        String millis = removeOrDefault(remaining, DEDUPLICATION_MILLIS, "" + DEFAULT_DEDUPLICATION_MILLIS);
        String records = removeOrDefault(remaining, DEDUPLICATION_RECORDS, "" + DEFAULT_DEDUPLICATION_RECORDS);
        return Optional.of(new Deduplication(parseNumber(DEDUPLICATION_MILLIS, millis, DEDUPLICATION_MILLIS_MAX), (int)
                parseNumber(DEDUPLICATION_RECORDS, records, DEDUPLICATION_RECORDS_MAX)));
    }

    private static FlushPolicy flush(Map<String, String> remaining) {
        String policy = removeOrDefault(remaining, FLUSH_POLICY, nameOf(FlushPolicy.When.COMMIT));
        boolean isInterval = policy.equals(nameOf(FlushPolicy.When.INTERVAL));
        if (!isInterval && remaining.containsKey(FLUSH_INTERVAL)) {
            throw new IllegalArgumentException(
                    FLUSH_INTERVAL + " applies only to " + FLUSH_POLICY + " interval, not " + policy);
        }
        if (isInterval) {
            return FlushPolicy.every(parseNumber(
                    FLUSH_INTERVAL,
                    removeOrDefault(remaining, FLUSH_INTERVAL, "" + DEFAULT_FLUSH_INTERVAL),
                    FLUSH_INTERVAL_MAX));
        } else if (policy.equals(nameOf(FlushPolicy.When.OS))) {
            return FlushPolicy.OS;
        } else if (policy.equals(nameOf(FlushPolicy.When.COMMIT))) {
            return FlushPolicy.COMMIT;
        }
        throw new IllegalArgumentException(FLUSH_POLICY + " must be commit, interval or os, not " + policy);
    }

    private static OptionalLong parseLimit(Map<String, String> remaining, String name) {
        String text = remaining.remove(name);
        if (text == null) {
            return OptionalLong.empty();
        }
        if (text.equals(UNLIMITED) || text.equals(KAFKA_UNLIMITED)) {
            return OptionalLong.of(NO_LIMIT);
        }
        try {
            return OptionalLong.of(parseNumber(name, text, RETENTION_MAX));
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(e.getMessage() + "; use -1 or unlimited for no limit", e);
        }
    }

    private static String removeOrDefault(Map<String, String> remaining, String name, String defaultValue) {
        String value = remaining.remove(name);
        return value == null ? defaultValue : value;
    }

    private static long parseNumber(String name, String text, long max) {
        return parseNumber(name, text, 1, max);
    }

    private static long parseNumber(String name, String text, long min, long max) {
        boolean isNumber = text.matches("[0-9]{1,18}");
        if (!isNumber || Long.parseLong(text) < min || Long.parseLong(text) > max) {
            throw new IllegalArgumentException(name + " must be a number from " + min + " to " + max + ", not " + text);
        }
        return Long.parseLong(text);
    }

    static String nameOf(FlushPolicy.When when) {
        return when.name().toLowerCase(Locale.ROOT);
    }

    /** Returns why these settings are invalid for this replication factor, or empty if they are valid. */
    public Optional<String> validateReplicationFactor(int replicationFactor) {
        return minInSyncReplicas > replicationFactor
                ? Optional.of(MIN_IN_SYNC + " is " + minInSyncReplicas + ", which exceeds the replication factor of "
                        + replicationFactor)
                : Optional.empty();
    }

    /** Returns the settings that are in effect, in the form that {@link #of} parses. */
    public NavigableMap<String, String> toMap() {
        TreeMap<String, String> all = new TreeMap<>();
        all.put(FLUSH_POLICY, nameOf(flush.when()));
        if (flush.when() == FlushPolicy.When.INTERVAL) {
            all.put(FLUSH_INTERVAL, Long.toString(flush.intervalMillis()));
        }
        retentionMillis.ifPresent(millis -> all.put(RETENTION_MILLIS, textOf(millis)));
        retentionBytes.ifPresent(bytes -> all.put(RETENTION_BYTES, textOf(bytes)));
        messageBytesMax.ifPresent(bytes -> all.put(MESSAGE_BYTES_MAX, Integer.toString(bytes)));
        if (!compression.equals(CompressionTypes.ANY)) {
            all.put(CompressionTypes.SETTING, compression.toString());
        }
        if (plainRecordCompression.type() != Compression.NONE) {
            all.put(COMPRESSION_TYPE, CompressionTypes.nameOf(plainRecordCompression.type()));
        }
        if (!plainRecordCompression.equals(PlainRecordCompression.DEFAULT)) {
            all.put(COMPRESSION_THRESHOLD, Integer.toString(plainRecordCompression.thresholdBytes()));
        }
        if (minInSyncReplicas > 1) {
            all.put(MIN_IN_SYNC, Integer.toString(minInSyncReplicas));
        }
        if (timestampAheadMillisMax != DEFAULT_TIMESTAMP_AHEAD) {
            all.put(TIMESTAMP_AHEAD_MAX, textOf(timestampAheadMillisMax));
        }
        deduplication.ifPresent(window -> {
            all.put(DEDUPLICATION_MILLIS, Long.toString(window.windowMillis()));
            all.put(DEDUPLICATION_RECORDS, Integer.toString(window.windowRecords()));
        });
        return Collections.unmodifiableNavigableMap(all);
    }

    private static String textOf(long limit) {
        return limit == NO_LIMIT ? UNLIMITED : Long.toString(limit);
    }
}
