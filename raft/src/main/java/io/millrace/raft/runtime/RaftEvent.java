package io.millrace.raft.runtime;

import io.millrace.raft.log.cache.ReplicaLog;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.message.ReadOutcome;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.Role;
import io.millrace.raft.snapshot.Snapshot;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;

/**
 * Events from a {@link RaftActor} to its parent, the replica's state machine. They arrive in order. The first is
 * {@link Started} or {@link Failed}, and the last is {@link Failed} or {@link Quarantined}.
 */
public sealed interface RaftEvent {
    /** An event about the log or the group, which the state machine must apply after the earlier ones. */
    sealed interface Ordered extends RaftEvent {}

    /** An event about the member itself. It need not wait for earlier events about entries. */
    sealed interface Health extends RaftEvent {}

    /**
     * Returns whether the event concerns entries of the current log, and so becomes obsolete when the log is replaced.
     */
    default boolean isLogEvent() {
        return this instanceof Appended || this instanceof Truncated || this instanceof Committed;
    }

    /**
     * The log is open.
     *
     * @param log readable from any thread
     * @param lastIndex the last index found in the log; the commit index is not known yet
     * @param nextOffset the offset after the last record in the log
     * @param start the snapshot that precedes the first entry; empty if the log was never truncated
     */
    record Started(ReplicaLog log, long lastIndex, long nextOffset, Optional<Snapshot> start) implements Ordered {}

    /**
     * The member's role, term or known leader has changed.
     *
     * @param leader the leader of {@code term}, if known
     * @param lastIndex the last log index at that time. For a new leader it is the index of its own first entry, whose
     *     commit also commits all earlier entries.
     */
    record RoleChanged(Role role, long term, OptionalInt leader, long lastIndex) implements Ordered {}

    /** Entries were appended to the log. They may not be flushed yet and may still be truncated. */
    record Appended(List<Entry> entries) implements Ordered {
        public Appended {
            entries = List.copyOf(entries);
        }
    }

    /** The entries from this index on were removed. None of them was committed. */
    record Truncated(long fromIndex) implements Ordered {}

    /**
     * A committed snapshot has replaced the whole log. It covers the committed entries; uncommitted ones are discarded.
     */
    record SnapshotInstalled(Snapshot snapshot) implements Ordered {}

    /**
     * All entries up to this index are committed.
     *
     * @param isCurrent whether the index covers everything committed in earlier terms, and in this term until a moment
     *     ago
     */
    record Committed(long index, boolean isCurrent) implements Ordered {}

    /** The given membership is in effect and known to be committed. */
    record MembershipCommitted(Membership membership) implements Ordered {}

    record ProposalAppended(long proposalId, long index) implements Ordered {}

    /** The proposal was not appended and never will be, because this member is not the leader in that term. */
    record ProposalRejected(long proposalId, long term) implements Ordered {}

    /**
     * The response to a ReadIndex request. With {@link ReadOutcome.Ready}, a replica that has applied the given index
     * may serve the read, which then sees every write acknowledged before the request.
     */
    record ReadIndexResult(long readId, ReadOutcome outcome) implements Ordered {}

    /**
     * The number of in-sync members, which are responsive and have everything committed a second ago. A leader sends
     * this event when it is elected, and when the counts change.
     *
     * @param voters the in-sync voters, including the leader
     * @param awaited the other voters that may be in sync soon; see {@link IsrTracker}
     * @param lagging the members that are not in sync, including learners. A new leader first gives them a second.
     */
    record MembersInSync(int voters, int awaited, int lagging) implements Ordered {}

    /** The brokers of the leader's {@link InSyncSet} have changed. The leader is first. */
    record InSyncSetChanged(List<Integer> brokers) implements Ordered {}

    /** The log is no longer {@link ReplicaLog#isBehind}. */
    record CaughtUp() implements Ordered {}

    /** Part of the log is corrupted. The member continues with the rest until the group allows it to rebuild. */
    record CorruptionDetected(String problem) implements Health {}

    /**
     * The member has quarantined its corrupted log and is stopping. After a restart it rebuilds the log from the other
     * members.
     */
    record Quarantined() implements Health {}

    /**
     * The member has stopped because of a storage fault or a violated invariant.
     *
     * @param ioError whether a disk operation failed, for example for lack of space. The member can then be restarted
     *     once the disk works again. That does not help after corruption or a violated invariant.
     */
    record Failed(String problem, boolean ioError) implements Health {
        public Failed(String problem) {
            this(problem, false);
        }
    }
}
