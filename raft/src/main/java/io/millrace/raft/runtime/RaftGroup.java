package io.millrace.raft.runtime;

import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.routing.GroupKey;
import io.millrace.raft.routing.MemberId;
import io.millrace.raft.snapshot.StateMachine;
import java.io.IOException;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * The description of a Raft group that a member is started with.
 *
 * @param id the member's id
 * @param bootstrapMembership the membership that the group was created with; identical on all members
 * @param hasOriginalDisk whether this broker still has the disk it had when the group was created; see {@link DataLossDetector}
 * @param otherMembers the current number of other members, from which lost data can be rebuilt
 * @param offsets reads the offsets from this group's entries
 * @param stateMachines creates empty state machines for building snapshots
 * @param recordsUseReserve tests whether the payload of a {@code DATA} entry may use the disk reserve
 * @param onCatchUp runs on the member's thread whenever it has sent or received a part of what a lagging member lacks
 * @param recovery the latest recovery of the group from a lost majority
 */
public record RaftGroup(
        MemberId id,
        Membership bootstrapMembership,
        boolean hasOriginalDisk,
        int otherMembers,
        OffsetReader offsets,
        Supplier<StateMachine> stateMachines,
        DerivedFiles derivedFiles,
        Predicate<Payload> recordsUseReserve,
        Runnable onCatchUp,
        GroupRecovery recovery) {

    /** The files that the state machine computes from the log and keeps in the log's directory. */
    @FunctionalInterface
    public interface DerivedFiles {
        /** Deletes the files, because the log that they describe is being replaced. Blocks. */
        void deleteAll(Storage storage) throws IOException;
    }

    /** Describes a group whose state machine keeps no files of its own. */
    public RaftGroup(
            MemberId id,
            Membership bootstrapMembership,
            boolean hasOriginalDisk,
            int otherMembers,
            OffsetReader offsets,
            Supplier<StateMachine> stateMachines) {
        this(
                id,
                bootstrapMembership,
                hasOriginalDisk,
                otherMembers,
                offsets,
                stateMachines,
                storage -> {},
                records -> false,
                () -> {},
                GroupRecovery.NONE);
    }

    /** Returns the address of the group in the frames between brokers. */
    GroupKey address() {
        return id.groupKey().inGeneration(recovery.generation());
    }

    NodeId self() {
        return new NodeId(id.brokerId());
    }

    /** Returns whether the member bootstrapped the group with its current disk. */
    boolean isBootstrapMember() {
        return hasOriginalDisk && bootstrapMembership.isVoter(self());
    }
}
