package io.millrace.raft.snapshot;

import io.millrace.raft.model.Entry;
import io.millrace.raft.model.Payload;

/**
 * The replicated state machine of a group. It must be deterministic, so that members that have applied the same entries
 * have the same state. Only committed entries are applied, once each and in order.
 */
public interface StateMachine {
    /** Applies the next entry, which may be of any type. */
    void apply(Entry entry);

    /** Serializes the complete state. Equal states must produce equal bytes. */
    Payload snapshot();

    /** Returns the size above which the current state gets no snapshot, because a member might not accept it. */
    default int snapshotBytesMax() {
        return Snapshot.STATE_BYTES_MAX;
    }

    /**
     * Replaces the current state with the state in a snapshot.
     *
     * @throws IllegalArgumentException if the bytes were not produced by {@link #snapshot}
     */
    void restore(Payload snapshot);
}
