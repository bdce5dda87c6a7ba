package io.millrace.node.cluster.membership;

import akka.Done;
import akka.actor.CoordinatedShutdown;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.Terminated;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.cluster.ClusterEvent;
import io.millrace.common.net.RunningClock;
import io.millrace.common.pacing.Backoff;
import io.millrace.common.supervision.ComponentFailure;
import io.millrace.controller.ControllerSingleton;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.liveness.BrokerLiveness;
import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.node.cluster.membership.MemberState.Phase;
import io.millrace.node.cluster.membership.MembershipRules.Incarnation;
import io.millrace.node.cluster.membership.MembershipRules.LiveBroker;
import io.millrace.node.config.BrokerSettings;
import io.millrace.raft.transport.PeerConnections;
import io.millrace.raft.transport.PeerId;
import io.millrace.raft.transport.PeerMessaging;
import io.millrace.raft.transport.PeerRoute;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The actor that performs the plans of {@link MembershipRules}. It also announces this broker's {@link MemberState},
 * publishes the live brokers, and connects the {@link ControllerProxy} to the controller.
 */
public final class MembershipManager {
    private static final Logger LOG = LoggerFactory.getLogger(MembershipManager.class);
    private static final String CONTROLLER = "controller";
    private static final Duration STEP_INTERVAL = Duration.ofMillis(100);
    private static final Duration IDLE_STEP_INTERVAL = Duration.ofSeconds(2);

    /** How long the steps stay frequent after a change, so that this broker passes it on to the other members. */
    private static final long LINGER_MILLIS = 3_000;

    private static final long SYNC_CHECK_MILLIS = 1_000;

    /** What the manager reports to the broker. */
    public enum Event {
        /** This broker can host replicas. */
        UP,
        /** This broker is detached, and should now restart. */
        REJOIN
    }

    /**
     * The parts of the broker that the manager uses. All are thread-safe.
     *
     * @param isInSync whether the local replicas work, and the live followers of the local leaders keep up
     * @param proposer sends a proposal to the local metadata replica
     * @param shardRunning completes when the shard for this broker's replicas has started
     * @param caughtUp completes when this broker's replicas have caught up after its start
     */
    public record Services(
            PeerConnections peers,
            MetadataView metadata,
            BrokerLiveness liveness,
            BooleanSupplier isInSync,
            boolean hasStore,
            Consumer<MetadataReplica.Propose> proposer,
            CompletableFuture<?> shardRunning,
            CompletableFuture<?> caughtUp,
            ControllerProxy proxy,
            Behavior<ControllerCommand> controller) {}

    private enum Step {
        TICK,
        INPUT_CHANGED,
        AKKA_CHANGED
    }

    private final ActorContext<Step> context;
    private final Services services;
    private final Consumer<Event> listener;
    private final PeerMessaging messaging;
    private final AkkaMembers akka;
    private final Incarnation self;
    private final MembershipRules rules;
    private final RunningClock clock = new RunningClock(System::nanoTime, STEP_INTERVAL.multipliedBy(3));

    /** Present while this broker is a member of the current generation. */
    private volatile Optional<ControllerSingleton> singleton = Optional.empty();

    private MemberState announced = MemberState.BOOTING;
    private MetadataCommand.@Nullable MemberChange lastProposal;
    private long nextProposalMillis;
    private long nextJoinMillis;
    private long nextSyncCheckMillis;
    private boolean inSync;
    private long busyUntilMillis;
    private boolean busy = true;

    /** Creates the behavior. Spawn it under the same path on every broker, once the metadata has caught up. */
    public static Behavior<?> create(
            BrokerSettings.Cluster settings, RejoinPolicy policy, Services services, Consumer<Event> listener) {
        return Behaviors.<Step>setup(context -> Behaviors.withTimers(timers -> {
            MembershipManager manager = new MembershipManager(context, settings, policy, services, listener);
            ActorRef<Step> self = context.getSelf();
            timers.startTimerWithFixedDelay(Step.TICK, STEP_INTERVAL);
            manager.akka.subscribe(
                    context.messageAdapter(ClusterEvent.ClusterDomainEvent.class, event -> Step.AKKA_CHANGED));
            context.pipeToSelf(services.shardRunning, (running, failure) -> Step.INPUT_CHANGED);
            context.pipeToSelf(services.caughtUp, (done, failure) -> Step.INPUT_CHANGED);
            CoordinatedShutdown.get(context.getSystem())
                    .addTask(CoordinatedShutdown.PhaseBeforeServiceUnbind(), "announce-shutdown", () -> {
                        self.tell(Step.INPUT_CHANGED);
                        return CompletableFuture.completedFuture(Done.done());
                    });
            services.peers.subscribe(routes -> self.tell(Step.INPUT_CHANGED));
            services.metadata.subscribe(context.messageAdapter(MetadataView.State.class, state -> Step.INPUT_CHANGED));
            return Behaviors.receive(Step.class)
                    .onAnyMessage(step -> {
                        manager.step(step, timers);
                        return Behaviors.same();
                    })
                    .onSignal(Terminated.class, manager::onTerminated)
                    .build();
        }));
    }

