package io.millrace.node.lifecycle;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.eventstream.EventStream;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.node.config.PassivationSettings;
import io.millrace.node.routing.LeaderDirectory;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.replica.compaction.CompactionCheck;
import io.millrace.partition.replica.compaction.FrequentCheck;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.message.Message;
import io.millrace.raft.routing.ReservedAddresses;
import io.millrace.raft.transport.InboundFrame;
import io.millrace.raft.transport.PeerMessaging;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.ToLongFunction;

/**
 * The actor that feeds events to the {@link LifecycleCore}. An {@link EffectRunner} performs the effects on this actor's
 * thread. The actor watches the entity of every running replica, so a replica that dies is started again. If this actor
 * fails, the broker exits, because the states of all replicas would be lost.
 */
final class ReplicaManager extends AbstractBehavior<ReplicaManager.Command> {
    /** How often it reads the state of the disk, which sends no notifications. */
    private static final Duration TICK = Duration.ofMillis(250);

    private static final Duration SLOW_TICK = Duration.ofSeconds(5);

    sealed interface Command
            permits Occurred,
                    Addressed,
                    EntityStarted,
                    EntityStopped,
                    FrameArrived,
                    PeersChanged,
                    CleanupCheck,
                    OrphansListed,
                    Signal,
                    ReportMessage {}

    record Occurred(LifecycleEvent event) implements Command {}

    record Addressed(ReplicaAddress address, PartitionCommand command) implements Command {}

    record EntityStarted(ReplicaRun run) implements Command {}

    record EntityStopped(ReplicaRun run) implements Command {}

    /** A frame for a group without a running member. */
    record FrameArrived(InboundFrame frame) implements Command {}

    record PeersChanged(Map<Integer, ActorRef<ReportMessage>> peers) implements Command {}

    record CleanupCheck(long clusterMillis) implements Command {}

    /** The replicas that had files, but were not in the first metadata. */
    record OrphansListed(List<ReplicaId> replicas) implements Command {}

    enum Signal implements Command {
        /** The metadata or the broker's conditions may have changed. */
        REFRESH,
        DEADLINE,
        SLOW_TICK,
        SAVE_STATE
    }

    private final TimerScheduler<Command> timers;
    private final ReplicaRegistry registry;
    private final ReplicaRegistry.Services services;
    private final AssignmentTracker assignments;
    private final EffectRunner runner;
    private final LifecycleCore core;
    private BrokerConditions conditions;
    private long scheduledMillis = Long.MAX_VALUE;

    static Behavior<Command> create(ReplicaRegistry registry, AssignmentTracker assignments) {
        return Behaviors.setup(
                context -> Behaviors.withTimers(timers -> new ReplicaManager(context, timers, registry, assignments)));
    }

    private ReplicaManager(
            ActorContext<Command> context,
            TimerScheduler<Command> timers,
            ReplicaRegistry registry,
            AssignmentTracker assignments) {
        super(context);
        this.timers = timers;
        this.registry = registry;
        this.services = registry.services;
        this.assignments = assignments;
        this.runner = new EffectRunner(context, registry, assignments);
        this.conditions = readConditions();
        this.core = new LifecycleCore(conditions, services.inFlight(), runner);

        ActorRef<Command> self = context.getSelf();
        PeerMessaging messaging = PeerMessaging.of(context.getSystem());
        messaging.register(ReportMessage.SERVICE, ReportMessage.class, self::tell);
        messaging.<ReportMessage>subscribe(ReportMessage.SERVICE, peers -> self.tell(new PeersChanged(peers)));
        registry.resources
                .connections()
                .register(ReservedAddresses.NOT_RUNNING, frame -> self.tell(new FrameArrived(frame)));
        services.metadata().subscribe(context.messageAdapter(MetadataView.State.class, changed -> Signal.REFRESH));
        subscribe(CompactionCheck.class, CompactionCheck::nowMillis);
        subscribe(FrequentCheck.class, frequent -> frequent.check().nowMillis());
        context.pipeToSelf(registry.whenShardRunning(), (running, failure) -> Signal.REFRESH);
        context.pipeToSelf(registry.whenFilesChecked(), (checked, failure) -> Signal.REFRESH);
        timers.startTimerWithFixedDelay(Signal.REFRESH, TICK);
        timers.startTimerWithFixedDelay(Signal.SLOW_TICK, SLOW_TICK);
    }

