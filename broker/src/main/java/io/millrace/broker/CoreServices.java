package io.millrace.broker;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.api.metrics.SchedulerMeters;
import io.millrace.api.metrics.ShareMeters;
import io.millrace.api.metrics.TransactionMeters;
import io.millrace.controller.Controller;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.coordinator.group.GroupCoordinator;
import io.millrace.coordinator.group.assign.AssignorRegistry;
import io.millrace.coordinator.group.state.GroupStateMachine;
import io.millrace.coordinator.route.RouteCoordinator;
import io.millrace.coordinator.runtime.CoordinatorManager;
import io.millrace.coordinator.runtime.CoordinatorSettings;
import io.millrace.coordinator.scheduler.SchedulerCoordinator;
import io.millrace.coordinator.scheduler.state.SchedulerClock;
import io.millrace.coordinator.scheduler.state.SchedulerStateMachine;
import io.millrace.coordinator.share.ShareCoordinator;
import io.millrace.coordinator.share.state.ShareLimits;
import io.millrace.coordinator.transaction.TransactionCoordinator;
import io.millrace.coordinator.transaction.state.TransactionStateMachine;
import io.millrace.node.cluster.controller.LoadReporter;
import io.millrace.node.cluster.controller.ProducerIdManager;
import io.millrace.node.cluster.membership.ControllerProxy;
import io.millrace.node.cluster.membership.MembershipManager;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.replicas.LocalReplicaHost;
import io.millrace.node.replicas.ReplicaManager;
import io.millrace.node.routing.LeaderDirectory;
import io.millrace.node.storage.DiskMonitor;
import io.millrace.partition.hosting.Scrubber;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.raft.log.storage.Disk;
import io.millrace.partition.raft.log.storage.DiskSpace;
import io.millrace.partition.raft.routing.PeerRouter;
import io.millrace.partition.raft.routing.ReplicaMessage;
import io.millrace.partition.raft.runtime.ElectionLimiter;
import io.millrace.partition.raft.runtime.ReassignmentThrottle;
import io.millrace.partition.raft.runtime.ReplicaContext;
import io.millrace.partition.raft.transport.PeerMessaging;
import io.millrace.partition.replica.api.LeaderObserved;
import java.nio.file.Files;
import java.time.Clock;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * The wiring of the services that make a broker a member of its cluster: the leader directory, coordinators, disk
 * monitors, replicas, and the Akka membership with the controller singleton. They start in that order.
 *
 * <p>Confined to the {@link BrokerGuardian} actor, whose context spawns the actors.
 */
final class CoreServices {
    private static final int GROUPS_MAX = 10_000;
    private static final int GROUP_MEMBERS_MAX = 1_000;
    private static final long GROUP_BYTES_MAX =
            Math.max(32 << 20, Runtime.getRuntime().maxMemory() / 32);
    private static final String MEMBERSHIP = "membership";
    private static final String REPLICA_MANAGER = "replica-manager";

    private final ActorContext<?> context;
    private final BrokerResources resources;
    private final BrokerSettings settings;
    private final SharedState shared;
    private final ControllerProxy controllerProxy = new ControllerProxy(SharedState::monotonicMillis);
    private final ProducerIdManager producerIds;
    private final LedPartitions ledPartitions = new LedPartitions();

    private final ActorRef<LeaderDirectory.Command> leaderDirectory;
    private final ShareCoordinator shares;
    private final GroupStateMachine.Limits groupLimits;
    private final TransactionCoordinator transactions;
    private final BackgroundWorkMonitoring backgroundWork;
    private final LocalReplicaHost replicas;
    private final SchedulerCoordinator scheduler;
    private final RouteCoordinator routes = new RouteCoordinator();
    private final ActorRef<ControllerCommand> controller;

