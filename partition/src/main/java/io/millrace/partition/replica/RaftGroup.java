package io.millrace.partition.replica;

import java.io.IOException;
import io.millrace.partition.log.Storage;
import io.millrace.partition.log.OffsetReader;
import io.millrace.partition.raft.Membership;
import io.millrace.partition.raft.NodeId;
import io.millrace.partition.raft.StateMachine;
import java.util.function.Supplier;

/**
 * The description of a Raft group that a member is started with.
 *
 * @param id the member's id
 * @param bootstrapMembership the membership that the group was created with; identical on all members
 * @param hasOriginalDisk whether this broker still has the disk it had when the group was created; see {@link LostDisk}
 * @param otherMembers the current number of other members, from which lost data can be rebuilt
 * @param offsets reads the offsets from this group's entries
 * @param stateMachines creates empty state machines for building snapshots
 */
public record RaftGroup(
        ReplicaId id,
        Membership founding,
        boolean isFounder,
        int others,
        OffsetReader offsets,
        Supplier<StateMachine> stateMachines,
        DerivedFiles derivedFiles) {

    /** The files that the owner of the group computes from the log and keeps in the log's directory. */
    @FunctionalInterface
    public interface DerivedFiles {
        /** Deletes the files, because the log that they describe is being replaced. Blocks. */
        void deleteAll(Storage storage) throws IOException;
    }

    /** Describes a group whose owner keeps no files of its own. */
    public RaftGroup(
            ReplicaId id,
            Membership founding,
            boolean isFounder,
            int others,
            OffsetReader offsets,
            Supplier<StateMachine> stateMachines) {
        this(id, founding, isFounder, others, offsets, stateMachines, storage -> {});
    }

    NodeId self() {
        return new NodeId(id.brokerId());
    }

    /** Returns whether the member bootstrapped the group with its current disk. */
    boolean foundedHere() {
        return isFounder && founding.isVoter(self());
    }
}
