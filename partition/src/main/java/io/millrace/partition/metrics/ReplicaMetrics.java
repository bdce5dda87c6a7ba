package io.millrace.partition.metrics;

import io.millrace.partition.raft.routing.ReplicaId;

/**
 * Metrics callbacks for the replicas of a broker. They run on the replicas' threads once per proposal, message or
 * fsync, never per record. Implementations must be fast, lock-free and must not throw.
 */
public interface ReplicaMetrics {
    /** Discards all measurements. */
    ReplicaMetrics NONE = new ReplicaMetrics() {};

    /** Records that a leader merged requests into one proposal. */
    default void proposed(long requests, long records, int sizeBytes) {}

    /** Records the time from proposal to commit. */
    default void committed(long nanos) {}

    /** Records a change, possibly negative, in the bytes that are queued or proposed but not committed. */
    default void queued(long deltaBytes) {}

    /** Records that a leader sent entries to a follower. */
    default void replicated(int sizeBytes) {}

    /** Records that a leader sent entries or a snapshot chunk to a catching-up member. */
    default void catchUpSent(int sizeBytes) {}

    /** Records how long a send to a catching-up member is delayed. */
    default void throttled(long millis) {}

    /** Records that a replica started an election. Pre-votes do not count. */
    default void campaigned() {}

    /** Records that a replica became leader. */
    default void elected() {}

    /** Records the duration of a log fsync. */
    default void fsynced(long nanos) {}

    /**
     * Records whether a replica is quiesced and so has no status to report. A replica with a corrupted log is never
     * reported as quiesced.
     */
    default void quiesced(ReplicaId replica, boolean quiesced) {}
}
