package io.millrace.broker;

import akka.actor.CoordinatedShutdown;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.api.Apis;
import io.millrace.api.admin.PartitionShares;
import io.millrace.api.health.ClockMonitor;
import io.millrace.api.health.FileDescriptors;
import io.millrace.api.health.Finding;
import io.millrace.api.health.HealthMonitor;
import io.millrace.api.health.HealthService;
import io.millrace.api.health.Problem;
import io.millrace.api.health.Readiness;
import io.millrace.api.memory.ResponseMemoryPool;
import io.millrace.api.metadata.TopicLookup;
import io.millrace.api.metrics.BrokerGauges;
import io.millrace.api.metrics.RequestMeters;
import io.millrace.api.metrics.StatusExchange;
import io.millrace.api.request.AccessControl;
import io.millrace.api.tracing.OpenTelemetryWriteTracer;
import io.millrace.broker.listener.http.BrowserSessions;
import io.millrace.broker.listener.http.ManagementBackend;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.Endpoint;
import io.millrace.coordinator.group.GroupCoordinatorClient;
import io.millrace.coordinator.group.GroupLagCache;
import io.millrace.coordinator.route.RouteWorker;
import io.millrace.coordinator.scheduler.PayloadStore;
import io.millrace.coordinator.scheduler.SchedulerClient;
import io.millrace.coordinator.scheduler.SchedulerEffects;
import io.millrace.coordinator.share.DeadLetterTopics;
import io.millrace.coordinator.transaction.MarkerWriter;
import io.millrace.coordinator.transaction.OrphanedTransactionResolver;
import io.millrace.coordinator.transaction.TransactionCoordinatorClient;
import io.millrace.coordinator.transfer.BackgroundAccess;
import io.millrace.coordinator.transfer.InternalProducer;
import io.millrace.coordinator.transfer.PartitionReader;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.CapacityRegistry;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.cluster.controller.LeaderTransferClient;
import io.millrace.node.cluster.controller.ProducerIdManager;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.LiveSettings;
import io.millrace.node.routing.InspectionService;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.ReplicaInspector;
import io.millrace.node.routing.RequestRouter;
import io.millrace.node.routing.WriteTracer;
import io.millrace.node.security.authentication.Authenticator;
import io.millrace.node.security.authentication.ClusterAuthenticator;
import io.millrace.node.security.quota.QuotaMetrics;
import io.millrace.node.security.quota.QuotaScheduler;
import io.millrace.node.security.quota.Quotas;
import io.millrace.node.security.tls.BrokerTls;
import io.millrace.partition.dispatch.ClientDispatchers;
import io.millrace.partition.raft.transport.PeerMessaging;
import io.millrace.partition.raft.transport.PeerRoute;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.Version;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.UUID;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The wiring of the services that handle requests from clients and operators, on top of the {@link CoreServices}:
 * request routers, health checks, gauges, and the backends of the gRPC and HTTP listeners. It binds no port.
 *
 * <p>Confined to the {@link BrokerGuardian} actor, whose context spawns the actors.
 */
final class RequestServices {
    record Started(Apis apis, HealthService health) {}

    private final ActorContext<?> context;
    private final BrokerResources resources;
    private final BrokerSettings settings;
    private final SharedState shared;
    private final CoreServices core;

    private RequestServices(ActorContext<?> context, BrokerResources resources, SharedState shared, CoreServices core) {
        this.context = context;
        this.resources = resources;
        this.settings = resources.settings();
        this.shared = shared;
        this.core = core;
    }

    /** Starts the services, and completes the HTTP listener's backend. */
    static Started start(ActorContext<?> context, BrokerResources resources, SharedState shared, CoreServices core) {
        return new RequestServices(context, resources, shared, core).startAll();
    }

