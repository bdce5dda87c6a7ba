package io.millrace.partition.replica.api;

/**
 * The leader's measurements of a committed write, for tracing.
 *
 * @param proposedEpochNanos when the write left the queue, on the leader's wall clock
 * @param commitNanos the time from then until the commit
 * @param fsyncDelayNanos the time from the proposal until the leader's fsync began
 * @param fsyncNanos the duration of that fsync, or {@link #NO_FSYNC} if the write was committed without it
 */
public record WriteTimings(long proposedEpochNanos, long commitNanos, long fsyncDelayNanos, long fsyncNanos) {
    public static final long NO_FSYNC = -1;
}