    private MembershipManager(
            ActorContext<Step> context,
            BrokerSettings.Cluster settings,
            RejoinPolicy policy,
            Services services,
            Consumer<Event> listener) {
        this.context = context;
        this.services = services;
        this.listener = listener;
        this.messaging = PeerMessaging.of(context.getSystem());
        this.akka = new AkkaMembers(context.getSystem());
        this.self = incarnationOf(services.peers.self());
        this.rules = new MembershipRules(
                self,
                settings.peerTimeout().toMillis() / 2,
                settings.rejoinDelay().toMillis(),
                policy);
        messaging.register(
                CONTROLLER,
                ControllerCommand.class,
                command -> localController().ifPresent(controller -> controller.tell(command)));
    }

    private void step(Step cause, TimerScheduler<Step> timers) {
        long nowMillis = clock.millis();
        Map<Integer, PeerRoute> routes = services.peers.routes();
        Phase akkaPhase = akka.phase();
        Phase phase = akkaPhase == Phase.UP && !services.shardRunning.isDone() ? Phase.JOINING : akkaPhase;
        boolean settled = isSettled(routes, nowMillis);
        MembershipRules.Observation seen = observe(routes, ownState(phase, settled));
        boolean wasDetached = rules.isDetached();
        MembershipRules.Plan plan = rules.step(nowMillis, seen);
        if (rules.isDetached() && !wasDetached && phase != Phase.LEAVING) {
            LOG.warn(
                    "This broker is detached from the Akka cluster, because {}. It keeps serving its partitions. It rejoins"
                            + " at its next restart",
                    phase == Phase.UP
                            ? "the other brokers could not reach it"
                            : "it could not join over millrace.cluster.port in time");
        }
        updateSingleton(akkaPhase);
        publish(seen, routes, ownState(phase, settled));
        akka.apply(plan);
        plan.proposal().ifPresent(change -> propose(change, seen, nowMillis));
        if (plan.join().isPresent() && nowMillis >= nextJoinMillis) {
            nextJoinMillis = nowMillis + Backoff.ELECTION.delayMillis();
            akka.join(plan.join().get().state().address());
        }
        if (plan.restart()) {
            listener.accept(Event.REJOIN);
        }
        if (cause == Step.AKKA_CHANGED || !rules.isIdle(seen) || !akka.isIdle()) {
            busyUntilMillis = nowMillis + LINGER_MILLIS;
        }
        pace(cause, nowMillis < busyUntilMillis, timers);
    }

    private void pace(Step cause, boolean isBusy, TimerScheduler<Step> timers) {
        if (isBusy && (cause == Step.TICK || !busy)) {
            akka.tick();
        }
        if (isBusy != busy) {
            busy = isBusy;
            timers.startTimerWithFixedDelay(Step.TICK, busy ? STEP_INTERVAL : IDLE_STEP_INTERVAL);
        }
    }

    private MembershipRules.Observation observe(Map<Integer, PeerRoute> routes, MemberState own) {
        List<LiveBroker> live = new ArrayList<>(List.of(new LiveBroker(self, own, true)));
        routes.values()
                .forEach(route -> live.add(new LiveBroker(
                        incarnationOf(route.peer()), MemberState.decode(route.state()), route.isDirect())));
        live.sort(Comparator.comparingInt(broker -> broker.id().brokerId()));
        ClusterMetadata metadata = services.metadata.current();
        var known = new MembershipRules.Metadata(
                metadata.members(),
                metadata.quorum().voters(),
                metadata.brokers().keySet(),
                (candidates, absent) -> RestartPlanner.restartable(metadata, candidates, absent));
        return new MembershipRules.Observation(
                known, live, akka.refresh(), akka.quarantined(), services.peers.refusingBrokers());
    }

    private MemberState ownState(Phase phase, boolean settled) {
        return new MemberState(
                BrokerLiveness.addressOf(context.getSystem()),
                rules.generation(),
                phase,
                localController().isPresent(),
                services.proxy.needsController(),
                settled,
                !services.hasStore,
                !services.caughtUp.isDone(),
                isShuttingDown() ? MemberState.Restart.IMMINENT : rules.restart());
    }

