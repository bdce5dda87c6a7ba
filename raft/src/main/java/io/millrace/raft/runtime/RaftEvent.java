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
    /**
     * Returns whether the event concerns the member itself rather than its entries. Such an event need not wait for
     * earlier events about entries.
     */
    default boolean isLifecycleEvent() {
        return this instanceof CorruptionDetected || this instanceof Quarantined || this instanceof Failed;
    }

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
    record Started(ReplicaLog log, long lastIndex, long nextOffset, Optional<Snapshot> start) implements RaftEvent {}

    /**
     * The member's role, term or known leader has changed.
     *
     * @param leader the leader of {@code term}, if known
     * @param lastIndex the last log index at that time. For a new leader it is the index of its own first entry, whose
     *     commit also commits all earlier entries.
     */
    record RoleChanged(Role role, long term, OptionalInt leader, long lastIndex) implements RaftEvent {}

    /** Entries were appended to the log. They may not be flushed yet and may still be truncated. */
    record Appended(List<Entry> entries) implements RaftEvent {
        public Appended {
            entries = List.copyOf(entries);
        }
    }

    /** The entries from this index on were removed. None of them was committed. */
    record Truncated(long fromIndex) implements RaftEvent {}

    /**
     * A committed snapshot has replaced the whole log. It covers the committed entries; uncommitted ones are discarded.
     */
    record SnapshotInstalled(Snapshot snapshot) implements RaftEvent {}

    /**
     * All entries up to this index are committed.
     *
     * @param isCurrent whether the index covers everything committed in earlier terms, and in this term until a moment
     *     ago
     */
    record Committed(long index, boolean isCurrent) implements RaftEvent {}

    /** The given membership is in effect and known to be committed. */
    record MembershipCommitted(Membership membership) implements RaftEvent {}

    record ProposalAppended(long proposalId, long index) implements RaftEvent {}

    /** The proposal was not appended and never will be, because this member is not the leader in that term. */
    record ProposalRejected(long proposalId, long term) implements RaftEvent {}

    /**
     * The response to a ReadIndex request. With {@link ReadOutcome.Ready}, a replica that has applied the given index
     * may serve the read, which then sees every write acknowledged before the request.
     */
    record ReadIndexResult(long readId, ReadOutcome outcome) implements RaftEvent {}

    /**
     * The number of in-sync members, which are responsive and have everything committed a second ago. A leader sends
     * this event when it is elected, and when the counts change.
     *
     * @param voters the in-sync voters, including the leader
     * @param awaited the other voters that may be in sync soon; see {@link IsrTracker}
     * @param lagging the members that are not in sync, including learners. A new leader first gives them a second.
     */
    record MembersInSync(int voters, int awaited, int lagging) implements RaftEvent {}

    /** The brokers of the leader's {@link InSyncSet} have changed. The leader is first. */
    record InSyncSetChanged(List<Integer> brokers) implements RaftEvent {}

    /** The log is no longer {@link ReplicaLog#isBehind}. */
    record CaughtUp() implements RaftEvent {}

    /** Part of the log is corrupted. The member continues with the rest until the group allows it to rebuild. */
    record CorruptionDetected(String problem) implements RaftEvent {}

    /**
     * The member has quarantined its corrupted log and is stopping. After a restart it rebuilds the log from the other
     * members.
     */
    record Quarantined() implements RaftEvent {}

    /**
     * The member has stopped because of a storage fault or a violated invariant.
     *
     * @param ioError whether a disk operation failed, for example for lack of space. The member can then be restarted
     *     once the disk works again. That does not help after corruption or a violated invariant.
     */
    record Failed(String problem, boolean ioError) implements RaftEvent {
        public Failed(String problem) {
            this(problem, false);
        }
    }
}
