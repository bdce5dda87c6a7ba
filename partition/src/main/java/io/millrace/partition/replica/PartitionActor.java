package io.millrace.partition.replica;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.ChildFailed;
import akka.actor.typed.PostStop;
import akka.actor.typed.Terminated;
import akka.actor.typed.eventstream.EventStream;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.japi.function.Function;
import io.millrace.partition.hosting.PassivationCheck;
import io.millrace.partition.hosting.PassivationRequest;
import io.millrace.partition.hosting.ReplicaContext;
import io.millrace.partition.hosting.ReplicaFailure;
import io.millrace.partition.hosting.ReplicaSupervisor;
import io.millrace.partition.memory.ProducerMemory;
import io.millrace.partition.metrics.LoadMeter;
import io.millrace.partition.producer.ManifestPointer;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionCommand.CancelFetch;
import io.millrace.partition.replica.api.PartitionCommand.Fetch;
import io.millrace.partition.replica.api.PartitionCommand.GetOffsets;
import io.millrace.partition.replica.api.PartitionCommand.GetStatus;
import io.millrace.partition.replica.api.PartitionCommand.Produce;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.replica.compaction.CompactionCheck;
import io.millrace.partition.replica.compaction.FrequentCheck;
import io.millrace.partition.replica.compaction.ReplicaCompaction;
import io.millrace.partition.replica.fetch.FollowerReaders;
import io.millrace.partition.replica.fetch.ReadHandler;
import io.millrace.partition.replica.produce.ReserveWrites;
import io.millrace.partition.replica.produce.WriteAdmission;
import io.millrace.partition.replica.produce.WriteHandler;
import io.millrace.partition.replica.remote.TieringCheck;
import io.millrace.partition.replica.replay.PartitionStateMachine;
import io.millrace.partition.replica.replay.ProducerSnapshotStore;
import io.millrace.partition.replica.replay.ProducerStateManager;
import io.millrace.partition.replica.replay.RecoveryRecords;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.raft.leader.RaftStatus;
import io.millrace.raft.log.LogClosedException;
import io.millrace.raft.log.LogCorruption;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.OutOfSpace;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.runtime.RaftActor;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.runtime.RaftEvent;
import io.millrace.raft.runtime.RaftGroup;
import io.millrace.raft.runtime.StorageFailure;
import io.millrace.raft.snapshot.StateMachine;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * One replica of a partition: the actor that serves produce and fetch requests on top of a Raft log. Its child, a
 * {@link RaftActor}, replicates the log.
 *
 * <p>This class routes messages to the parts of the replica, and reports failures to its {@link ReplicaSupervisor},
 * which decides when it stops. All parts run on this actor's thread. Start reading at {@code RaftEventHandler}.
 */
public final class PartitionActor extends AbstractBehavior<ReplicaMessage> {

    private static final int PRODUCER_SNAPSHOTS_PER_SEGMENT = 4;

    private record RaftEventReceived(RaftEvent event) implements ReplicaMessage {}

    private record RaftStatusReceived(RaftStatus status) implements ReplicaMessage {}

    private record RaftPassivated(Optional<ReplicaSummary> summary) implements ReplicaMessage {}

    private final Supplier<ReplicaSpec> latestSpec;

    private final Disk disk;
    private final ReplicaSupervisor supervisor;

    private final long defaultSegmentBytes;
    private final ActorRef<RaftCommand> raft;

    private final RaftEventQueue eventQueue = new RaftEventQueue();
    private final ReplicaState state;
    private final ProducerStateManager producerState;
    private final ProducerEvictor evictor;
    private final WriteHandler writes;
    private final ReadHandler reads;
    private final RetentionEnforcer retention;
    private final ReplicaCompaction compaction;
    private final ReplicaTiering tiering;
    private final ReassignmentTracker reassignment;
    private final LeadershipReporter leadership;
    private final LeadershipTransfer leadershipTransfer;
    private final StatusReporter status;
    private final RaftEventHandler eventHandler;
    private final IdleDetector idleness;

    /** Whether the supervisor has asked this actor to stop. */
    private boolean stopping;

    private boolean raftStopped;

    /** Whether the Raft member has been asked to passivate, and has not refused. */
    private boolean passivating;
    /** Present once the Raft member has agreed to passivate. */
    private @Nullable ReplicaSummary summary;