    private <T> void subscribe(Class<T> event, ToLongFunction<T> clusterMillis) {
        ActorRef<T> adapter = getContext().messageAdapter(event, it -> new CleanupCheck(clusterMillis.applyAsLong(it)));
        getContext().getSystem().eventStream().tell(new EventStream.Subscribe<>(event, adapter));
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessage(Occurred.class, handle(occurred -> step(occurred.event())))
                .onMessage(Addressed.class, handle(this::onAddressed))
                .onMessage(ReportMessage.class, handle(this::onReports))
                .onMessage(FrameArrived.class, handle(arrived -> onFrame(arrived.frame())))
                .onMessage(EntityStarted.class, handle(started -> onEntityStarted(started.run())))
                .onMessage(EntityStopped.class, handle(stopped -> runner.finish(stopped.run())))
                .onMessage(PeersChanged.class, handle(this::onPeersChanged))
                .onMessage(CleanupCheck.class, handle(this::onCleanupCheck))
                .onMessage(OrphansListed.class, handle(this::onOrphansListed))
                .onMessage(Signal.class, handle(this::onSignal))
                .build();
    }

    /** Applies the latest metadata first, because the sender of a message may already have seen it. */
    private <M> akka.japi.function.Function<M, Behavior<Command>> handle(Consumer<M> handler) {
        return message -> {
            applyMetadata();
            handler.accept(message);
            return this;
        };
    }

    private void step(LifecycleEvent event) {
        long nowMillis = registry.resources.monotonicMillis().getAsLong();
        runner.perform(core.step(nowMillis, event));
        registry.takenSlots = core.takenSlots();
        if (core.deadlineMillis() < scheduledMillis) {
            scheduledMillis = core.deadlineMillis();
            // Akka's scheduler refuses delays of months. An early timer is harmless.
            timers.startSingleTimer(
                    Signal.DEADLINE,
                    Duration.ofMillis(Math.min(Math.max(0, scheduledMillis - nowMillis), SLOW_TICK.toMillis())));
        }
    }

    private void onSignal(Signal signal) {
        switch (signal) {
            case REFRESH -> applyConditions();
            case DEADLINE -> {
                scheduledMillis = Long.MAX_VALUE;
                step(new LifecycleEvent.TimePassed());
            }
            case SLOW_TICK -> {
                registry.sharding.repeatPendingStarts();
                services.cleaner().refreshOrphans(runner.fileTasks);
            }
            case SAVE_STATE ->
                runner.runningReplicas()
                        .forEach(
                                id -> step(new LifecycleEvent.MessageArrived(id, PartitionControl.SaveState.INSTANCE)));
        }
    }

    // The metadata and the settings

    private void applyMetadata() {
        MetadataView.State latest = services.metadata().state();
        long appliedIndex = assignments.metadata().appliedIndex();
        if (latest.metadata().appliedIndex() == appliedIndex
                || !latest.caughtUp()
                || !registry.whenFilesChecked().isDone()
                || !registry.host.isDirectoryRegistered()) {
            return;
        }
        AssignmentTracker.Changes changes = assignments.update(latest.metadata());
        changes.reassignments()
                .forEach((id, index) ->
                        runner.fileTasks.execute(() -> services.cleaner().onReassignment(id, index)));
        step(new LifecycleEvent.AssignmentsChanged(changes.removed(), changes.assigned()));
        if (!changes.deletedTopics().isEmpty()) {
            services.leaderDirectory()
                    .tell(new LeaderDirectory.RemoveTopics(latest.metadata().deletedTopicIds()));
        }
        if (appliedIndex == 0) {
            ActorRef<Command> self = getContext().getSelf();
            runner.fileTasks.execute(
                    () -> self.tell(new OrphansListed(services.cleaner().listUnassigned())));
        }
    }