    /**
     * Computes {@link MemberState#settled}, from which a detached broker learns that it is safe to restart. The check
     * scans all partitions, so it is skipped, with the result false, while no broker is detached.
     */
    private boolean isSettled(Map<Integer, PeerRoute> routes, long nowMillis) {
        if (nowMillis >= nextSyncCheckMillis) {
            nextSyncCheckMillis = nowMillis + SYNC_CHECK_MILLIS;
            inSync = (rules.isDetached()
                            || routes.values().stream()
                                    .anyMatch(route ->
                                            MemberState.decode(route.state()).generation() == MemberState.DETACHED))
                    && services.isInSync.getAsBoolean();
        }
        return inSync
                && routes.values().stream().allMatch(route -> route.isDirect() && !route.suspected())
                && !isShuttingDown();
    }

    private boolean isShuttingDown() {
        return CoordinatedShutdown.get(context.getSystem()).getShutdownReason().isPresent();
    }

    private void updateSingleton(Phase akkaPhase) {
        if (rules.generation() == MemberState.DETACHED) {
            singleton.ifPresent(ControllerSingleton::stop);
            singleton = Optional.empty();
        } else if (singleton.isEmpty() && akkaPhase == Phase.UP) {
            ActorRef<Step> manager = context.getSelf();
            Behavior<ControllerCommand> controller = Behaviors.setup(started -> {
                manager.tell(Step.INPUT_CHANGED); // releases the requests that wait in the proxy
                return services.controller;
            });
            singleton = Optional.of(new ControllerSingleton(context, rules.generation(), controller));
        }
        singleton.ifPresent(running -> running.actors().forEach(context::watch));
    }

    /** Akka does not replace a singleton that has ended. The controller can only move if this broker exits. */
    private Behavior<Step> onTerminated(Terminated signal) {
        boolean isNeeded = singleton.isPresent() && singleton.get().actors().contains(signal.getRef());
        return isNeeded ? ComponentFailure.onTerminated(context, signal) : Behaviors.same();
    }

    private Optional<ActorRef<ControllerCommand>> localController() {
        return singleton.flatMap(ControllerSingleton::local);
    }

    private void publish(MembershipRules.Observation seen, Map<Integer, PeerRoute> routes, MemberState own) {
        NavigableMap<Integer, NavigableSet<String>> up = new TreeMap<>();
        seen.live().stream()
                .filter(broker -> broker.state().phase() == Phase.UP)
                .forEach(broker -> up.put(
                        broker.id().brokerId(),
                        new TreeSet<>(Set.of(broker.state().address()))));
        NavigableSet<Integer> withoutStore = seen.live().stream()
                .filter(broker -> broker.state().lacksStore())
                .map(broker -> broker.id().brokerId())
                .collect(Collectors.toCollection(TreeSet::new));
        // First, so that a broker that has just come up never seems to have caught up.
        services.liveness.publishCatchingUp(seen.live().stream()
                .filter(broker -> broker.state().catchingUp())
                .map(broker -> broker.id().brokerId())
                .collect(Collectors.toSet()));
        services.liveness.publish(new LiveBrokers(up, new TreeSet<>(), withoutStore));
        services.liveness.publishStopping(seen.live().stream()
                .filter(broker -> broker.id().equals(self)
                        ? isShuttingDown()
                        : broker.state().restart() == MemberState.Restart.IMMINENT)
                .map(broker -> broker.id().brokerId())
                .collect(Collectors.toSet()));
        Optional<LiveBroker> host = rules.controllers(seen).stream().findFirst();
        services.proxy.setController(host.flatMap(broker -> {
            PeerRoute route = routes.get(broker.id().brokerId());
            return route == null ? localController() : Optional.of(messaging.refTo(route.peer(), CONTROLLER));
        }));
        if (!own.equals(announced)) {
            services.peers.announce(own.encode());
            if (own.phase() == Phase.UP && announced.phase() != Phase.UP) {
                listener.accept(Event.UP);
            }
            announced = own;
        }
    }

    /** The outcome is ignored, because the rules repeat a proposal until the metadata shows its effect. */
    private void propose(MetadataCommand.MemberChange change, MembershipRules.Observation seen, long nowMillis) {
        boolean isNew = !change.equals(lastProposal);
        if (isNew && change instanceof MetadataCommand.DownMembers down) {
            LOG.info(
                    "Proposing to remove the unreachable or replaced Akka members of brokers {}",
                    seen.members().stream()
                            .filter(member -> down.bootIds().contains(member.bootId()))
                            .map(Incarnation::brokerId)
                            .toList());
        } else if (isNew) {
            LOG.info("Proposing to start generation {} of the Akka cluster", change.generation() + 1);
        }
        if (isNew || nowMillis >= nextProposalMillis) {
            lastProposal = change;
            nextProposalMillis = nowMillis + Backoff.ELECTION.delayMillis();
            services.proposer.accept(
                    new MetadataReplica.Propose(0, change, context.getSystem().ignoreRef()));
        }
    }

    private static Incarnation incarnationOf(PeerId peer) {
        return new Incarnation(peer.brokerId(), peer.bootId());
    }
}