    /**
     * Creates one run of a replica.
     *
     * @param spec supplies the current specification; called at the start and on {@link PartitionControl.Reconfigure}
     * @param settings supplies the current settings; called at the start, and at each use of a dynamic setting
     * @param clusterRole supplies the role in this broker's metadata; called for each write
     * @param supervisor is notified of leader changes and of the replica's lifecycle
     */
    public static Behavior<ReplicaMessage> create(
            Supplier<ReplicaSpec> spec,
            Supplier<PartitionSettings> settings,
            Supplier<ClusterRole> clusterRole,
            ReplicaContext context,
            ReplicaSupervisor supervisor) {
        return Behaviors.setup(actor -> Behaviors.withTimers(
                timers -> new PartitionActor(actor, timers, spec, settings, clusterRole, context, supervisor)));
    }

    private PartitionActor(
            ActorContext<ReplicaMessage> actor,
            TimerScheduler<ReplicaMessage> timers,
            Supplier<ReplicaSpec> latestSpec,
            Supplier<PartitionSettings> latestSettings,
            Supplier<ClusterRole> clusterRole,
            ReplicaContext context,
            ReplicaSupervisor supervisor) {
        super(actor);
        ReplicaSpec spec = latestSpec.get();
        PartitionSettings settings = latestSettings.get();

        this.latestSpec = latestSpec;

        this.disk = context.disk();
        this.supervisor = supervisor;

        this.defaultSegmentBytes = context.log().segmentBytes();
        AtomicLong logStartOffset = new AtomicLong();
        AtomicReference<@Nullable ManifestPointer> manifest = new AtomicReference<>();
        this.raft = spawnRaftMember(
                actor,
                spec,
                context,
                supervisor,
                () -> new PartitionStateMachine(spec.dedup(), logStartOffset.get()).withManifest(manifest.get()));

        long snapshotIntervalBytes = Math.max(1, context.log().segmentBytes() / PRODUCER_SNAPSHOTS_PER_SEGMENT);
        ActorRef<ReplicaMessage> self = actor.getSelf();
        ProducerMemory.Account memory = context.producerMemory()
                .open(spec.id(), (bytes, millis) -> self.tell(new ProducerEvictor.Share(bytes, millis)));
        this.producerState = new ProducerStateManager(
                actor, spec.id(), spec.dedup(), disk, snapshotIntervalBytes, memory, new ProducerStateListener());
        this.state = new ReplicaState(
                spec,
                raft,
                eventQueue::isPaused,
                producerState::transactions,
                logStartOffset,
                manifest,
                new LoadMeter(supervisor::onUsed));
        WriteAdmission admission = new WriteAdmission(
                spec.dedup(),
                () -> latestSettings.get().producerExpiryMillis(),
                context.hasLevel7(),
                producerState::loadedState,
                context.wallClockMillis(),
                memory,
                TopicName.isInternal(spec.id().topic()));

        this.evictor = new ProducerEvictor(memory, state, raft, producerState, admission, context);
        this.leadership = new LeadershipReporter(state, actor.getSelf().narrow(), supervisor, context.ledPartitions());
        this.writes = new WriteHandler(
                state,
                settings,
                timers,
                raft,
                admission,
                disk,
                context.metrics(),
                leadership.load(),
                clusterRole,
                context.producerMemory().resumeGuards());
        var readers = new FollowerReaders(
                context.hasLevel7(),
                context.monotonicMillis(),
                present -> raft.tell(new RaftCommand.ReadersChanged(present)));
        this.reads = new ReadHandler(
                actor, timers, context.monotonicMillis(), spec.id(), settings, state, leadership.load(), readers);
        this.retention = new RetentionEnforcer(actor, state, raft, producerState, disk);
        this.compaction = new ReplicaCompaction(actor, state, raft, disk);
        this.tiering = new ReplicaTiering(actor, state, raft, context);
        this.reassignment = new ReassignmentTracker(state);
        this.leadershipTransfer =
                new LeadershipTransfer(actor, spec.id().partition(), raft, context.peers()::isRunning);
        this.status = new StatusReporter(
                state,
                writes,
                tiering,
                new PendingStatusRequests(raft, actor.messageAdapter(RaftStatus.class, RaftStatusReceived::new)));
        this.eventHandler = new RaftEventHandler(
                actor,
                state,
                raft,
                eventQueue,
                new RaftEventHandler.Listeners(
                        producerState, evictor, writes, reads, retention, tiering, reassignment, leadership));
        this.idleness = new IdleDetector(state, retention, compaction);
        retention.subscribe();
        subscribeToFrequentChecks(spec);
    }

