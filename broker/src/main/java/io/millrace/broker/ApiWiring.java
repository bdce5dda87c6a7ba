package io.millrace.broker;

import akka.actor.typed.javadsl.ActorContext;
import io.millrace.common.dispatch.ClientDispatchers;
import io.millrace.common.dispatch.Tenant;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.group.GroupLagCache;
import io.millrace.coordinator.share.ShareCoordinatorClient;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.CapacityRegistry;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.capacity.Owner;
import io.millrace.node.cluster.controller.LeaderTransferClient;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.lifecycle.StoredReplicas;
import io.millrace.node.security.authentication.Authenticator;
import io.millrace.node.security.authentication.ClusterAuthenticator;
import io.millrace.node.security.tls.BrokerTls;
import io.millrace.protocol.Version;
import io.millrace.raft.transport.PeerMessaging;
import io.millrace.requests.Apis;
import io.millrace.requests.backlog.BacklogReader;
import io.millrace.requests.health.ClockMonitor;
import io.millrace.requests.health.CopierReports;
import io.millrace.requests.health.FileDescriptors;
import io.millrace.requests.health.Finding;
import io.millrace.requests.health.HealthMonitor;
import io.millrace.requests.health.HealthService;
import io.millrace.requests.health.OverloadHealth;
import io.millrace.requests.health.Problem;
import io.millrace.requests.health.Readiness;
import io.millrace.requests.health.StandbyHealth;
import io.millrace.requests.health.StorageHealth;
import io.millrace.requests.health.TieringHealth;
import io.millrace.requests.inspection.BrokerDetailsExchange;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.metrics.BrokerGauges;
import io.millrace.requests.metrics.QueueProbe;
import io.millrace.requests.metrics.StatusExchange;
import io.millrace.requests.recovery.LogSurveyor;
import io.millrace.requests.request.AccessControl;
import java.time.Clock;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The wiring of the module {@code api}: the operations, health checks and gauges. It binds no port.
 *
 * <p>Thread-safe after the {@link BrokerGuardian} actor has created it.
 */
final class ApiWiring {
    final Apis apis;
    final HealthService health;

    private final CopierReports copierReports = new CopierReports(NodeWiring::monotonicMillis);
    private final ActorContext<?> context;
    private final ProcessResources resources;
    private final BrokerSettings settings;
    private final NodeWiring node;
    private final CoordinatorWiring coordinators;
    private final GroupLagCache lags;
    private final Executor executor;
    private final BacklogReader backlogs;

    ApiWiring(ActorContext<?> context, ProcessResources resources, NodeWiring node, CoordinatorWiring coordinators) {
        this.context = context;
        this.resources = resources;
        this.settings = resources.settings;
        this.node = node;
        this.coordinators = coordinators;
        this.lags =
                GroupLagCache.of(coordinators.groups.as(Owner.NONE), node::isLedLocally, NodeWiring::monotonicMillis);
        this.executor = ClientDispatchers.requests(context.getSystem());
        this.backlogs =
                new BacklogReader(node.topics::metadata, coordinators.reader, coordinators.schedulers, executor);
        OverloadHealth overload = new OverloadHealth(settings.brokerId());
        this.health = startHealthChecks(overload);
        this.apis = Apis.create(node.liveSettings, newBackend(), executor);
        resources.metrics.requests().registerAuthenticationFailures(ClusterAuthenticator.MECHANISMS);
        registerGauges();
        registerQueueMetrics();
        registerCapacities();
        OverloadMonitoring.register(overload, resources, apis.responseMemory());
    }