    CoreServices(ActorContext<?> context, BrokerResources resources, SharedState shared) {
        this.context = context;
        this.resources = resources;
        this.settings = resources.settings();
        this.shared = shared;

        this.leaderDirectory =
                context.spawn(LeaderDirectory.create(settings.brokerId(), shared.leaders()), "leader-directory");
        LeaderDirectory.connect(leaderDirectory, PeerMessaging.of(context.getSystem()));
        this.scheduler = newScheduler();
        this.groupLimits = new GroupStateMachine.Limits(
                GROUPS_MAX,
                GROUP_MEMBERS_MAX,
                settings.groupOffsetsRetention().toMillis(),
                settings.raft().staleLeaderMillisMax(),
                settings.groupInitialRebalanceDelay().toMillis(),
                GROUP_BYTES_MAX);
        this.shares = newShareCoordinator();
        this.transactions = newTransactionCoordinator();
        this.backgroundWork = new BackgroundWorkMonitoring(
                resources.metrics(), shared.compaction()::failingReplicas, SharedState::monotonicMillis);
        ActorRef<LeaderObserved> leaderObserver = startCoordinators();
        startDiskMonitors();
        this.replicas = new LocalReplicaHost(
                context,
                shared.liveSettings(),
                resources.dataDirectory(),
                shared.metadata(),
                shared.liveness(),
                leaderObserver,
                resources.connections().peers(),
                this::replicaContext);
        PeerMessaging.of(context.getSystem()).start();
        replicas.metadataReplica().tell(ReplicaMessage.Open.INSTANCE);
        this.producerIds = new ProducerIdManager(
                context.getSystem(), replicas.metadataReplica(), shared.metadata(), settings.brokerId());
        this.controller = context.spawn(controllerProxy.behavior(), "controller-proxy");
        startLoadReporter();
    }

    ActorRef<LeaderDirectory.Command> leaderDirectory() {
        return leaderDirectory;
    }

    GroupStateMachine.Limits groupLimits() {
        return groupLimits;
    }

    TransactionCoordinator transactions() {
        return transactions;
    }

    RouteCoordinator routes() {
        return routes;
    }

    ShareCoordinator shares() {
        return shares;
    }

    BackgroundWorkMonitoring backgroundWork() {
        return backgroundWork;
    }

    LedPartitions ledPartitions() {
        return ledPartitions;
    }

    SchedulerCoordinator scheduler() {
        return scheduler;
    }

    ProducerIdManager producerIds() {
        return producerIds;
    }

    LocalReplicaHost replicas() {
        return replicas;
    }

    ActorRef<ControllerCommand> controller() {
        return controller;
    }

    /**
     * Starts the replica manager unless it is running. The data directory must be registered: until then it is unknown
     * whether the directory lacks replicas that the cluster has assigned to this broker.
     */
    void startReplicaManager() {
        if (context.getChild(REPLICA_MANAGER).isPresent()) {
            return;
        }
        context.spawn(
                ReplicaManager.create(
                        settings.brokerId(),
                        shared.metadata(),
                        () -> shared.liveSettings().get().retention(),
                        replicas,
                        leaderDirectory,
                        controller,
                        resources.dataDirectory().replicas(),
                        context.getSystem().dispatchers().lookup(logDispatcher())),
                REPLICA_MANAGER);
    }

    /** Starts to join the Akka cluster, unless that has begun. It runs on Akka's own threads, away from all data. */
    void startMembership(BooleanSupplier hasUnusableReplica, Consumer<MembershipManager.Event> listener) {
        if (context.getChild(MEMBERSHIP).isEmpty()) {
            var services = new MembershipManager.Services(
                    resources.connections().peers(),
                    shared.metadata(),
                    shared.liveness(),
                    () -> !ledPartitions.hasLaggingMembers() && !hasUnusableReplica.getAsBoolean(),
                    replicas.metadataReplica()::tell,
                    replicas::isShardRunning,
                    controllerProxy,
                    controllerBehavior());
            context.spawn(
                    MembershipManager.create(settings.cluster(), resources.rejoinPolicy(), services, listener),
                    MEMBERSHIP,
                    DispatcherSelector.fromConfig("akka.actor.internal-dispatcher"));
        }
    }

    /** Returns the actor to which the local replicas report leader changes. */
    private ActorRef<LeaderObserved> startCoordinators() {
        CoordinatorSettings coordinatorSettings = new CoordinatorSettings(
                shared.metadata(),
                SharedState::monotonicMillis,
                System::currentTimeMillis,
                CoordinatorSettings.Limits.withCheckpointBytes(LocalReplicaHost.GROUPS_SEGMENT_BYTES),
                resources.metrics().capacities(),
                backgroundWork);
        GroupCoordinator groups = new GroupCoordinator(
                groupLimits, AssignorRegistry.discover(), resources.authorizer(shared.metadata()::current));
        ActorRef<CoordinatorManager.Command> coordinators = context.spawn(
                CoordinatorManager.create(
                        leaderDirectory, List.of(groups, transactions, shares, scheduler, routes), coordinatorSettings),
                "coordinators");
        Behavior<LeaderObserved> forwarder = Behaviors.receiveMessage(observed -> {
            coordinators.tell(new CoordinatorManager.Observed(observed));
            return Behaviors.same();
        });
        return context.spawn(forwarder, "leader-observer");
    }

