package io.millrace.controller.metadata;

import io.millrace.controller.metadata.TopicSettings.PlainRecordCompression;
import io.millrace.protocol.FlushPolicy;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.CompressionTypes;
import java.util.Map;
import java.util.TreeMap;

/**
 * A broker's defaults for new topics. They are copied into a topic's own settings once, when it is created. All
 * replicas therefore use the same values, and a later change of a broker's configuration does not affect the topic.
 *
 * @param flushIntervalMillis 0 to fsync before each acknowledgement, otherwise the time between fsyncs
 * @param deduplication whether records are deduplicated by content, within the default window
 */
public record TopicDefaults(long flushIntervalMillis, PlainRecordCompression compression, boolean deduplication) {
    /**
     * Returns the requested settings plus the defaults that they do not override. Invalid settings are passed through,
     * for the controller to reject.
     */
    public Map<String, String> applyTo(Map<String, String> requested) {
        Map<String, String> settings = new TreeMap<>(requested);
        String interval = TopicSettings.nameOf(FlushPolicy.When.INTERVAL);
        if (flushIntervalMillis > 0
                && requested.getOrDefault(TopicSettings.FLUSH_POLICY, interval).equals(interval)) {
            settings.put(TopicSettings.FLUSH_POLICY, interval);
            settings.putIfAbsent(TopicSettings.FLUSH_INTERVAL, Long.toString(flushIntervalMillis));
        }
        if (compression.type() != Compression.NONE) {
            Compression type = allowedTypes(requested).closestTo(compression.type());
            settings.putIfAbsent(TopicSettings.COMPRESSION_TYPE, CompressionTypes.nameOf(type));
        }
        if (compression.thresholdBytes() != PlainRecordCompression.DEFAULT.thresholdBytes()) {
            settings.putIfAbsent(TopicSettings.COMPRESSION_THRESHOLD, Integer.toString(compression.thresholdBytes()));
        }
        if (deduplication && !requested.containsKey(TopicSettings.DEDUPLICATION_RECORDS)) {
            settings.putIfAbsent(
                    TopicSettings.DEDUPLICATION_MILLIS, Long.toString(TopicSettings.DEFAULT_DEDUPLICATION_MILLIS));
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
