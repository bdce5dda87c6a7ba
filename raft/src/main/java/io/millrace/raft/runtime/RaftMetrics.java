package io.millrace.raft.runtime;

import io.millrace.raft.routing.MemberId;

/**
 * Metrics callbacks for the Raft members of a broker. They run on the members' threads once per message or fsync.
 * Implementations must be fast, lock-free and must not throw.
 */
public interface RaftMetrics {
    /** Records that a leader sent entries to a follower. */
    default void replicated(int sizeBytes) {}

    /** Records that a leader sent entries or a snapshot chunk to a catching-up member. */
    default void catchUpSent(int sizeBytes) {}

    /** Records how long a send to a catching-up member is delayed. */
    default void throttled(long millis) {}

    /** Records that a member started an election. Pre-votes do not count. */
    default void campaigned() {}

    /** Records that a member became leader. */
    default void elected() {}

    /** Records the duration of a log fsync. */
    default void fsynced(long nanos) {}

    /**
     * Records whether a member is quiesced and so has no status to report. A member with a corrupted log is never
     * reported as quiesced.
     */
    default void quiesced(MemberId member, boolean quiesced) {}
}
