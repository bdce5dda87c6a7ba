package io.millrace.node.lifecycle;

import akka.actor.CoordinatedShutdown;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.node.routing.Leader;
import io.millrace.partition.hosting.PassivationCheck;
import io.millrace.partition.hosting.PassivationRequest;
import io.millrace.partition.hosting.ReplicaContext;
import io.millrace.partition.metrics.LoadMeter;
import io.millrace.partition.metrics.PublishedOffsets;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import io.millrace.raft.runtime.RaftContext;
import io.millrace.raft.transport.PeerMessaging;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The part of the {@link ReplicaManager} that performs the effects of the lifecycle. It takes no decision. */
final class EffectRunner implements LifecycleCore.Probes {
    private static final Logger LOG = LoggerFactory.getLogger(EffectRunner.class);

    /** Runs blocking tasks one at a time, so that thousands of deletions do not take all threads from the logs. */
    final Executor fileTasks;

    /** The connected brokers. */
    Map<Integer, ActorRef<ReportMessage>> peers = Map.of();

    private final ActorRef<ReplicaManager.Command> manager;
    private final ActorRef<ReportMessage> reportAddress;
    private final Executor summaryWrites;
    private final CoordinatedShutdown shutdown;
    private final ReplicaRegistry registry;
    private final ReplicaRegistry.Services services;
    private final ReplicaContext resources;
    private final AssignmentTracker assignments;
    private final Map<ReplicaId, ReplicaRun> runs = new HashMap<>();
    private final Map<ReplicaId, LoadMeter> publishedSummaries = new HashMap<>();

    EffectRunner(
            ActorContext<ReplicaManager.Command> context, ReplicaRegistry registry, AssignmentTracker assignments) {
        this.manager = context.getSelf();
        this.reportAddress = PeerMessaging.of(context.getSystem()).refTo(registry.self, ReportMessage.SERVICE);
        this.fileTasks = spawnWorker(context, "file-tasks");
        this.summaryWrites = spawnWorker(context, "summary-writes");
        this.shutdown = CoordinatedShutdown.get(context.getSystem());
        this.registry = registry;
        this.services = registry.services;
        this.resources = registry.resources;
        this.assignments = assignments;
    }

    /**
     * A child actor ends before the broker releases its data directory. If it fails, the manager fails too. Its mailbox
     * has only a few tasks for each replica.
     */
    private static Executor spawnWorker(ActorContext<?> context, String name) {
        Behavior<Runnable> behavior = Behaviors.receiveMessage(task -> {
            task.run();
            return Behaviors.same();
        });
        ActorRef<Runnable> worker =
                context.spawn(behavior, name, DispatcherSelector.fromConfig(RaftContext.LOG_DISPATCHER));
        context.watch(worker);
        return worker::tell;
    }

    @Override
    public long lastUseMillis(ReplicaId id) {
        return runOf(id).lastUseMillis();
    }

    @Override
    public OptionalInt leaderOf(ReplicaId id) {
        return services.leaders()
                .readyLeaderOf(new PartitionKey(id.topicId(), id.partition()))
                .map(Leader::broker)
                .orElse(OptionalInt.empty());
    }

    List<ReplicaId> runningReplicas() {
        return List.copyOf(runs.keySet());
    }

    void perform(List<LifecycleEffect> effects) {
        effects.forEach(this::perform);
        for (LifecycleEffect effect : effects) {
            ReplicaRun run = effect instanceof LifecycleEffect.StateChanged changed ? runs.get(changed.id()) : null;
            if (run != null && run.address.state.hasDirectPath()) {
                run.address.setDirectPath(run.actor());
            }
        }
    }

    private void perform(LifecycleEffect effect) {
        switch (effect) {
            case LifecycleEffect.Forward forward -> runOf(forward.id()).actor().tell(forward.message());
            case LifecycleEffect.Respond respond -> respond.request().replyTo().tell(respond.reply());
            case LifecycleEffect.StateChanged changed -> onStateChanged(changed.id(), changed.state());
            case LifecycleEffect.SendReports send -> sendReports(send);
            case LifecycleEffect.Start start -> start(start);
            case LifecycleEffect.Check check -> runOf(check.id()).actor().tell(messageFor(check));
            case LifecycleEffect.Passivate passivate ->
                runOf(passivate.check().id())
                        .actor()
                        .tell(new PassivationRequest(messageFor(passivate.check()), passivate.position()));
            case LifecycleEffect.Claim claim -> claim(claim);
            case LifecycleEffect.Disclaim disclaim ->
                observe(new LeaderObserved(
                        disclaim.id(), disclaim.term(), disclaim.leader(), Optional.empty(), List.of()));
            case LifecycleEffect.PublishSummary publish -> publishSummary(publish);
            case LifecycleEffect.WithdrawSummary withdraw -> withdrawSummary(withdraw.id());
            case LifecycleEffect.DeleteFiles delete ->
                fileTasks.execute(() -> {
                    services.cleaner().remove(delete.id());
                    manager.tell(new ReplicaManager.Occurred(new LifecycleEvent.FilesDeleted(delete.id())));
                });
        }
    }

