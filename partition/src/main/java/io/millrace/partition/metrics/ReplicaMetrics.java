package io.millrace.partition.metrics;

import io.millrace.raft.runtime.RaftMetrics;

/**
 * Metrics callbacks for the replicas of a broker. They run on the replicas' threads once per proposal, message or
 * fsync, never per record. Implementations must be fast, lock-free and must not throw.
 */
public interface ReplicaMetrics extends RaftMetrics {
    /** Discards all measurements. */
    ReplicaMetrics NONE = new ReplicaMetrics() {};

    /** Records that a leader merged requests into one proposal. */
    default void proposed(long requests, long records, int sizeBytes) {}

    /** Records the time from proposal to commit. */
    default void committed(long nanos) {}

    /** Records a change, possibly negative, in the bytes that are queued or proposed but not committed. */
    default void queued(long deltaBytes) {}
}
