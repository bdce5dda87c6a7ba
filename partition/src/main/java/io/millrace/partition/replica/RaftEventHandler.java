package io.millrace.partition.replica;

import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.ActorContext;
import io.millrace.partition.hosting.ReplicaSupervisor;
import io.millrace.partition.replica.fetch.ReadHandler;
import io.millrace.partition.replica.produce.WriteHandler;
import io.millrace.partition.replica.replay.ProducerStateManager;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.log.LogOffsets;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.runtime.RaftEvent;
import io.millrace.raft.snapshot.Snapshot;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * The part of a replica that applies the Raft member's events, in order, to the offsets, the producer state and the
 * pending requests. It also decides when a leader starts and stops serving.
 *
 * <p>A leader serves only once the first entry of its term is committed. Until then it cannot know which of its
 * predecessor's records are committed (§6.4 of the Raft dissertation).
 */
final class RaftEventHandler {
    private static final long POSTPONEMENT_MILLIS = 3_000;

    /** The result of reading from the log which offset follows the entry at {@code index}. */
    record OffsetLookedUp(
            int logGeneration,
            long index,
            long nextOffset,
            @Nullable Throwable failure) implements ReplicaMessage {}

    /** The parts of the replica that follow the log and the role. */
    record Listeners(
            ProducerStateManager producerState,
            ProducerEvictor evictor,
            WriteHandler writes,
            ReadHandler reads,
            RetentionEnforcer retention,
            ReplicaTiering tiering,
            ReassignmentTracker reassignment,
            LeadershipReporter leadership) {}

    private final ActorContext<ReplicaMessage> actor;
    private final ReplicaState state;
    private final ActorRef<RaftCommand> raft;
    private final RaftEventQueue queue;
    private final OffsetReader offsetReader = OffsetReader.recordBatches();

    private final ProducerStateManager producerState;
    private final ProducerEvictor evictor;
    private final WriteHandler writes;
    private final ReadHandler reads;
    private final RetentionEnforcer retention;
    private final ReplicaTiering tiering;
    private final ReassignmentTracker reassignment;
    private final LeadershipReporter leadership;

    RaftEventHandler(
            ActorContext<ReplicaMessage> actor,
            ReplicaState state,
            ActorRef<RaftCommand> raft,
            RaftEventQueue queue,
            Listeners listeners) {
        this.actor = actor;
        this.state = state;
        this.raft = raft;
        this.queue = queue;
        this.producerState = listeners.producerState();
        this.evictor = listeners.evictor();
        this.writes = listeners.writes();
        this.reads = listeners.reads();
        this.retention = listeners.retention();
        this.tiering = listeners.tiering();
        this.reassignment = listeners.reassignment();
        this.leadership = listeners.leadership();
    }

    /** Applies one event from the queue. If it needs an offset lookup, this pauses the queue. */
    void apply(RaftEvent.Ordered event) {
        switch (event) {
            case RaftEvent.Committed committed -> onCommitted(committed);
            case RaftEvent.Appended appended -> onAppended(appended.entries());
            case RaftEvent.ProposalAppended accepted -> writes.onAppended(accepted);
            case RaftEvent.ProposalRejected refused -> onProposalRejected(refused);
            case RaftEvent.RoleChanged change -> onRoleChanged(change);
            case RaftEvent.Truncated truncated -> onTruncated(truncated.fromIndex());
            case RaftEvent.Started started -> onStarted(started);
            case RaftEvent.SnapshotInstalled installed -> onSnapshotInstalled(installed.snapshot());
            case RaftEvent.ReadIndexResult read -> reads.onReadIndex(read.readId(), read.outcome());
            case RaftEvent.MembershipCommitted committed -> {
                reassignment.onMembershipCommitted(committed.membership());
                evictor.onMembershipCommitted(committed.membership());
            }
            case RaftEvent.CaughtUp _ -> writes.propose();
            case RaftEvent.MembersInSync members -> {
                writes.onMembersInSync(members.voters(), members.awaited());
                leadership.load().setLaggingMembers(members.lagging());
            }
            case RaftEvent.InSyncSetChanged changed -> leadership.reportInSync(changed.brokers());
        }
    }

    /** Continues the work that waits for the producer state to be loaded. */
    void onProducerStateAdvanced() {
        evictor.onCommitted();
        state.publishOffsets();
        retention.onCommitted();
        tiering.onCommitted();
        serveIfReady();
        reads.onCommitted(); // the last stable offset may have advanced
    }

    // ------------------------------------------------------------------------------------------------------------- log