    private Started startAll() {
        ActorSystem<Void> system = context.getSystem();
        LiveSettings liveSettings = shared.liveSettings();
        PartitionGateway gateway = startGateway();
        InspectionService inspection = startInspection();
        HealthService health = startHealthChecks(inspection);
        ControllerClient topicChanges = new ControllerClient(
                system, core.controller(), () -> shared.metadata().current().appliedIndex());
        TopicLookup topics = new TopicLookup(shared.metadata()::current, resources.readiness());
        GroupCoordinatorClient groups =
                new GroupCoordinatorClient(topics::metadata, gateway, topicChanges, core.groupLimits());
        ProducerIdManager producerIds = core.producerIds();
        TransactionCoordinatorClient transactions = new TransactionCoordinatorClient(
                topics::metadata,
                gateway,
                topicChanges,
                producerIds,
                Math.toIntExact(settings.transactions().maxTimeout().toMillis()));
        core.transactions().connect(new MarkerWriter(topics::metadata, gateway, groups, shared.clocks()::latestMillis));
        InternalProducer producer = new InternalProducer(
                topics::metadata,
                gateway,
                shared.leaders(),
                () -> liveSettings.get().messageBytesMax(),
                settings.requestBytesMax(),
                shared.clocks()::latestMillis);
        PartitionReader reader = new PartitionReader(topics::metadata, gateway);
        Quotas quotas = createQuotas();
        connectBackgroundWork(topics::metadata, reader, producer, topicChanges, quotas);
        startOrphanCheck(gateway, transactions, groups);
        PayloadStore payloads = new PayloadStore(topics::metadata, gateway, reader);
        core.scheduler()
                .connect(new SchedulerEffects(
                        topics::metadata, payloads, producer, topicChanges, core.backgroundWork()));
        SchedulerClient schedulers = new SchedulerClient(topics::metadata, gateway, topicChanges, payloads);
        registerClusterCapacities(schedulers, topicChanges, inspection);
        ResponseMemoryPool responseMemory =
                new ResponseMemoryPool(() -> liveSettings.get().clientListener().responseBytesMax(), quotas::owner);

        GroupLagCache lags = GroupLagCache.of(groups, this::isLedLocally, SharedState::monotonicMillis);
        Apis.Backend backend = new Apis.Backend(
                newAuthenticator(),
                resources.tls(),
                new AccessControl(resources.authorizer(topics::metadata), resources.audit()),
                quotas,
                shared.metadata()::current,
                resources.metrics()::scrape,
                resources.dataDirectory()::clusterId,
                topics,
                gateway,
                reader,
                shared.leaders(),
                core.ledPartitions(),
                topicChanges,
                new LeaderTransferClient(system, core.controller()),
                producerIds,
                schedulers,
                groups,
                transactions,
                inspection,
                shared.liveness()::isAlive,
                this::isSuspected,
                health,
                new StatusExchange(context, health, resources.metrics().requests(), lags),
                shared.diskReport(),
                responseMemory,
                shared.clocks()::latestMillis,
                resources.metrics().requests()::recordError);
        resources.metrics().requests().registerAuthenticationFailures(ClusterAuthenticator.MECHANISMS);
        Apis apis = Apis.create(liveSettings, backend, ClientDispatchers.requests(system));
        registerGauges(gateway, apis, health, lags);
        List.<Supplier<CapacityUsage>>of(reader::usage, producer::usage, apis.fetch()::filterBacklog)
                .forEach(resources.metrics().capacities()::register);
        BrowserSessions sessions = new BrowserSessions(
                settings.brokerId() + "-" + settings.http().advertised().port(), SharedState::monotonicMillis);
        registerCapacities(gateway, apis, sessions);
        resources
                .management()
                .initialize(new ManagementBackend.Components(
                        apis, resources.readiness(), settings.http().allowsChanges(), sessions));
        return new Started(apis, health);
    }

    private void connectBackgroundWork(
            Supplier<ClusterMetadata> metadata,
            PartitionReader reader,
            InternalProducer producer,
            ControllerClient controller,
            Quotas quotas) {
        BackgroundAccess access = new BackgroundAccess(resources.authorizer(metadata), metadata, quotas);
        DeadLetterTopics deadLetters = new DeadLetterTopics(metadata, controller);
        core.routes().connect(new RouteWorker(reader, producer, deadLetters, access, error -> error.describe()
                .message()));
        resources.metrics().registerRoutes(core.routes());
        core.shares().connect(metadata, reader, producer, controller, access);
    }