    private Apis.Backend newBackend() {
        ResponseMemoryPool responseMemory = new ResponseMemoryPool(
                node.memory.inFlight(),
                () -> node.liveSettings.get().clientListener().responseBytesMax(),
                node.quotas::owner,
                node.connectionBytes);
        node.quotas.chargeClientIdsTo(node.memory.localState());
        return new Apis.Backend(
                newAuthenticator(),
                resources.tls(),
                new AccessControl(
                        node.authorizer(this::currentMetadata),
                        resources.audit,
                        () -> node.topics.metadata().role()),
                node.quotas,
                resources.metrics.capacities(),
                node.metadata::current,
                () -> resources.metrics.sampleAndScrape(Tenant.current().on(executor)),
                resources.dataDirectory::clusterId,
                node.topics,
                node.gateway,
                coordinators.reader,
                node.leaders,
                node.ledPartitions,
                node.controllerClient,
                node.topicMemory,
                node.metadataReader,
                copierReports,
                new LeaderTransferClient(context.getSystem(), node.controller),
                node.producerIds,
                coordinators.schedulers,
                backlogs,
                coordinators.groups,
                coordinators.transactions,
                coordinators.schemas,
                coordinators.schemaResolver,
                node.inspection,
                node.liveness::isAlive,
                node::isSuspected,
                node.liveness,
                health,
                new StatusExchange(
                        context,
                        health,
                        resources.metrics.requests(),
                        lags,
                        () -> node.metadata.current().brokers().size()),
                new BrokerDetailsExchange(context, node.liveSettings, node.diskReport),
                new LogSurveyor(
                        context,
                        settings.brokerId(),
                        node.metadata::current,
                        new StoredReplicas(node.replicas.registry())),
                node.diskReport,
                node.tiering,
                responseMemory,
                node.clocks::latestMillis,
                resources.metrics.requests()::recordError);
    }

    private void registerQueueMetrics() {
        var gateway = node.gateway.as(Owner.NONE).withoutMetrics();
        resources.metrics.registerQueues(new QueueProbe(
                node.metadata::current,
                coordinators.shares,
                new ShareCoordinatorClient(node.metadata::current, gateway, node.controllerClient),
                backlogs,
                gateway::nowMillis,
                executor));
    }

    /** Throws {@code BROKER_NOT_READY} while the users and ACL rules may be out of date. */
    private ClusterMetadata currentMetadata() {
        resources.readiness.require(Readiness.Condition.PROGRESS);
        return node.topics.metadata();
    }

    private Authenticator newAuthenticator() {
        Optional<BrokerTls> tls = resources.tls();
        if (tls.isEmpty()) {
            return Authenticator.DISABLED;
        }
        ClusterAuthenticator.FailureListener failures = (claimedName, mechanism, client, problem) -> {
            resources.metrics.requests().recordAuthenticationFailure(mechanism);
            resources.audit.authenticationFailed(claimedName, mechanism, client, problem);
        };
        return new ClusterAuthenticator(
                settings.security(),
                new ClusterAuthenticator.Sources(
                        () -> node.metadata.current().security(),
                        () -> node.metadata.current().featureLevel(),
                        this::currentMetadata,
                        tls.get()::principalOf,
                        tls.get().revocations()::contains,
                        System::currentTimeMillis,
                        failures));
    }