    private void subscribeToFrequentChecks(ReplicaSpec spec) {
        tiering.onConfigured();
        if (spec.compaction().isPresent() || spec.segments().ageMillis() < FrequentCheck.SEGMENT_AGE_MAX.toMillis()) {
            getContext()
                    .getSystem()
                    .eventStream()
                    .tell(new EventStream.Subscribe<>(
                            FrequentCheck.class, getContext().getSelf().narrow()));
        }
    }

    private void onFrequentCheck(FrequentCheck frequent) {
        if (compaction.isCleaning()) {
            supervisor.onUsed(); // After a stop, the round would start from its beginning.
        }
        retention.applyRetention(
                new PartitionControl.ApplyRetention(frequent.check().nowMillis()));
        compaction.onCheck(frequent.check());
    }

    private static ActorRef<RaftCommand> spawnRaftMember(
            ActorContext<ReplicaMessage> actor,
            ReplicaSpec spec,
            ReplicaContext context,
            ReplicaSupervisor supervisor,
            Supplier<StateMachine> snapshotMachines) {
        Membership initial = Membership.ofVoters(
                spec.bootstrapBrokers().stream().map(NodeId::new).collect(Collectors.toCollection(TreeSet::new)));
        RaftGroup group = new RaftGroup(
                spec.id(),
                initial,
                spec.isBootstrapMember(),
                spec.otherReplicas(),
                OffsetReader.recordBatches(),
                snapshotMachines,
                ProducerSnapshotStore::deleteAll,
                batches -> ReserveWrites.usesReserve(spec.id().topic(), batches),
                supervisor::onUsed,
                RecoveryRecords.forMember(spec.recovery(), spec.id().brokerId()));
        long segmentBytes = spec.segments().bytes().orElse(context.log().segmentBytes());
        ActorRef<RaftCommand> member = actor.spawn(
                RaftActor.create(
                        group,
                        context.withLog(context.log().withFlush(spec.flush()).withSegmentBytes(segmentBytes)),
                        actor.messageAdapter(RaftEvent.class, RaftEventReceived::new)),
                "raft");
        actor.watch(member);
        return member;
    }

    @Override
    public Receive<ReplicaMessage> createReceive() {
        return newReceiveBuilder()
                .onMessage(RaftEventReceived.class, handle(received -> onRaftEvent(received.event())))
                .onMessage(ReplicaMessage.PeerMessage.class, handle(this::onPeerMessage))
                .onMessage(Produce.class, handle(this::onProduce))
                .onMessage(PartitionCommand.ProduceInTerm.class, handle(writes::write))
                .onMessage(PartitionCommand.DescribeProducers.class, handle(writes::describeProducers))
                .onMessage(PartitionCommand.SealPartition.class, handle(writes::seal))
                .onMessage(PartitionCommand.Coordinate.class, handle(this::onCoordinate))
                .onMessage(PartitionCommand.DeleteRecordsBefore.class, handle(retention::truncateBefore))
                .onMessage(PartitionCommand.DeleteRecords.class, withLatestSpec(retention::deleteRecords))
                .onMessage(Fetch.class, handle(this::onFetch))
                .onMessage(CancelFetch.class, handle(reads::cancel))
                .onMessage(GetOffsets.class, handle(reads::read))
                .onMessage(ReadHandler.Internal.class, this::onReadEvent)
                .onMessage(PartitionCommand.TransferLeadership.class, handle(this::onTransferLeadership))
                .onMessage(LeadershipTransfer.Internal.class, handle(leadershipTransfer::on))
                .onMessage(GetStatus.class, handle(status::onRequest))
                .onMessage(RaftStatusReceived.class, handle(received -> status.onRaftStatus(received.status())))
                .onMessage(RaftEventHandler.OffsetLookedUp.class, handle(this::onOffsetLookedUp))
                .onMessage(ProducerStateManager.Event.class, handle(this::onProducerStateEvent))
                .onMessage(PartitionCommand.ForgetHashes.class, handle(evictor::forgetHashes))
                .onMessage(ProducerEvictor.Share.class, handle(evictor::onShare))
                .onMessage(WriteHandler.OutOfOrderTimeout.class, handle(timeout -> writes.onOutOfOrderTimeout()))
                .onMessageEquals(WriteHandler.LingerTimeout.INSTANCE, this::onLingerExpired)
                .onMessage(PartitionControl.ApplyRetention.class, withLatestSpec(retention::applyRetention))
                .onMessage(
                        RetentionEnforcer.Completed.class,
                        withLatestSpec(done -> done.handler().run()))
                .onMessage(ReplicaCompaction.EntryRead.class, handle(compaction::onEntryRead))
                .onMessage(CompactionCheck.class, withLatestSpec(compaction::onCheck))
                .onMessage(FrequentCheck.class, withLatestSpec(this::onFrequentCheck))
                .onMessage(TieringCheck.class, withLatestSpec(tiering::onCheck))
                .onMessage(ReplicaTiering.StepEnded.class, withLatestSpec(tiering::onStepEnded))
                .onMessage(ReplicaCompaction.Finished.class, handle(compaction::onFinished))
                .onMessageEquals(PartitionControl.Reconfigure.INSTANCE, this::onReconfigure)
                .onMessage(PartitionControl.Reassign.class, handle(this::onReassign))
                .onMessage(PassivationCheck.class, withLatestSpec(this::onPassivationCheck))
                .onMessage(PassivationRequest.class, withLatestSpec(this::onPassivationRequest))
                .onMessage(RaftPassivated.class, handle(this::onRaftPassivated))
                .onMessage(PartitionControl.SaveState.class, handle(save -> onSaveState()))
                .onMessage(
                        PartitionControl.ReportCorruption.class, handle(found -> state.onCorruption(found.problem())))
                .onMessageEquals(ReplicaMessage.Open.INSTANCE, this::onReconfigure)
                .onMessageEquals(ReplicaMessage.Stop.INSTANCE, this::onStop)
                .onSignal(ChildFailed.class, this::onRaftFailed)
                .onSignal(Terminated.class, terminated -> onRaftStopped("its Raft member has stopped"))
                .onSignal(PostStop.class, signal -> {
                    state.stopServing();
                    leadership.withdrawLoad();
                    evictor.close();
                    writes.close();
                    compaction.cancel();
                    tiering.abandon();
                    return this;
                })
                .build();
    }