    private ShareCoordinator newShareCoordinator() {
        ShareMeters meters = resources.metrics().shares();
        ShareCoordinator coordinator = new ShareCoordinator(
                ShareLimits.DEFAULT, settings.brokerId(), shared.clocks()::agreedMillis, meters::record);
        meters.registerGauges(coordinator);
        return coordinator;
    }

    private TransactionCoordinator newTransactionCoordinator() {
        TransactionMeters meters = resources.metrics().transactions();
        TransactionCoordinator coordinator = new TransactionCoordinator(
                TransactionStateMachine.Limits.withIdExpiration(
                        settings.transactions().idExpiration().toMillis()),
                settings.brokerId(),
                System::currentTimeMillis,
                meters::recordEnded);
        meters.registerGauges(
                coordinator::inProgress, () -> coordinator.oldestAgeMillis(SharedState.monotonicMillis()));
        return coordinator;
    }

    private void startDiskMonitors() {
        context.spawn(
                DiskMonitor.create(
                        settings.diskReserve(),
                        () -> Files.getFileStore(resources.dataDirectory().path())
                                .getUsableSpace(),
                        shared.diskReport()),
                "disk-watch",
                logDispatcher());
        if (settings.scrubBytesPerSecond() > 0) {
            context.spawn(
                    Scrubber.create(shared.openLogs(), settings.scrubBytesPerSecond(), settings.scrubInterval()),
                    "scrubber",
                    logDispatcher());
        }
    }

    private SchedulerCoordinator newScheduler() {
        SchedulerClock clock = new SchedulerClock() {
            @Override
            public long lowerMillis() {
                return shared.clocks().retentionMillis(brokers());
            }

            @Override
            public long upperMillis() {
                return shared.clocks().upperMedianMillis(brokers());
            }

            private int brokers() {
                return shared.metadata().current().knownBrokers().size();
            }
        };
        SchedulerMeters meters = resources.metrics().scheduler();
        // Disk space is freed in whole segments, so copying payloads for less garbage would gain nothing.
        SchedulerStateMachine.Limits limits = new SchedulerStateMachine.Limits(
                settings.scheduling().pendingMax(),
                settings.scheduling().cleanupInterval().toMillis(),
                Math.min(LocalReplicaHost.PAYLOAD_SEGMENT_BYTES, settings.log().segmentBytes()));
        SchedulerCoordinator coordinator = new SchedulerCoordinator(limits, clock, meters);
        meters.registerPending(coordinator::pending);
        return coordinator;
    }

    private ReplicaContext replicaContext(PeerRouter router) {
        return new ReplicaContext(
                Disk.in(resources.dataDirectory().replicas(), shared.diskReport()::space),
                shared.openLogs(),
                ledPartitions,
                settings.raft(),
                settings.log(),
                shared.caches(),
                router,
                resources.connections().peers(),
                new ElectionLimiter(),
                new ReassignmentThrottle(() -> shared.liveSettings().get().reassignmentBytesPerSecond()),
                resources.metrics().replicas(),
                SharedState::monotonicMillis,
                shared.clocks()::agreedMillis);
    }

    private Behavior<ControllerCommand> controllerBehavior() {
        return Controller.create(
                settings.brokerId(),
                replicas.metadataReplica()::tell,
                replicas,
                shared.metadata(),
                shared.liveness(),
                shared.liveSettings(),
                resources::clusterId,
                Clock.systemUTC());
    }

    private void startLoadReporter() {
        context.spawn(
                LoadReporter.create(
                        settings.brokerId(),
                        ledPartitions,
                        () -> shared.diskReport().space() != DiskSpace.NORMAL,
                        controller,
                        settings.leaderBalance().reportInterval(),
                        System::nanoTime),
                "load-reporter");
    }

    private static DispatcherSelector logDispatcher() {
        return DispatcherSelector.fromConfig(ReplicaContext.LOG_DISPATCHER);
    }
}