    private void onStarted(RaftEvent.Started started) {
        state.setLog(started.log());
        leadership.load().setLog(started.log());
        state.setOffsets(new LogOffsets(
                started.lastIndex(), started.nextOffset(), started.log().startOffset()));
        started.start().ifPresent(state::startFrom);
        state.skipRecordsThatAreNotStored();
        retention.onStarted();
        producerState.onStarted(started);
        ReplicaSupervisor.FirstCampaign campaign = leadership.firstCampaign();
        if (campaign == ReplicaSupervisor.FirstCampaign.POSTPONED) {
            raft.tell(new RaftCommand.PostponeCampaign(POSTPONEMENT_MILLIS));
        } else if (campaign == ReplicaSupervisor.FirstCampaign.AT_ONCE) {
            // The preferred leader does not wait for an election timeout. If there is a leader, it loses the pre-vote.
            raft.tell(RaftCommand.Campaign.INSTANCE);
        }
    }

    private void onAppended(List<Entry> entries) {
        LogOffsets offsets = state.offsets();
        for (Entry entry : entries) {
            state.quorumFlush().onAppended(entry, offsets.commitIndex());
            long before = offsets.logEndOffset();
            offsets.onAppended(
                    entry.index(),
                    entry.type() == EntryType.DATA ? offsetReader.nextOffset(entry.payload(), before) : before);
        }
        producerState.onAppended(entries);
        state.load().appended();
        if (!entries.isEmpty() && entries.get(entries.size() - 1).term() != state.term()) {
            // Another leader wrote these entries, and the role change is about to arrive. Until then, this replica must
            // not base a response on entries that are not committed.
            state.stopServing();
        }
    }

    private void onTruncated(long fromIndex) {
        producerState.onTruncated(fromIndex);
        state.quorumFlush().onTruncated(fromIndex);
        if (!state.offsets().onTruncated(fromIndex)) {
            lookUpOffsetAfter(fromIndex - 1);
        }
    }

    private void onSnapshotInstalled(Snapshot snapshot) {
        long index = snapshot.position().index();
        state.setOffsets(new LogOffsets(index, snapshot.nextOffset(), snapshot.nextOffset()));
        state.offsets().onCommitted(index);
        producerState.onSnapshotInstalled(snapshot);
        evictor.onCommitted();
        state.startFrom(snapshot);
        state.skipRecordsThatAreNotStored();
        state.quorumFlush().onTruncated(0);
        retention.onCommitted();
        reads.onCommitted();
    }

    private void onCommitted(RaftEvent.Committed committed) {
        OptionalLong highWatermark = state.offsets().onCommitted(committed.index());
        if (highWatermark.isEmpty()) {
            queue.putBack(committed);
            lookUpOffsetAfter(committed.index());
            return;
        }
        producerState.onCommitted(committed.index());
        state.publishOffsets();
        writes.onCommitted(committed.index());
        evictor.onCommitted();
        retention.onCommitted();
        tiering.onCommitted();
        serveIfReady();
        writes.completeSeals();
        writes.propose();
        reads.onCommitted();
        leadership.reportOffsets();
        reassignment.reportIfComplete();
    }

    private void lookUpOffsetAfter(long index) {
        queue.pause();
        int generation = queue.logGeneration();
        actor.pipeToSelf(
                state.log().nextOffsetAt(index),
                (offset, failure) -> new OffsetLookedUp(generation, index, offset == null ? 0 : offset, failure));
    }

    // ------------------------------------------------------------------------------------------------------------ role

    private void onRoleChanged(RaftEvent.RoleChanged change) {
        state.changeRole(change);
        reassignment.onRoleChanged();
        leadership.withdrawLoad();
        producerState.abandonProposed();
        writes.onRoleChanged();
        evictor.onRoleChanged();
        reads.rejectAll();
        retention.abandonProposed();
        tiering.abandon();
        leadership.reportLeader();
    }

    private void onProposalRejected(RaftEvent.ProposalRejected refused) {
        if (refused.term() == state.term()) {
            // The member has lost its leadership, and the role change is about to arrive. Until then, a retry must not
            // be acknowledged as a duplicate of the refused records.
            state.stopServing();
        }
        writes.onRejected(refused);
    }

    private void serveIfReady() {
        if (!state.isServing() && state.isEstablishedLeader() && producerState.isLoaded() && !state.isRestoring()) {
            state.startServing();
            writes.onLeaderReady(state.offsets().logEndOffset());
            leadership.publishLoad();
            leadership.reportLeader();
        }
    }
}