    /** Adapts a message handler that never changes the behavior. */
    private <M> Function<M, Behavior<ReplicaMessage>> handle(Consumer<M> handler) {
        return message -> {
            handler.accept(message);
            return this;
        };
    }

    /** Adapts a handler that may remove records. It must not use old settings while a notification is in flight. */
    private <M> Function<M, Behavior<ReplicaMessage>> withLatestSpec(Consumer<M> handler) {
        return message -> {
            Behavior<ReplicaMessage> next = onReconfigure();
            handler.accept(message);
            return next;
        };
    }

    // Requests

    private void onPeerMessage(ReplicaMessage.PeerMessage message) {
        sendIfRunning(new RaftCommand.Deliver(message.message()));
    }

    /** A rejected write is a use too, because its producer will retry it. */
    private void onProduce(Produce produce) {
        supervisor.onUsed();
        writes.write(produce);
    }

    private Behavior<ReplicaMessage> onReadEvent(ReadHandler.Internal event) {
        reads.on(event);
        return stopIfDone();
    }

    /** A fetch that skips empty batches sends itself again, and so can arrive after the decision to passivate. */
    private void onFetch(Fetch fetch) {
        if (passivating) {
            supervisor.onReturned(fetch);
        } else {
            reads.read(fetch);
        }
    }

    private void onReassign(PartitionControl.Reassign request) {
        reassignment.onReassign(request, this::sendIfRunning);
    }

    private void sendIfRunning(RaftCommand command) {
        if (!raftStopped) {
            raft.tell(command);
        }
    }

    /** A coordinator intercepts these requests. One that reaches the replica means that no coordinator runs yet. */
    private void onCoordinate(PartitionCommand.Coordinate request) {
        request.replyTo().tell(new PartitionReply.NotLeader(request.requestId(), state.leader()));
    }

    private void onTransferLeadership(PartitionCommand.TransferLeadership request) {
        leadershipTransfer.start(request, state.isLeader(), state.leader());
    }

    private Behavior<ReplicaMessage> onLingerExpired() {
        writes.propose();
        writes.reportQueuedBytes();
        return this;
    }

    // ----------------------------------------------------------------------------------------------------- Raft events

    private void onRaftEvent(RaftEvent event) {
        switch (event) {
            case RaftEvent.Ordered ordered -> eventQueue.add(ordered);
            case RaftEvent.Health _ when state.isStopped() -> {}
            case RaftEvent.Health health -> onMemberEvent(health);
        }
        applyQueuedEvents();
    }

