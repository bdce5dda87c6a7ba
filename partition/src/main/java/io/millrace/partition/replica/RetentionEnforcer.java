package io.millrace.partition.replica;

import akka.actor.typed.ActorRef;
import akka.actor.typed.eventstream.EventStream;
import akka.actor.typed.javadsl.ActorContext;
import io.millrace.partition.raft.log.Retention;
import io.millrace.partition.raft.log.cache.ReplicaLog;
import io.millrace.partition.raft.log.segment.SegmentSummary;
import io.millrace.partition.raft.log.storage.Disk;
import io.millrace.partition.raft.model.Entry;
import io.millrace.partition.raft.model.EntryType;
import io.millrace.partition.raft.routing.ReplicaMessage;
import io.millrace.partition.raft.runtime.RaftCommand;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.replica.produce.WriteHandler;
import io.millrace.partition.replica.recovery.ProducerStateManager;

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
    private final ProducerStateManager producerState;
    private final Disk disk;
    private final PendingPrefixTruncations pending = new PendingPrefixTruncations();

    RetentionEnforcer(
            ActorContext<ReplicaMessage> actor,
            ReplicaState state,
            ActorRef<RaftCommand> raft,
            ProducerStateManager producerState,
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
                    .lastDeletableIndex(state.log().segments(), state.offsets().commitIndex(), check.nowMillis())
                    .ifPresent(index -> truncateExpired(index, check.nowMillis()));
        }
    }

    void truncateBefore(PartitionCommand.DeleteRecordsBefore request) {
        if (state.isServing() && state.term() == request.term()) {
            Retention.lastDeletableIndexBefore(
                            state.log().segments(), state.offsets().commitIndex(), request.offset())
                    .ifPresent(index -> propose(index, request.nowMillis()));
        }
    }

    /** A follower with a full disk accepts no entries, so the leader's decisions cannot reach it. */
    private boolean mustTruncateLocally() {
        return state.isOpen()
                && producerState.hasAllCommitted()
                && !disk.space().followersAcceptRecords();
    }

    private void truncateExpired(long index, long nowMillis) {
        logDeletion(index);
        if (state.isServing()) {
            propose(index, nowMillis);
        } else {
            raft.tell(new RaftCommand.TruncatePrefix(index));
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
                    state.term(),
                    WriteHandler.NO_PROPOSAL,
                    EntryType.TRUNCATE_PREFIX,
                    new PrefixTruncation(index, nowMillis).encode()));
        }
    }

    // ----------------------------------------------------------------------------------------------- following the log

    void onAppended(Entry entry) {
        pending.onAppended(entry);
    }

    void onSuffixTruncated(long fromIndex) {
        pending.onTruncated(fromIndex);
    }

    void onLogReplaced() {
        pending.clear();
    }

    /** Carries out the committed decisions, unless the producer state is still being loaded from those entries. */
    void truncateIfCommitted() {
        if (producerState.isLoaded()) {
            pending.onCommitted(state.offsets().commitIndex())
                    .ifPresent(index -> raft.tell(new RaftCommand.TruncatePrefix(index)));
        }
    }
}
