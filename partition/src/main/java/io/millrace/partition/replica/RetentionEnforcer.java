package io.millrace.partition.replica;

import akka.actor.typed.ActorRef;
import akka.actor.typed.eventstream.EventStream;
import akka.actor.typed.javadsl.ActorContext;
import io.millrace.partition.log.Retention;
import io.millrace.partition.log.SegmentSummary;
import io.millrace.partition.raft.Entry;
import io.millrace.partition.raft.EntryType;

/**
 * The part of a replica that deletes old records by truncating the log prefix.
 *
 * <p>The leader decides where the log is to start and replicates that decision as an entry. Each replica truncates its
 * own log when the entry is committed.
 */
final class RetentionEnforcer {
    private final ActorContext<ReplicaMessage> actor;
    private final ReplicaState state;
    private final ActorRef<RaftCommand> raft;
    private final HistoryKeeper producerState;
    private final Disk disk;
    private final Trims pending = new Trims();

    RetentionEnforcer(
            ActorContext<ReplicaMessage> actor,
            ReplicaState state,
            ActorRef<RaftCommand> raft,
            HistoryKeeper producerState,
            Disk disk) {
        this.actor = actor;
        this.state = state;
        this.raft = raft;
        this.producerState = producerState;
        this.disk = disk;
    }

    /** Subscribes to the broker's periodic retention checks, or unsubscribes if the topic keeps all records. */
    void updateSubscription() {
        ActorRef<PartitionControl.ApplyRetention> self = actor.getSelf().narrow();
        actor.getSystem()
                .eventStream()
                .tell(
                        state.spec().retention().equals(Retention.FOREVER)
                                ? new EventStream.Unsubscribe<>(self)
                                : new EventStream.Subscribe<>(PartitionControl.ApplyRetention.class, self));
    }

    // -------------------------------------------------------------------------------------------------------- deciding

    void applyRetention(PartitionControl.ApplyRetention check) {
        if (state.isServing() || mustTruncateLocally()) {
            state.spec()
                    .retention()
                    .due(state.log().segments(), state.offsets().commitIndex(), check.nowMillis())
                    .ifPresent(index -> truncateExpired(index, check.nowMillis()));
        }
    }

    void truncateBefore(PartitionCommand.TrimBefore request) {
        if (state.isServing() && state.term() == request.term()) {
            Retention.dueBefore(state.log().segments(), state.offsets().commitIndex(), request.offset())
                    .ifPresent(index -> propose(index, request.nowMillis()));
        }
    }

    /** A follower with a full disk accepts no entries, so the leader's decisions cannot reach it. */
    private boolean mustTruncateLocally() {
        return state.isOpen() && producerState.hasAllCommitted() && !disk.space().followersTakeRecords();
    }

    private void truncateExpired(long index, long nowMillis) {
        logDeletion(index);
        if (state.isServing()) {
            propose(index, nowMillis);
        } else {
            raft.tell(new RaftCommand.Trim(index));
        }
    }

    private void logDeletion(long lastSegmentIndex) {
        ReplicaLog log = state.log();
        log.segments().stream()
                .filter(segment -> segment.lastIndex() <= lastSegmentIndex)
                .mapToLong(SegmentSummary::nextOffset)
                .filter(offset -> offset > log.startOffset())
                .max()
                .ifPresent(offset -> actor.getLog()
                        .info("{} is deleting the records before offset {} due to retention", state.id(), offset));
    }

    private void propose(long index, long nowMillis) {
        if (pending.isEmpty()) {
            raft.tell(new RaftCommand.Propose(
                    state.term(), Writes.NO_PROPOSAL, EntryType.TRIM, new TrimDecision(index, nowMillis).encode()));
        }
    }

    // ----------------------------------------------------------------------------------------------- following the log

    void onAppended(Entry entry) {
        pending.appended(entry);
    }

    void onSuffixTruncated(long fromIndex) {
        pending.truncated(fromIndex);
    }

    void onLogReplaced() {
        pending.clear();
    }

    /** Carries out the committed decisions, unless the producer state is still being loaded from those entries. */
    void truncateIfCommitted() {
        if (producerState.isComplete()) {
            pending.committed(state.offsets().commitIndex()).ifPresent(index -> raft.tell(new RaftCommand.Trim(index)));
        }
    }
}