    /** Handles an event about the health of the Raft member. These bypass the queue, which may be paused for good. */
    private void onMemberEvent(RaftEvent.Health event) {
        switch (event) {
            case RaftEvent.CorruptionDetected detected -> {
                if (status.recordCorruption(detected.problem())) { // Every reader finds the same damage; log it once.
                    getContext().getLog().error("{} continues with a damaged log: {}", state.id(), detected.problem());
                }
            }
            case RaftEvent.Quarantined _ ->
                endRun(
                        ReplicaFailure.Kind.NEEDS_RESTART,
                        "the replica is restarting after setting its damaged log aside");
            case RaftEvent.Failed failed -> {
                if (failed.ioError()) {
                    failUntilDiskWorks(failed.problem());
                } else {
                    fail(ReplicaFailure.Kind.PERMANENT, failed.problem());
                }
            }
        }
    }

    private void applyQueuedEvents() {
        while (!state.isStopped() && eventQueue.hasNext()) {
            runOrFail(() -> eventHandler.apply(eventQueue.next()));
        }
        writes.reportQueuedBytes();
    }

    private void onOffsetLookedUp(RaftEventHandler.OffsetLookedUp result) {
        if (state.isStopped() || result.logGeneration() != eventQueue.logGeneration()) {
            return;
        }
        Throwable failure = result.failure();
        Optional<String> corruption = LogCorruption.find(failure);
        corruption.ifPresent(state::onCorruption);
        if (corruption.isPresent() || LogClosedException.isCauseOf(failure)) {
            eventQueue.discardLogEvents();
        } else if (failure != null) {
            failUntilDiskWorks("cannot read the log: " + failure.getMessage());
        } else {
            state.offsets().resolve(result.index(), result.nextOffset());
            eventQueue.resume();
            applyQueuedEvents();
        }
    }

    // -------------------------------------------------------------------------------------------------- producer state

    private void onProducerStateEvent(ProducerStateManager.Event event) {
        if (!state.isStopped()) {
            runOrFail(() -> producerState.on(event));
        }
    }

    private final class ProducerStateListener implements ProducerStateManager.Listener {
        @Override
        public void onProgress() {
            supervisor.onUsed(); // A long replay would never finish if the replica were stopped as unused.
            eventHandler.onProducerStateAdvanced();
        }

        @Override
        public void onCorruption(String corruption) {
            state.onCorruption(corruption);
        }

        @Override
        public void onFailure(String reason) {
            failUntilDiskWorks(reason);
        }
    }

    // ------------------------------------------------------------------------------------------------------- lifecycle

    private Behavior<ReplicaMessage> onReconfigure() {
        ReplicaSpec previous = state.spec();
        ReplicaSpec latest = latestSpec.get();
        if (state.isStopped() || latest.equals(previous)) {
            return this; // A stopped replica reads the settings when it restarts.
        } else if (latest.recovery().generation() != previous.recovery().generation()) {
            endRun(ReplicaFailure.Kind.NEEDS_RESTART, "the replica is restarting after a recovery");
            return this;
        }
        state.setSpec(latest);
        subscribeToFrequentChecks(latest);
        if (!latest.compaction().equals(previous.compaction())) {
            compaction.cancel();
        }
        getContext().getLog().info("The settings of {} have changed", state.id());
        if (!latest.dedup().equals(previous.dedup())) {
            // The deduplication window depends on these bounds from the first entry on, so it must be rebuilt.
            endRun(ReplicaFailure.Kind.NEEDS_RESTART, "the replica is restarting with new settings");
            return this;
        }
        if (!latest.flush().equals(previous.flush())) {
            raft.tell(new RaftCommand.SetFlushPolicy(latest.flush()));
        }
        if (!latest.segments().equals(previous.segments())) {
            raft.tell(new RaftCommand.SetSegmentBytes(latest.segments().bytes().orElse(defaultSegmentBytes)));
        }
        return this;
    }

    private void onSaveState() {
        if (!state.isStopped()) {
            producerState.saveBeforeStop();
        }
    }

    private void onPassivationCheck(PassivationCheck check) {
        if (isIdle(check)) {
            raft.tell(new RaftCommand.CheckIdle(
                    state.commitIndex(),
                    check.brokersAllowedToLag(),
                    false,
                    idle -> idle.ifPresent(supervisor::onIdle)));
        }
    }