    private void onOrphansListed(OrphansListed listed) {
        List<ReplicaId> unassigned = listed.replicas().stream()
                .filter(id -> !assignments.isAssigned(id))
                .toList();
        step(new LifecycleEvent.AssignmentsChanged(unassigned, List.of()));
    }

    private void applyConditions() {
        BrokerConditions latest = readConditions();
        if (!latest.equals(conditions)) {
            conditions = latest;
            step(new LifecycleEvent.ConditionsChanged(latest));
        }
    }

    private BrokerConditions readConditions() {
        PassivationSettings settings = services.settings().get().passivation();
        Disk disk = registry.resources.disk();
        services.topicMemory().refresh();
        registry.slots = settings.slots(services.stateBytes().getAsLong());
        return new BrokerConditions(
                registry.slots,
                settings.idleTimeFor(assignments.replicaCount())
                        .map(Duration::toMillis)
                        .orElse(BrokerConditions.NEVER_IDLE),
                disk.space(),
                disk.isFailing(),
                registry.whenShardRunning().isDone(),
                runner.isShuttingDown());
    }

    private void onCleanupCheck(CleanupCheck check) {
        step(new LifecycleEvent.CleanupTime(check.clusterMillis()));
        Set<String> incomplete = services.incompleteJournals();
        if (!incomplete.isEmpty()) {
            registry.addresses
                    .values()
                    .forEach(address -> address.summaryIfPassive()
                            .filter(summary -> incomplete.contains(address.id.persistenceId()))
                            .ifPresent(summary -> registry.reportDamage(address.id, summary, Optional.empty())));
        }
    }

    // The replicas

    private void onAddressed(Addressed message) {
        step(new LifecycleEvent.MessageArrived(message.address().id, message.command()));
        message.address().onHandled();
    }

    private void onEntityStarted(ReplicaRun run) {
        getContext().watchWith(run.actor(), new EntityStopped(run));
        step(new LifecycleEvent.Started(run.address.id));
    }

    // The other brokers

    private void onPeersChanged(PeersChanged changed) {
        Map<Integer, ActorRef<ReportMessage>> before = runner.peers;
        runner.peers = changed.peers();
        before.forEach((broker, address) -> {
            if (!address.equals(changed.peers().get(broker))) {
                step(new LifecycleEvent.BrokerLost(broker));
            }
        });
        changed.peers().forEach((broker, address) -> {
            if (!address.equals(before.get(broker))) {
                step(new LifecycleEvent.BrokerConnected(broker));
            }
        });
    }

    private void onReports(ReportMessage message) {
        if (message.sender().equals(runner.peers.get(message.from()))) { // Otherwise the sender repeats its request.
            step(new LifecycleEvent.ReportsReceived(message.from(), message.toBatch(registry.addresses)));
        }
    }

    private void onFrame(InboundFrame frame) {
        frame.release();
        ReplicaAddress address = registry.addresses.get(frame.group().inGeneration(0));
        Message message;
        try {
            message = frame.toRaftMessage();
        } catch (IllegalArgumentException e) {
            frame.reject(String.valueOf(e.getMessage()));
            return;
        }
        if (address != null && frame.group().generation() == assignments.generationOf(address.id)) {
            step(new LifecycleEvent.RaftMessageArrived(address.id, message));
        } else if (frame.group().isMetadata() && message instanceof Message.PreVoteRequest) {
            registry.resources
                    .peers()
                    .send(MetadataReplica.idOn(registry.self.brokerId()), new ReplicaMessage.PeerMessage(message));
        }
    }
}
