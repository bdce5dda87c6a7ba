package io.millrace.node.lifecycle;

import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.replica.api.PartitionRecovery;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.raft.model.IdleState;
import java.util.List;
import java.util.Optional;

/**
 * What the metadata says about one local replica.
 *
 * @param brokers the partition's replicas, without those that a reassignment in progress adds
 * @param isPreferredLeader whether the replica campaigns first if no summary names a leader
 * @param cleanupSettings the fingerprint of the settings for retention and compaction
 * @param reassignment the latest reassignment, which may have completed
 * @param recovery the state of the recoveries from a lost majority
 * @param owner the principal that owns the topic, or empty
 */
record Assignment(
        Kind kind,
        List<Integer> brokers,
        boolean isPreferredLeader,
        long cleanupSettings,
        Optional<PartitionControl.Reassign> reassignment,
        PartitionRecovery recovery,
        String owner) {
    enum Kind {
        /** The only kind that passivates. */
        ORDINARY,
        /** Its leader uploads and deletes objects even if nothing is written, so it always counts as in use. */
        TIERED,
        /** It is being reassigned, and is in use while a new member is catching up. */
        REASSIGNING,
        /** Its coordinator needs it at all times. Such replicas are few, so they take no slot. */
        INTERNAL
    }

    boolean mayPassivate() {
        return kind == Kind.ORDINARY;
    }

    /** Returns whether a stored summary is from the current generation. */
    boolean isCurrent(ReplicaSummary summary) {
        return summary.term() >= recovery.term();
    }

    /** Returns whether a summary with this state may stand in for the replica. */
    boolean allows(IdleState state) {
        return mayPassivate()
                && state.voters().size() == brokers.size()
                && state.voters().containsAll(brokers);
    }
}