    private void onStateChanged(ReplicaId id, LifecycleState state) {
        ReplicaAddress address =
                Objects.requireNonNullElseGet(registry.find(id), () -> new ReplicaAddress(id, manager));
        LifecycleState before = address.state;
        address.state = state;
        if (!state.hasDirectPath()) {
            address.setDirectPath(null);
        }
        if (!state.takesSlot()) {
            runs.remove(id);
        }
        if (state instanceof LifecycleState.Deleting || state instanceof LifecycleState.Absent) {
            registry.addresses.remove(id.groupKey(), address);
        } else if (before instanceof LifecycleState.Absent) {
            registry.addresses.put(id.groupKey(), address);
        } else if (before instanceof LifecycleState.Passive) {
            registry.wakeUps.increment();
        } else if (before instanceof LifecycleState.Failed failed && !isShuttingDown()) {
            LOG.info("Reopening {} after its failure: {}", id, failed.cause().problem());
        } else if (before instanceof LifecycleState.Running && state instanceof LifecycleState.Draining) {
            registry.evictions.increment();
        }
    }

    /** Returns whether the broker is shutting down. Cluster Sharding then stops the replicas, which is no failure. */
    boolean isShuttingDown() {
        return shutdown.getShutdownReason().isPresent();
    }

    private void start(LifecycleEffect.Start start) {
        ReplicaId id = start.id();
        ReplicaRun run = new ReplicaRun(addressOf(id), start.campaign(), manager, resources.monotonicMillis());
        runs.put(id, run);
        if (publishedSummaries.containsKey(id)) {
            resources
                    .electionLimiter()
                    .prioritize(id.groupKey()); // It holds the partition's requests until it is elected.
        }
        Behavior<ReplicaMessage> replica =
                registry.host.behavior(id, assignments.topicOf(id).orElseThrow(), run);
        registry.sharding.start(id, run.entity(replica));
    }

    /** Completes a run whose entity has stopped. Its summary counts only if the log was closed cleanly. */
    void finish(ReplicaRun run) {
        ReplicaId id = run.address.id;
        Executor executor = run.summary().isPresent() ? summaryWrites : Runnable::run;
        executor.execute(() -> {
            Optional<ReplicaSummary> stored = run.summary()
                    .filter(summary -> resources
                            .openLogs()
                            .boundOf(id)
                            .setSummary(summary.raft().last(), summary.toBytes()));
            manager.tell(new ReplicaManager.Occurred(new LifecycleEvent.Stopped(id, stored)));
        });
    }

    private PassivationCheck messageFor(LifecycleEffect.Check check) {
        return new PassivationCheck(services.cleanup().get(), check.urgent(), check.brokersAllowedToLag());
    }

    private void sendReports(LifecycleEffect.SendReports send) {
        ActorRef<ReportMessage> peer = peers.get(send.broker());
        if (peer != null) {
            peer.tell(ReportMessage.of(registry.self.brokerId(), reportAddress, send.batch()));
        }
    }

    /** A coordinator belongs to one run of its partition, so it gets the actor instead of the permanent address. */
    private void claim(LifecycleEffect.Claim claim) {
        ReplicaId id = claim.id();
        ActorRef<PartitionCommand> leader =
                TopicName.isInternal(id.topic()) ? runOf(id).actor().narrow() : addressOf(id);
        observe(new LeaderObserved(
                id, claim.term(), OptionalInt.of(id.brokerId()), Optional.of(leader), claim.inSync()));
    }

    private void observe(LeaderObserved observed) {
        if (assignments
                .topicOf(observed.replica())
                .isPresent()) { // The leader directory has forgotten a deleted topic.
            services.observer().accept(observed);
        }
    }

    private void publishSummary(LifecycleEffect.PublishSummary publish) {
        ReplicaSummary log = publish.summary();
        LoadMeter meter = publishedSummaries.computeIfAbsent(publish.id(), any -> new LoadMeter());
        meter.setPassiveBytes(log.sizeBytes());
        meter.setLogStartOffset(log.startOffset());
        meter.setTransactions(log.openTransactions(), log.lastStableOffset(), log.endOffset());
        meter.setLaggingMembers(log.raft().voters().size() - publish.inSyncCount());
        meter.offsets()
                .publish(new PublishedOffsets.Offsets(
                        log.term(),
                        log.raft().last().index(),
                        log.startOffset(),
                        log.endOffset(),
                        log.lastStableOffset()));
        resources.ledPartitions().add(publish.id(), meter);
    }

    private void withdrawSummary(ReplicaId id) {
        LoadMeter meter = Objects.requireNonNull(publishedSummaries.remove(id));
        resources.ledPartitions().remove(id, meter);
        meter.offsets().publish(null);
    }

    private ReplicaAddress addressOf(ReplicaId id) {
        return Objects.requireNonNull(registry.find(id));
    }

    private ReplicaRun runOf(ReplicaId id) {
        return Objects.requireNonNull(runs.get(id));
    }
}
