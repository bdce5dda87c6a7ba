package io.millrace.raft.sim.model;

import io.millrace.raft.runtime.RaftEvent;

/** A state machine that the checks can observe. It is lost in a crash and rebuilt from the snapshot and the log. */
public interface ObservableStateMachine extends io.millrace.raft.snapshot.StateMachine {
    /** Returns the index of the last applied entry, or 0. */
    long appliedIndex();

    /** Returns a hash of the whole state. Equal states have equal hashes in every JVM. */
    long hash();

    /** Notifies the state machine of a Raft event. */
    default void onEvent(RaftEvent event) {}
}