    private void registerClusterCapacities(
            SchedulerClient schedulers, ControllerClient controller, InspectionService inspection) {
        CapacityRegistry registry = resources.metrics().capacities();
        registry.register(controller::usage);
        registry.register(inspection::usage);
        Supplier<ClusterMetadata> metadata = shared.metadata()::current;
        registry.register(
                () -> schedulers.usage(metadata.get(), settings.scheduling().pendingMax()));
        registry.register(() -> PartitionShares.of(metadata.get()).usage());
    }

    private Authenticator newAuthenticator() {
        Optional<BrokerTls> tls = resources.tls();
        if (tls.isEmpty()) {
            return Authenticator.DISABLED;
        }
        ClusterAuthenticator.FailureListener failures = (claimedName, mechanism, client, problem) -> {
            resources.metrics().requests().recordAuthenticationFailure(mechanism);
            resources.audit().authenticationFailed(claimedName, mechanism, client, problem);
        };
        return new ClusterAuthenticator(
                settings.security(),
                new ClusterAuthenticator.Sources(
                        () -> shared.metadata().current().security(),
                        () -> resources.readiness().require(Readiness.Condition.METADATA),
                        tls.get()::principalOf,
                        tls.get().revocations()::contains,
                        System::currentTimeMillis,
                        failures));
    }

    private Quotas createQuotas() {
        RequestMeters meters = resources.metrics().requests();
        LiveSettings liveSettings = shared.liveSettings();
        return new Quotas(
                () -> shared.metadata().current().security().quotas(),
                resources.authorizer(shared.metadata()::current)::isSuperUser,
                () -> Math.max(
                        liveSettings.get().clientListener().pendingBytesMax() / 2, 2L * settings.requestBytesMax()),
                QuotaScheduler.system(ClientDispatchers.requests(context.getSystem())),
                new QuotaMetrics(
                        meters::recordProduceThrottle, meters::recordFetchThrottle, meters::recordConnectionOverQuota));
    }

    private PartitionGateway startGateway() {
        List<ActorRef<RequestRouter.Command>> routers = new ArrayList<>();
        for (int i = 0; i < settings.clientListener().routers(); i++) {
            routers.add(context.spawn(
                    RequestRouter.create(
                            shared.leaders(),
                            core.leaderDirectory(),
                            core.replicas(),
                            this::clientAddressOf,
                            SharedState::monotonicMillis),
                    "request-router-" + i));
        }
        LiveSettings liveSettings = shared.liveSettings();
        return new PartitionGateway(
                routers,
                SharedState::monotonicMillis,
                () -> liveSettings.get().clientListener().pendingBytesMax(),
                () -> liveSettings.get().clientListener().pendingRequestsMax(),
                resources.metrics().requests(),
                startTracer(),
                ClientDispatchers.requests(context.getSystem()),
                resources.authorizer(shared.metadata()::current)::isSuperUser);
    }

