package io.millrace.controller.metadata;

import io.millrace.controller.metadata.TopicSettings.PlainRecordCompression;
import io.millrace.protocol.FifoTopics;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.CompressionTypes;
import java.util.Map;
import java.util.TreeMap;

/**
 * A broker's defaults for new topics. They are copied into a topic's own settings once, when it is created. All
 * replicas therefore use the same values, and a later change of a broker's configuration does not affect the topic.
 *
 * @param flushIntervalMillis 0 to fsync before each acknowledgement, otherwise the time between fsyncs
 * @param deduplication whether records are deduplicated by content, within the default window; compacted topics
 *     and FIFO queues never are
 */
public record TopicDefaults(long flushIntervalMillis, PlainRecordCompression compression, boolean deduplication) {
    /**
     * Returns the canonical settings plus the defaults that they do not override. Invalid settings are passed through,
     * for the controller to reject.
     */
    public Map<String, String> applyTo(String topic, Map<String, String> written) {
        Map<String, String> requested = TopicSetting.CATALOG.canonical(written);
        Map<String, String> settings = new TreeMap<>(requested);
        boolean asksForFlush = requested.containsKey(TopicSetting.FLUSH_MESSAGES.name())
                || requested.containsKey(TopicSetting.FLUSH_MS.name());
        if (flushIntervalMillis > 0
                && requested
                        .getOrDefault(TopicSetting.FLUSH_POLICY.name(), asksForFlush ? "commit" : "interval")
                        .equals("interval")) {
            settings.put(TopicSetting.FLUSH_POLICY.name(), "interval");
            settings.putIfAbsent(TopicSetting.FLUSH_INTERVAL_MS.name(), Long.toString(flushIntervalMillis));
        }
        if (compression.type() != Compression.NONE) {
            Compression type = allowedTypes(requested).closestTo(compression.type());
            if (type != Compression.NONE) {
                settings.putIfAbsent(TopicSetting.COMPRESSION_TYPE.name(), CompressionTypes.nameOf(type));
            }
        }
        if (compression.thresholdBytes() != PlainRecordCompression.DEFAULT.thresholdBytes()) {
            settings.putIfAbsent(
                    TopicSetting.COMPRESSION_THRESHOLD_BYTES.name(), Integer.toString(compression.thresholdBytes()));
        }
        boolean isCompacted =
                requested.getOrDefault(TopicSetting.CLEANUP_POLICY.name(), "").contains("compact");
        if (deduplication
                && !isCompacted
                && !FifoTopics.isFifo(topic)
                && !requested.containsKey(TopicSetting.DEDUPLICATION_WINDOW_RECORDS.name())) {
            settings.putIfAbsent(
                    TopicSetting.DEDUPLICATION_WINDOW_MS.name(),
                    Long.toString(TopicSettings.DEFAULT_DEDUPLICATION_MILLIS));
        }
        return settings;
    }

    private static CompressionTypes allowedTypes(Map<String, String> requested) {
        String types = requested.get(CompressionTypes.SETTING);
        try {
            return types == null ? CompressionTypes.ANY : CompressionTypes.of(types);
        } catch (IllegalArgumentException e) {
            return CompressionTypes.ANY; // The controller rejects the request.
        }
    }
}
