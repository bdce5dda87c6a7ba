package io.millrace.partition.replica.api;

/**
 * The compaction settings of a topic (docs/dev/partitions.md#log-compaction). Each duration may be
 * {@link Long#MAX_VALUE}, so adding it to a timestamp can overflow.
 *
 * @param deleteRetentionMillis how long a tombstone is kept
 * @param minLagMillis the age below which a record is not compacted
 * @param maxLagMillis the age at which a record is compacted regardless of {@code minDirtyRatio}
 * @param minDirtyRatio the uncompacted share of the log, from 0 to 1, at which compaction starts
 */
public record CompactionPolicy(long deleteRetentionMillis, long minLagMillis, long maxLagMillis, double minDirtyRatio) {
    /** Returns the policy for a disk that is nearly full. The lags and the retention are promises to consumers. */
    public CompactionPolicy withoutDirtyRatio() {
        return new CompactionPolicy(deleteRetentionMillis, minLagMillis, maxLagMillis, 0);
    }
}
