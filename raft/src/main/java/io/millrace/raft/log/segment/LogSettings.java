package io.millrace.raft.log.segment;

import io.millrace.protocol.FlushPolicy;

/**
 * The storage settings of a log. All of them may change when the log is reopened.
 *
 * @param segmentBytes the size at which a segment is rolled; a larger entry gets its own segment
 * @param indexIntervalBytes the number of bytes between two entries of the sparse index
 * @param preallocateBytesMax the maximum number of zeros written ahead of the entries; 0 disables preallocation
 * @param flush the flush policy, which the writer of the log is responsible for applying
 */
public record LogSettings(long segmentBytes, int indexIntervalBytes, int preallocateBytesMax, FlushPolicy flush) {
    public static final LogSettings DEFAULT = new LogSettings(64L << 20, 64 << 10, 1 << 20);

    public LogSettings(long segmentBytes, int indexIntervalBytes, int preallocateBytesMax) {
        this(segmentBytes, indexIntervalBytes, preallocateBytesMax, FlushPolicy.COMMIT);
    }

    public LogSettings {
        if (segmentBytes < 1 || indexIntervalBytes < 1 || preallocateBytesMax < 0) {
            throw new IllegalArgumentException(
                    "segment-bytes and index-interval-bytes must be positive and preallocation must not be negative, "
                            + "but they are " + segmentBytes + ", " + indexIntervalBytes + " and "
                            + preallocateBytesMax);
        }
    }

    public LogSettings withSegmentBytes(long bytes) {
        return new LogSettings(bytes, indexIntervalBytes, preallocateBytesMax, flush);
    }

    public LogSettings withPreallocateBytesMax(int bytes) {
        return new LogSettings(segmentBytes, indexIntervalBytes, bytes, flush);
    }

    public LogSettings withFlush(FlushPolicy policy) {
        return new LogSettings(segmentBytes, indexIntervalBytes, preallocateBytesMax, policy);
    }
}
