package io.millrace.partition.memory;

import io.millrace.partition.routing.ReplicaId;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * A cache of the producer batches that stopped replicas have rejected once (see {@link ResumeGuard}). A leader can passivate between its rejection of
 * a batch and the retry. With a new guard for each run, it could reject every attempt as the first one. Thread-safe.
 */
public final class ResumeGuards {
    /** Beyond this, the oldest guard is dropped, and its batches are rejected once more. */
    private static final int GUARDS_MAX = 1_000;

    private final Map<ReplicaId, ResumeGuard> guards = new LinkedHashMap<>();

    /** Returns the guard for a starting replica. */
    public synchronized ResumeGuard take(ReplicaId replica) {
        ResumeGuard kept = guards.remove(replica);
        return kept == null ? new ResumeGuard() : kept;
    }

    /** Takes back the guard of a replica that has stopped. */
    public synchronized void release(ReplicaId replica, ResumeGuard guard) {
        if (guard.expectsRetry()) {
            guards.put(replica, guard);
        }
        if (guards.size() > GUARDS_MAX) {
            guards.remove(guards.keySet().iterator().next());
        }
    }
}