    private void onPassivationRequest(PassivationRequest request) {
        PassivationCheck check = request.check();
        if (!isIdle(check) || request.position().index() != state.commitIndex() || state.manifest() != null) {
            supervisor.onPassivationRefused();
            return;
        }
        passivating = true;
        reads.drainDelayedFetches(supervisor::onReturned);
        var summarize = idleness.summarize(check.cleanup().nowMillis());
        ActorRef<ReplicaMessage> self = getContext().getSelf();
        raft.tell(new RaftCommand.CheckIdle(
                state.commitIndex(),
                check.brokersAllowedToLag(),
                true,
                idle -> self.tell(new RaftPassivated(idle.map(summarize)))));
    }

    private boolean isIdle(PassivationCheck check) {
        if (state.isStopped() || !state.isOpen()) {
            return false;
        } else if (!check.urgent()) {
            // The periodic checks may be minutes away, and the replica should not passivate until their work is done.
            onFrequentCheck(new FrequentCheck(check.cleanup()));
        }
        return !writes.hasPendingWrites()
                && !reads.isBusy()
                && !leadershipTransfer.isInProgress()
                && idleness.canSummarize()
                && (check.urgent() || !idleness.isCleanupDue(check.cleanup().nowMillis(), disk.space()));
    }

    private void onRaftPassivated(RaftPassivated result) {
        if (state.isStopped() || result.summary().isEmpty()) {
            passivating = false;
            supervisor.onPassivationRefused();
            return;
        }
        summary = result.summary().orElseThrow();
        producerState.saveBeforeStop();
        leadership.withdrawLoad();
        state.stop("the replica is passive");
    }

    private Behavior<ReplicaMessage> onStop() {
        stopping = true;
        if (!state.isStopped()) {
            producerState.saveBeforeStop();
            reads.drainDelayedFetches(supervisor::onReturned);
            stopServing("the replica is stopping");
        }
        return stopIfDone();
    }

    /** The actor waits for the reads in progress, because nothing else would respond to their requests. */
    private Behavior<ReplicaMessage> stopIfDone() {
        return stopping && raftStopped && !reads.isBusy() ? Behaviors.stopped() : this;
    }

    private Behavior<ReplicaMessage> onRaftFailed(ChildFailed failed) {
        StorageFailure.publishIfJournalFailed(failed.getCause(), getContext().getSystem());
        return onRaftStopped(String.valueOf(failed.getCause()));
    }

    private Behavior<ReplicaMessage> onRaftStopped(String reason) {
        raftStopped = true;
        if (summary != null) {
            supervisor.onPassivated(summary);
            return Behaviors.stopped();
        }
        fail(ReplicaFailure.Kind.TRANSIENT, reason);
        return stopIfDone();
    }

    private void runOrFail(Runnable action) {
        try {
            action.run();
        } catch (RuntimeException e) {
            // The log is the input of this action, so another run would fail in the same way.
            getContext().getLog().error("{} is stopping after an unexpected error", state.id(), e);
            fail(ReplicaFailure.Kind.PERMANENT, String.valueOf(e.getMessage()));
        }
    }

    private void failUntilDiskWorks(String reason) {
        fail(
                OutOfSpace.matchesMessage(reason) ? ReplicaFailure.Kind.OUT_OF_SPACE : ReplicaFailure.Kind.TRANSIENT,
                reason);
    }

    /** Ends this run after a fault, unless it has already ended. */
    private void fail(ReplicaFailure.Kind kind, String reason) {
        if (!state.isStopped()) {
            getContext().getLog().error("{} has failed: {}", state.id(), reason);
            state.setOutOfSpace(kind == ReplicaFailure.Kind.OUT_OF_SPACE);
            endRun(kind, reason);
        }
    }

    /**
     * The actor stays alive until its supervisor stops it, so that every request that was sent to it gets a response.
     */
    private void endRun(ReplicaFailure.Kind kind, String reason) {
        stopServing(reason);
        supervisor.onFailed(new ReplicaFailure(kind, reason));
    }

    /** Stops serving for good, and completes every pending request. */
    private void stopServing(String reason) {
        state.stop(reason);
        eventQueue.clear();
        compaction.cancel();
        leadership.withdrawLoad();
        writes.onStopped(reason);
        reads.rejectAll();
        retention.abandonProposed();
        evictor.abandonProposed();
        tiering.abandon();
        status.onStopped();
        leadership.reportLeader();
        getContext().stop(raft); // A replica that cannot serve must neither lead nor vote.
    }
}
