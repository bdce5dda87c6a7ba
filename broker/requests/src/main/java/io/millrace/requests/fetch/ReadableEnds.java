package io.millrace.requests.fetch;

import io.millrace.node.routing.PartitionGateway;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.protocol.PartitionKey;
import io.millrace.requests.metadata.HighWatermarkCache;

/**
 * A cache of the offsets at which reads end: high watermarks and last stable offsets. It predicts whether a fetch will
 * find records. Thread-safe.
 */
final class ReadableEnds {
    private final HighWatermarkCache highWatermarks;
    private final HighWatermarkCache lastStableOffsets;

    ReadableEnds(PartitionGateway gateway) {
        this.highWatermarks = new HighWatermarkCache(gateway);
        this.lastStableOffsets = new HighWatermarkCache(gateway);
    }

    /** Returns the cached offset at which a read in this mode ends, or -1 if there is none. */
    long get(PartitionKey partition, ReadMode mode) {
        return (mode.readCommitted() ? lastStableOffsets : highWatermarks).get(partition);
    }

    void update(PartitionKey partition, long highWatermark, long lastStableOffset) {
        highWatermarks.update(partition, highWatermark);
        lastStableOffsets.update(partition, lastStableOffset);
    }
}