    private HealthService startHealthChecks(OverloadHealth overload) {
        ClockMonitor.connect(
                context.spawn(ClockMonitor.create(settings.brokerId(), node.clocks), "clock-watch"),
                PeerMessaging.of(context.getSystem()));
        TlsMonitoring tls = new TlsMonitoring(settings, resources.tls());
        tls.register(resources.metrics.tls());
        List<Supplier<List<Finding>>> checks = new ArrayList<>();
        checks.add(() -> resources.metrics.capacities().fullest().stream()
                .filter(CapacityUsage::isLow)
                .map(usage -> new Finding(Problem.CAPACITY_LOW, usage.name(), usage.describe()))
                .toList());
        checks.add(() -> StorageHealth.quotaFindings(node.quotas.storage().usages()));
        checks.add(coordinators.backgroundWork::findings);
        checks.add(coordinators::evictionFindings);
        checks.add(coordinators::retentionFindings);
        checks.add(() -> coordinators
                .shares
                .fullGroups()
                .map(name -> new Finding(Problem.QUEUE_MEMORY_FULL, "share group " + name, "its memory is full"))
                .toList());
        checks.add(() -> coordinators
                .shares
                .groupsWithFailingExpressions()
                .map(name -> new Finding(
                        Problem.QUEUE_EXPRESSION_FAILING, "share group " + name, "an expression fails on its records"))
                .toList());
        checks.add(() -> resources.progress.problems().entrySet().stream()
                .map(broker -> new Finding(
                        broker.getValue().isWithdrawn() ? Problem.BROKER_WITHDRAWN : Problem.BROKER_STALLED,
                        "broker " + broker.getKey(),
                        broker.getValue().problem()))
                .toList());
        checks.add(() -> node.liveness.current().ids().stream()
                .filter(node.liveness::isCatchingUp)
                .map(broker -> new Finding(
                        Problem.BROKER_CATCHING_UP,
                        "broker " + broker,
                        "some of its replicas have not caught up since its start"))
                .toList());
        checks.add(() -> resources.auditOutput.stalledDestinations().stream()
                .map(name -> new Finding(Problem.LOGGING_STALLED, "broker " + settings.brokerId(), name + " hangs"))
                .toList());
        checks.add(() -> TieringHealth.findings(
                settings.brokerId(),
                node.metadata.current(),
                node.tiering.storeProblem(),
                node.tiering.leaders(),
                node.ledPartitions));
        checks.add(() -> StorageHealth.findings(
                node.metadata.current(), node.liveness::isAlive, node.openLogs.dataLosses(), node.orphans.orphans()));
        StandbyHealth standby = new StandbyHealth(copierReports);
        checks.add(() -> standby.findings(node.metadata.current().role(), NodeWiring.monotonicMillis()));
        checks.add(() -> tls.findings(Instant.now()));
        checks.add(() -> overload.findings(NodeWiring.monotonicMillis()));
        checks.add(() -> coordinators.routes.load().denied().stream()
                .map(name -> new Finding(Problem.ROUTE_NOT_AUTHORIZED, "route " + name, "its owner lacks a right"))
                .toList());
        HealthMonitor.Sources sources = new HealthMonitor.Sources(
                settings.brokerId(),
                resources.readiness,
                node.metadata,
                node.liveness::isAlive,
                node.leaders::leaderOf,
                node.inspection,
                replica -> resources.metrics.replicas().isQuiesced(replica)
                        || node.replicas.registry().isPassive(replica),
                settings.diskReserve(),
                node.diskReport,
                node.storage::describeLargestOwner,
                FileDescriptors::ofProcess,
                resources.listeners.limits()::reached,
                List.copyOf(checks),
                resources.listeners.peers()::routes,
                node.clocks);
        return new HealthService(sources, Clock.systemUTC(), behavior -> context.spawn(behavior, "health-watch"));
    }

    private void registerCapacities() {
        CapacityRegistry registry = resources.metrics.capacities();
        registry.register(apis.fetch()::filterBacklog);
        registry.register(apis.schemas()::backlog);
        registry.register(apis.responseMemory()::usage);
        registry.register(node.quotas::delayed);
        Stream<Capacity> ofApis = Stream.of(
                apis.leaderReads().capacity().join(node.memory.localState()),
                apis.traces().capacity(),
                apis.security().capacity(),
                apis.admin().capacity());
        ofApis.forEach(capacity -> registry.register(capacity::usage));
    }

    private void registerGauges() {
        BrokerGauges.Sources sources = new BrokerGauges.Sources(
                settings.brokerId(),
                Version.TEXT,
                resources.readiness,
                node.metadata,
                node.leaders,
                node.liveness::isAlive,
                node.gateway,
                apis.responseMemory()::bytes,
                apis.consume()::streamCount,
                node.caches::sizeBytes,
                node.openLogs,
                node.replicas.registry(),
                node.ledPartitions,
                settings.diskReserve(),
                node.diskReport,
                resources.listeners.peers(),
                health,
                lags);
        resources.metrics.registerGauges(sources);
        resources.metrics.registerTiering(node.tiering);
        resources.metrics.registerStorage(node.quotas.storage());
        resources.metrics.registerStandby(() -> node.metadata.current().role(), copierReports);
        resources.metrics.requests().observeFilterFailures(apis.fetch()::filterFailures);
        resources.metrics.requests().observeSchemaRefusals(apis.produce()::schemaRefusals);
    }
}