    private WriteTracer startTracer() {
        if (!settings.tracing().enabled()) {
            return WriteTracer.NONE;
        }
        var tracer = OpenTelemetryWriteTracer.exporting(
                settings, error -> error.reason().name());
        CoordinatedShutdown.get(context.getSystem())
                .addTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate(), "export-spans", tracer::shutDown);
        return tracer;
    }

    private void startOrphanCheck(
            PartitionGateway gateway, TransactionCoordinatorClient transactions, GroupCoordinatorClient groups) {
        OrphanedTransactionResolver resolver = new OrphanedTransactionResolver(
                core.ledPartitions(),
                this::isLedLocally,
                gateway,
                transactions,
                groups,
                shared.clocks()::latestMillis,
                resources.metrics().transactions().orphanCounter());
        Duration interval = settings.transactions().orphanCheckInterval();
        context.spawn(
                Behaviors.<Runnable>withTimers(timers -> {
                    timers.startTimerWithFixedDelay(resolver::check, interval);
                    return Behaviors.receiveMessage(check -> {
                        check.run();
                        return Behaviors.same();
                    });
                }),
                "orphaned-transactions");
    }

    private InspectionService startInspection() {
        ActorSystem<Void> system = context.getSystem();
        return new InspectionService(
                shared.leaders(),
                core.leaderDirectory(),
                context.spawn(
                        ReplicaInspector.create(core.replicas()),
                        "replica-inspector",
                        DispatcherSelector.fromConfig(ClientDispatchers.COORDINATORS)),
                behavior -> system.systemActorOf(behavior, "leaders-awaited-" + UUID.randomUUID(), Props.empty()),
                ClientDispatchers.requests(system));
    }

    private HealthService startHealthChecks(InspectionService inspection) {
        ClockMonitor.connect(
                context.spawn(ClockMonitor.create(settings.brokerId(), shared.clocks()), "clock-watch"),
                PeerMessaging.of(context.getSystem()));
        TlsMonitoring tls = new TlsMonitoring(settings, resources.tls());
        tls.register(resources.metrics().tls());
        List<Supplier<List<Finding>>> checks = new ArrayList<>();
        checks.add(() -> resources.metrics().capacities().fullest().stream()
                .filter(CapacityUsage::isLow)
                .map(usage -> new Finding(Problem.CAPACITY_LOW, usage.name(), usage.describe()))
                .toList());
        checks.add(core.backgroundWork()::findings);
        checks.add(() -> tls.findings(Instant.now()));
        checks.add(() -> core.routes().load().denied().stream()
                .map(name -> new Finding(Problem.ROUTE_NOT_AUTHORIZED, "route " + name, "its owner lacks a right"))
                .toList());
        HealthMonitor.Sources sources = new HealthMonitor.Sources(
                settings.brokerId(),
                resources.readiness(),
                shared.metadata(),
                shared.liveness()::isAlive,
                shared.leaders(),
                inspection,
                resources.metrics().replicas()::isQuiesced,
                settings.diskReserve(),
                shared.diskReport(),
                FileDescriptors::ofProcess,
                resources.connections().limits()::reached,
                List.copyOf(checks),
                resources.connections().peers()::routes,
                shared.clocks());
        return new HealthService(sources, Clock.systemUTC(), behavior -> context.spawn(behavior, "health-watch"));
    }

    private void registerCapacities(PartitionGateway gateway, Apis apis, BrowserSessions sessions) {
        CapacityRegistry registry = resources.metrics().capacities();
        registry.register(sessions::usage);
        Stream<Capacity> ofApis = Stream.of(
                apis.responseMemory().capacity(),
                apis.fetch().capacity(),
                apis.consume().capacity(),
                apis.queues().streams().capacity(),
                apis.traces().capacity(),
                apis.security().capacity(),
                apis.admin().capacity());
        Stream.concat(gateway.capacities().stream(), ofApis).forEach(capacity -> registry.register(capacity::usage));
    }

    private void registerGauges(PartitionGateway gateway, Apis apis, HealthService health, GroupLagCache lags) {
        BrokerGauges.Sources sources = new BrokerGauges.Sources(
                settings.brokerId(),
                Version.TEXT,
                resources.readiness(),
                shared.metadata(),
                shared.leaders(),
                shared.liveness()::isAlive,
                gateway,
                apis.responseMemory()::bytes,
                apis.consume()::streamCount,
                shared.caches()::sizeBytes,
                shared.openLogs(),
                core.ledPartitions(),
                settings.diskReserve(),
                shared.diskReport(),
                resources.connections().peers(),
                health,
                lags);
        resources.metrics().registerGauges(sources);
        resources.metrics().requests().observeFilterFailures(apis.fetch()::filterFailures);
    }

    /** Called from any thread. */
    private Optional<String> clientAddressOf(int brokerId, String listener) {
        return shared.metadata()
                .current()
                .broker(brokerId)
                .flatMap(broker -> broker.endpoint(listener))
                .map(Endpoint::toString);
    }

    /** Called from any thread. */
    private boolean isLedLocally(PartitionKey partition) {
        return shared.leaders()
                .leaderOf(partition)
                .filter(leader -> leader.broker().equals(OptionalInt.of(settings.brokerId())))
                .isPresent();
    }

    /** Called from any thread. */
    private boolean isSuspected(int brokerId) {
        PeerRoute route = resources.connections().peers().routes().get(brokerId);
        return route != null && route.suspected();
    }
}
