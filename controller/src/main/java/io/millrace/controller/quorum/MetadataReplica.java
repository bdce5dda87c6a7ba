package io.millrace.controller.quorum;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.ChildFailed;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.PostStop;
import akka.actor.typed.Terminated;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import io.millrace.common.serialization.JacksonSerializable;
import io.millrace.common.serialization.SerialName;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.MetadataResult;
import io.millrace.controller.metadata.OldClusterRules;
import io.millrace.partition.replica.LeadershipTransfer;
import io.millrace.partition.replica.PendingStatusRequests;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.routing.PeerRouter;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.leader.RaftStatus;
import io.millrace.raft.log.LogClosedException;
import io.millrace.raft.log.LogCorruption;
import io.millrace.raft.log.cache.ReplicaLog;
import io.millrace.raft.message.ReadOutcome;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Role;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.runtime.RaftEvent;
import io.millrace.raft.runtime.StorageFailure;
import io.millrace.raft.snapshot.Snapshot;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A broker's replica of the cluster metadata, and the owner of its member in the Raft group {@code __metadata}.
 *
 * <p>It applies committed entries in order, replaying the log at every start, and publishes each state to the
 * {@link MetadataView}. When the log grows too large, the older half of the applied entries is replaced by a snapshot.
 * Any replica accepts proposals. A follower forwards them to the leader, at most one hop, and the leader replies
 * directly to the proposer.
 *
 * <p>The metadata of an older release does not count as caught up until the leader has raised its level; see
 * {@link OldClusterRules}. The rest of the broker therefore never runs below {@link FeatureRange#SUPPORTED}.
 *
 * <p>If the log is corrupted, the member quarantines it once the group agrees, and this actor stops so that it is
 * restarted with an empty log. A failed member, an unreadable log or an entry that cannot be applied is fatal. The view
 * then reports the failure, proposals are rejected, and the Raft member is stopped so that it can neither lead nor
 * vote. Only a broker restart recovers from that.
 */
public final class MetadataReplica extends AbstractBehavior<ReplicaMessage> {
    /** The name of the group. Users cannot create a topic with this name. */
    public static final String TOPIC = "__metadata";

    private static final Duration CHECK_MEMBERS_INTERVAL = Duration.ofMillis(500);
    private static final int FORWARDED_TRACKED_MAX = 512;
    private static final int READ_BYTES_MAX = 1 << 20;

    /** Returns the id of the metadata replica on a broker. */
    public static ReplicaId idOn(int brokerId) {
        return new ReplicaId(TOPIC, 0, 0, brokerId);
    }

    /**
     * Proposes a command. Local only. The reply is a {@link ProposalOutcome}.
     *
     * @param requestId chosen by the proposer and echoed in the outcome
     */
    public record Propose(long requestId, MetadataCommand command, ActorRef<ProposalOutcome> replyTo)
            implements ReplicaMessage {}

    /**
     * A proposal forwarded by a replica that considers this one the leader.
     *
     * @param command the command as encoded by {@link MetadataCodec}
     */
    @SerialName("metadata.forwarded-proposal")
    public record ForwardedProposal(long requestId, String command, ActorRef<ProposalOutcome> replyTo)
            implements ReplicaMessage, JacksonSerializable {}

    /** Reports that messages to or from a broker may have been lost. Local only. */
    public record MessagesLost(int brokerId) implements ReplicaMessage {}

    /** A local request for the index that a linearizable read must wait for. The response may be lost. */
    public record ReadIndex(ActorRef<ReadOutcome> replyTo) implements ReplicaMessage {}

    private enum CheckMembers implements ReplicaMessage {
        INSTANCE
    }

    private record FromRaft(RaftEvent event) implements ReplicaMessage {}

    private record RaftStatusReceived(RaftStatus raft) implements ReplicaMessage {}

    private record EntriesRead(int logGeneration, List<Entry> entries) implements ReplicaMessage {}

    private record ReadFailed(int logGeneration, Throwable cause) implements ReplicaMessage {}

    private final int self;
    private final Supplier<Set<Integer>> liveBrokers;
    private final MetadataView view;
    private final PeerRouter peers;
    private final ActorRef<RaftCommand> raft;
    private final PendingProposals proposals;
    private final LeadershipTransfer leadershipTransfer;
    private final PendingStatusRequests statusRequests;
    private final int proposalsMax;
    /** The most recent proposals forwarded to the current leader, which replies to them directly. */
    private final ArrayDeque<Propose> forwardedProposals = new ArrayDeque<>();

    private final long logBytesMax;
    private final MetadataStateMachine state;

    /** The reads in progress. Raft limits their number and their duration. */
    private final Map<Long, ActorRef<ReadOutcome>> reads = new HashMap<>();

    private long lastReadId;

    // The first index and the size of the log when its truncation was last requested.
    private long truncatedFirstIndex;
    private long truncatedSizeBytes;

    /** Whether to stop, and so be restarted, when the Raft member terminates. */
    private boolean restartsOnTermination;

    private @Nullable ReplicaLog log;
    /** Incremented when a snapshot replaces the log, so that reads of the earlier log are ignored. */
    private int logGeneration;

    private final CommitTracker commitTracker = new CommitTracker();

    private boolean reading;
    private boolean caughtUp;
    /** Whether this replica has logged that it waits for a higher feature level. */
    private boolean hasLoggedOldLevel;
    /** A description of known log corruption. */
    private @Nullable String corruption;

    private long term;
    private OptionalInt leader = OptionalInt.empty();
    /** The term in which this replica is the leader, or 0 if it is not the leader. */
    private long leaderTerm;

    /** The membership that this leader last sent to its Raft member, or null if it has sent none. */
    private RaftCommand.@Nullable SetMembers members;

    /**
     * Creates the replica's behavior. Spawn it once per broker.
     *
     * @param self the id of this broker
     * @param initialVoters the voters that the cluster was bootstrapped with
     * @param liveBrokers the reachable brokers, registered or not
     * @param view the view to publish to; no other replica may write to it
     * @param raft creates the local Raft member, given the ActorRef of its owner
     * @param proposalsMax the limit on uncommitted proposals
     * @param logBytesMax the log size above which the prefix is truncated, a few segments at a time
     */
    public static Behavior<ReplicaMessage> create(
            int self,
            Set<Integer> initialVoters,
            Supplier<Set<Integer>> liveBrokers,
            MetadataView view,
            PeerRouter peers,
            Function<ActorRef<RaftEvent>, Behavior<RaftCommand>> raft,
            int proposalsMax,
            long logBytesMax) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
            timers.startTimerWithFixedDelay(CheckMembers.INSTANCE, CHECK_MEMBERS_INTERVAL);
            return new MetadataReplica(
                    context, self, initialVoters, liveBrokers, view, peers, raft, proposalsMax, logBytesMax);
        }));
    }

    private MetadataReplica(
            ActorContext<ReplicaMessage> context,
            int self,
            Set<Integer> initialVoters,
            Supplier<Set<Integer>> liveBrokers,
            MetadataView view,
            PeerRouter peers,
            Function<ActorRef<RaftEvent>, Behavior<RaftCommand>> raft,
            int proposalsMax,
            long logBytesMax) {
        super(context);
        this.self = self;
        this.state = new MetadataStateMachine(initialVoters);
        this.liveBrokers = liveBrokers;
        this.view = view;
        this.peers = peers;
        this.proposals = new PendingProposals(proposalsMax);
        this.proposalsMax = proposalsMax;
        this.logBytesMax = logBytesMax;
        ActorRef<RaftEvent> owner = context.messageAdapter(RaftEvent.class, FromRaft::new);
        this.raft = context.spawn(raft.apply(owner), "raft", DispatcherSelector.sameAsParent());
        context.watch(this.raft);
        this.leadershipTransfer = new LeadershipTransfer(context, 0, this.raft, peers::isRunning);
        this.statusRequests =
                new PendingStatusRequests(this.raft, context.messageAdapter(RaftStatus.class, RaftStatusReceived::new));
    }

    @Override
    public Receive<ReplicaMessage> createReceive() {
        return newReceiveBuilder()
                .onMessage(ReplicaMessage.PeerMessage.class, this::onPeerMessage)
                .onMessage(Propose.class, this::onPropose)
                .onMessage(ForwardedProposal.class, this::onForwardedProposal)
                .onMessage(MessagesLost.class, this::onMessagesLost)
                .onMessage(ReadIndex.class, this::onReadIndex)
                .onMessageEquals(CheckMembers.INSTANCE, this::onCheckMembers)
                .onMessage(PartitionCommand.TransferLeadership.class, this::onTransferLeadership)
                .onMessage(LeadershipTransfer.Internal.class, this::onTransferEvent)
                .onMessage(PartitionCommand.GetStatus.class, this::onGetStatus)
                .onMessage(RaftStatusReceived.class, this::onStatus)
                .onMessage(FromRaft.class, fromRaft -> onRaftEvent(fromRaft.event))
                .onMessage(EntriesRead.class, this::onEntriesRead)
                .onMessage(ReadFailed.class, this::onReadFailed)
                .onMessage(ReplicaMessage.Open.class, open -> this)
                .onSignal(ChildFailed.class, this::onRaftFailed)
                .onSignal(Terminated.class, ended -> onRaftTerminated("has stopped"))
                .onSignal(PostStop.class, stopped -> onPostStop())
                .build();
    }

    private Behavior<ReplicaMessage> onPeerMessage(ReplicaMessage.PeerMessage message) {
        raft.tell(new RaftCommand.Deliver(message.message()));
        return this;
    }

    // Proposals

    private Behavior<ReplicaMessage> onPropose(Propose request) {
        if (leaderTerm == 0 && leader.isPresent()) {
            ForwardedProposal forwarded =
                    new ForwardedProposal(request.requestId, MetadataCodec.toJson(request.command), request.replyTo);
            if (peers.send(idOn(leader.getAsInt()), forwarded)) {
                forwardedProposals.add(request);
                if (forwardedProposals.size() > FORWARDED_TRACKED_MAX) {
                    forwardedProposals.remove();
                }
                return this;
            }
        }
        propose(request.requestId, request.command, request.replyTo);
        return this;
    }

    private Behavior<ReplicaMessage> onForwardedProposal(ForwardedProposal request) {
        MetadataCommand command;
        try {
            command = MetadataCodec.fromJson(request.command);
        } catch (MetadataFormatException e) {
            getContext().getLog().error("Rejected a malformed proposal from another broker", e);
            request.replyTo.tell(new ProposalOutcome.ReplicaFailed(request.requestId, String.valueOf(e.getMessage())));
            return this;
        }
        // Never forward twice. Two replicas that each consider the other the leader would loop forever.
        propose(request.requestId, command, request.replyTo);
        return this;
    }

    private void propose(long requestId, MetadataCommand command, ActorRef<ProposalOutcome> replyTo) {
        if (leaderTerm == 0) {
            replyTo.tell(new ProposalOutcome.NoLeader(requestId));
        } else if (proposals.isFull()) {
            replyTo.tell(new ProposalOutcome.Overloaded(requestId, proposalsMax));
        } else {
            long proposalId = proposals.register(leaderTerm, requestId, replyTo);
            raft.tell(new RaftCommand.Propose(leaderTerm, proposalId, MetadataCodec.encode(command)));
        }
    }

    private Behavior<ReplicaMessage> onMessagesLost(MessagesLost lost) {
        if (leader.equals(OptionalInt.of(lost.brokerId))) {
            abandonForwardedProposals();
        }
        return this;
    }

    /** Proposers that already have the leader's reply ignore this one. */
    private void abandonForwardedProposals() {
        forwardedProposals.forEach(open -> open.replyTo.tell(new ProposalOutcome.OutcomeUnknown(open.requestId)));
        forwardedProposals.clear();
    }

    private Behavior<ReplicaMessage> onReadIndex(ReadIndex read) {
        if (log != null) {
            reads.put(++lastReadId, read.replyTo());
            raft.tell(new RaftCommand.ReadIndex(lastReadId));
        }
        return this;
    }

    private Behavior<ReplicaMessage> onCheckMembers() {
        updateMembers();
        ClusterMetadata metadata = state.metadata();
        boolean isWaiting = !caughtUp && commitTracker.isCaughtUp(metadata.appliedIndex());
        return isWaiting && OldClusterRules.isOld(metadata) ? raiseOldLevel(metadata) : this;
    }

    /** The command is idempotent, so the leader repeats it at each check until it has been applied. */
    private Behavior<ReplicaMessage> raiseOldLevel(ClusterMetadata metadata) {
        Optional<String> obstacle = OldClusterRules.obstacleIn(metadata);
        if (obstacle.isPresent()) {
            return fail(obstacle.get(), null);
        }
        int level = FeatureRange.SUPPORTED.min();
        if (!hasLoggedOldLevel) {
            hasLoggedOldLevel = true;
            getContext()
                    .getLog()
                    .info(
                            "Metadata: raising the feature level from {} to {}. This completes only if the brokers of"
                                    + " the older release have stopped; see docs/guides/upgrade.md",
                            metadata.featureLevel(),
                            level);
        }
        propose(
                0,
                new MetadataCommand.RaiseOldLevel(level),
                getContext().getSystem().ignoreRef());
        return this;
    }

    private Behavior<ReplicaMessage> onTransferLeadership(PartitionCommand.TransferLeadership request) {
        leadershipTransfer.start(request, leaderTerm != 0, leader);
        return this;
    }

    private Behavior<ReplicaMessage> onTransferEvent(LeadershipTransfer.Internal event) {
        leadershipTransfer.on(event);
        return this;
    }

    private Behavior<ReplicaMessage> onGetStatus(PartitionCommand.GetStatus request) {
        if (log == null) {
            PendingStatusRequests.respond(request, PartitionStatus.notRunning(idOn(self), "RECOVERING", null, term));
        } else {
            statusRequests.add(request);
        }
        return this;
    }

    private Behavior<ReplicaMessage> onStatus(RaftStatusReceived status) {
        if (log != null) {
            statusRequests.respond(PartitionStatus.withoutRecords(idOn(self), status.raft, log, corruption));
        }
        return this;
    }

    // Raft events

    private Behavior<ReplicaMessage> onRaftEvent(RaftEvent event) {
        commitTracker.onEvent(event);
        switch (event) {
            case RaftEvent.Started started -> {
                log = started.log();

                started.start().ifPresent(snapshot -> state.restore(snapshot.state()));
            }
            case RaftEvent.SnapshotInstalled installed -> onSnapshotInstalled(installed.snapshot());
            case RaftEvent.RoleChanged changed -> onRoleChanged(changed);
            case RaftEvent.Committed _ -> readNext();
            case RaftEvent.ProposalAppended appended ->
                proposals.onAppended(appended.proposalId(), appended.index(), leaderTerm);
            case RaftEvent.ProposalRejected refused -> proposals.onRejected(refused.proposalId());
            case RaftEvent.CorruptionDetected detected -> {
                corruption = detected.problem();
                getContext().getLog().error("The local metadata log is corrupted: {}", corruption);
            }
            case RaftEvent.ReadIndexResult read ->
                Optional.ofNullable(reads.remove(read.readId())).ifPresent(replyTo -> replyTo.tell(read.outcome()));
            case RaftEvent.Quarantined _ -> restartsOnTermination = true;
            case RaftEvent.Failed failed -> {
                if (failed.ioError() && log != null) { // If the log has never opened, a restart would not help.
                    new StorageFailure("the metadata replica " + failed.problem())
                            .publish(getContext().getSystem());
                }
                return fail(failed.problem(), null);
            }
            case RaftEvent.Appended _,
                    RaftEvent.Truncated _,
                    RaftEvent.CaughtUp _,
                    RaftEvent.MembersInSync _,
                    RaftEvent.InSyncSetChanged _,
                    RaftEvent.MembershipCommitted _ -> {
                // These concern uncommitted entries or members, which this replica does not use.
            }
        }
        return this;
    }

    private void onRoleChanged(RaftEvent.RoleChanged changed) {
        long newLeaderTerm = changed.role() == Role.LEADER ? changed.term() : 0;
        if (leaderTerm != newLeaderTerm) {
            proposals.onLeadershipLost();
            members = null;
            leaderTerm = newLeaderTerm;
        }
        if (term != changed.term() || !leader.equals(changed.leader())) {
            abandonForwardedProposals();
            term = changed.term();
            leader = changed.leader();
            getContext()
                    .getLog()
                    .atInfo()
                    .addKeyValue("partition", TOPIC + "-0")
                    .addKeyValue("term", term)
                    .log(
                            "Metadata: term {}, {}",
                            term,
                            leader.isPresent() ? "led by broker " + leader.getAsInt() : "no leader yet");
        }
        onProgress();
    }

    // Applying entries

    /** Restores a snapshot. The leader has not yet reported what is committed beyond it. */
    private void onSnapshotInstalled(Snapshot snapshot) {
        state.restore(snapshot.state());
        reading = false;
        logGeneration++;
        onProgress();
    }

    private void readNext() {
        long applied = state.metadata().appliedIndex();
        if (reading || log == null || applied >= commitTracker.commitIndex()) {
            return;
        }
        reading = true;
        int generation = logGeneration;
        getContext()
                .pipeToSelf(
                        log.read(applied + 1, commitTracker.commitIndex(), READ_BYTES_MAX),
                        (entries, failure) -> failure == null
                                ? new EntriesRead(generation, entries)
                                : new ReadFailed(generation, failure));
    }

    private Behavior<ReplicaMessage> onEntriesRead(EntriesRead read) {
        if (read.logGeneration != logGeneration) {
            return this;
        }
        reading = false;
        if (read.entries.isEmpty()) {
            return fail("entry " + (state.metadata().appliedIndex() + 1) + " is committed but not in the log", null);
        }
        for (Entry entry : read.entries) {
            try {
                apply(entry);
            } catch (RuntimeException e) {
                // Skipping the entry would make this replica diverge from those that can apply it.
                return fail("entry " + entry.index() + " cannot be applied: " + e.getMessage(), e);
            }
        }
        onProgress();
        readNext();
        maybeTruncatePrefix();
        return this;
    }

    private void apply(Entry entry) {
        state.applyEntry(entry).ifPresent(result -> {
            if (result instanceof MetadataResult.TopicDeleted deleted) {
                view.recordDeletion(deleted.topicId(), deleted.name());
            }
            proposals.onApplied(entry, result);
        });
    }

    /**
     * Truncates the log prefix if the log is too large. Half is kept, so that a briefly absent broker can catch up from
     * the log. The limit grows with the snapshot, so that the cost of snapshots stays proportional to the entries.
     */
    private void maybeTruncatePrefix() {
        if (log == null || !caughtUp) {
            return;
        }
        long first = log.firstIndex();
        long sizeBytes = log.sizeBytes();
        // A snapshot that is still being built, or was too large, must not be requested again for every entry.
        boolean isRequested = first == truncatedFirstIndex && sizeBytes < truncatedSizeBytes + truncatedSizeBytes / 4;
        if (sizeBytes > Math.max(logBytesMax, log.snapshotBytes() / 2) && !isRequested) {
            truncatedFirstIndex = first;
            truncatedSizeBytes = sizeBytes;
            raft.tell(new RaftCommand.TruncatePrefix(first + (state.metadata().appliedIndex() - first) / 2));
        }
    }

    private Behavior<ReplicaMessage> onReadFailed(ReadFailed failed) {
        if (failed.logGeneration != logGeneration) {
            return this;
        }
        Optional<String> corruption = LogCorruption.find(failed.cause);
        corruption.ifPresent(problem -> raft.tell(new RaftCommand.ReportCorruption(problem)));
        if (corruption.isPresent() || LogClosedException.isCauseOf(failed.cause)) {
            reading = true; // blocks further reads until the log is replaced
            return this;
        }
        return fail("its log cannot be read: " + failed.cause.getMessage(), failed.cause);
    }

    /** Publishes the state and updates the membership. Called after every change that either depends on. */
    private void onProgress() {
        long applied = state.metadata().appliedIndex();
        boolean isCurrent = commitTracker.isCaughtUp(applied);
        if (isCurrent && !caughtUp && !OldClusterRules.isOld(state.metadata())) {
            caughtUp = true;
            getContext().getLog().info("Metadata: caught up at entry {}", applied);
        }
        // until this instance has caught up, keep the state that the previous one published
        if (caughtUp || !view.caughtUp()) {
            view.publish(new MetadataView.State(state.metadata(), caughtUp, Optional.empty()));
        }
        updateMembers();
    }

    /** A leader acts only on current metadata; with old metadata it would undo later membership changes. */
    private void updateMembers() {
        if (leaderTerm == 0 || !commitTracker.isCaughtUp(state.metadata().appliedIndex())) {
            return;
        }
        RaftCommand.SetMembers desired = new RaftCommand.SetMembers(
                nodes(state.metadata().quorum().target()), nodes(learners(state.metadata(), liveBrokers.get())));
        if (!desired.equals(members)) {
            members = desired;
            raft.tell(desired);
        }
    }

    /**
     * Every broker that is not a target voter is a learner. That includes a live broker that has not registered yet:
     * the controller may run there, and it needs the metadata before it can register any broker.
     */
    public static Set<Integer> learners(ClusterMetadata metadata, Set<Integer> liveBrokers) {
        Set<Integer> learners = new TreeSet<>(metadata.brokers().keySet());
        learners.addAll(liveBrokers);
        learners.removeAll(metadata.quorum().target());
        return learners;
    }

    private static Set<NodeId> nodes(Set<Integer> brokers) {
        return brokers.stream().map(NodeId::new).collect(Collectors.toUnmodifiableSet());
    }

    // Termination

    private Behavior<ReplicaMessage> onRaftFailed(ChildFailed failed) {
        StorageFailure.publishIfJournalFailed(failed.getCause(), getContext().getSystem());
        return onRaftTerminated("has stopped with " + failed.getCause());
    }

    private Behavior<ReplicaMessage> onRaftTerminated(String outcome) {
        return restartsOnTermination ? Behaviors.stopped() : fail("its Raft member " + outcome, null);
    }

    private Behavior<ReplicaMessage> onPostStop() {
        proposals.abandonAll();
        return this;
    }

    private Behavior<ReplicaMessage> fail(String problem, @Nullable Throwable cause) {
        getContext().getLog().error("This broker's metadata replica has failed: " + problem, cause);
        proposals.abandonAll();
        boolean previousInstanceWasAhead = view.caughtUp() && !caughtUp;
        view.publish(new MetadataView.State(
                previousInstanceWasAhead ? view.current() : state.metadata(), view.caughtUp(), Optional.of(problem)));
        getContext().stop(raft);
        PartitionStatus failed = PartitionStatus.notRunning(idOn(self), "FAILED", problem, term);
        statusRequests.respond(failed);
        return newReceiveBuilder()
                .onMessage(PartitionCommand.GetStatus.class, request -> {
                    PendingStatusRequests.respond(request, failed);
                    return Behaviors.same();
                })
                .onMessage(Propose.class, request -> reject(request.requestId, problem, request.replyTo))
                .onMessage(ForwardedProposal.class, request -> reject(request.requestId, problem, request.replyTo))
                .onAnyMessage(ignored -> Behaviors.same())
                .onSignal(Terminated.class, ended -> Behaviors.same())
                .build();
    }

    private static Behavior<ReplicaMessage> reject(long requestId, String problem, ActorRef<ProposalOutcome> replyTo) {
        replyTo.tell(new ProposalOutcome.ReplicaFailed(requestId, problem));
        return Behaviors.same();
    }
}
