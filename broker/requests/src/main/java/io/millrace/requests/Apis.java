package io.millrace.requests;

import io.millrace.controller.liveness.BrokerLiveness;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.group.GroupCoordinatorClient;
import io.millrace.coordinator.route.RouteCoordinatorClient;
import io.millrace.coordinator.scheduler.SchedulerClient;
import io.millrace.coordinator.schema.SchemaArchive;
import io.millrace.coordinator.schema.SchemaCoordinatorClient;
import io.millrace.coordinator.schema.SchemaResolver;
import io.millrace.coordinator.share.ReaderLookup;
import io.millrace.coordinator.share.ShareCoordinatorClient;
import io.millrace.coordinator.transaction.TransactionCoordinatorClient;
import io.millrace.coordinator.transfer.PartitionReader;
import io.millrace.coordinator.transfer.TargetRules;
import io.millrace.node.capacity.CapacityRegistry;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.PerOwner;
import io.millrace.node.capacity.TopicMemory;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.cluster.controller.LeaderTransferClient;
import io.millrace.node.cluster.controller.MetadataReader;
import io.millrace.node.cluster.controller.ProducerIdManager;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.LiveSettings;
import io.millrace.node.replicas.BrokerTiering;
import io.millrace.node.routing.InspectionClient;
import io.millrace.node.routing.LeaderView;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.security.authentication.Authenticator;
import io.millrace.node.security.quota.Quotas;
import io.millrace.node.security.tls.BrokerTls;
import io.millrace.node.storage.DiskReport;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.requests.admin.AdminApi;
import io.millrace.requests.admin.ClusterAdminApi;
import io.millrace.requests.admin.ClusterApi;
import io.millrace.requests.admin.HoldingReaders;
import io.millrace.requests.admin.RecordDeletion;
import io.millrace.requests.admin.StalledWriteApi;
import io.millrace.requests.admin.StopCheckApi;
import io.millrace.requests.backlog.BacklogReader;
import io.millrace.requests.consume.ConsumeApi;
import io.millrace.requests.fetch.FetchApi;
import io.millrace.requests.fetch.LeaderReadApi;
import io.millrace.requests.fetch.ReplicaSelector;
import io.millrace.requests.group.ClassicGroupApi;
import io.millrace.requests.group.CommitQuota;
import io.millrace.requests.group.ConsumerGroupApi;
import io.millrace.requests.group.GroupApi;
import io.millrace.requests.group.GroupOffsetsApi;
import io.millrace.requests.group.TransactionalCommits;
import io.millrace.requests.health.CopierReports;
import io.millrace.requests.health.HealthService;
import io.millrace.requests.inspection.BrokerDetailsExchange;
import io.millrace.requests.inspection.InspectionApi;
import io.millrace.requests.memory.RequestMemoryPool;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.metadata.HighWatermarkCache;
import io.millrace.requests.metadata.LeaderHints;
import io.millrace.requests.metadata.MetadataApi;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.metrics.StatusExchange;
import io.millrace.requests.produce.ProduceApi;
import io.millrace.requests.produce.ProduceValidator;
import io.millrace.requests.produce.ProducerIdApi;
import io.millrace.requests.produce.SchemaValidator;
import io.millrace.requests.produce.WriteServices;
import io.millrace.requests.recovery.LogSurveyor;
import io.millrace.requests.recovery.RecoveryApi;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.ExceptionMapper;
import io.millrace.requests.request.RequestTimeouts;
import io.millrace.requests.route.RouteApi;
import io.millrace.requests.scheduler.ScheduleValidator;
import io.millrace.requests.scheduler.SchedulerApi;
import io.millrace.requests.schema.SchemaApi;
import io.millrace.requests.security.SecurityApi;
import io.millrace.requests.security.UsageApi;
import io.millrace.requests.share.QueueApis;
import io.millrace.requests.share.ShareBackend;
import io.millrace.requests.standby.StandbyApi;
import io.millrace.requests.standby.StateCopyApi;
import io.millrace.requests.trace.TraceApi;
import io.millrace.requests.transaction.TransactionApi;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * All operations of a broker, as the listeners see them. Thread-safe.
 *
 * @param access authorizes the few requests that a listener serves itself
 * @param errors converts the failure of an operation to the error for the client, and counts it
 * @param clusterId supplies the cluster id, which is empty until this broker has found its cluster
 */
public record Apis(
        ProduceApi produce,
        ProducerIdApi producerIds,
        FetchApi fetch,
        LeaderReadApi leaderReads,
        MetadataApi metadata,
        SchedulerApi scheduler,
        GroupApi groups,
        ConsumerGroupApi consumerGroups,
        ClassicGroupApi classicGroups,
        GroupOffsetsApi groupOffsets,
        ConsumeApi consume,
        QueueApis queues,
        StateCopyApi stateCopies,
        TraceApi traces,
        TransactionApi transactions,
        AdminApi admin,
        ClusterAdminApi clusterAdmin,
        StopCheckApi stopCheck,
        RecoveryApi recovery,
        StalledWriteApi stalledWrites,
        ClusterApi cluster,
        InspectionApi inspection,
        RouteApi routes,
        SchemaApi schemas,
        StandbyApi standby,
        SecurityApi security,
        UsageApi usage,
        Authenticator authenticator,
        AccessControl access,
        Quotas quotas,
        ExceptionMapper errors,
        ResponseMemoryPool responseMemory,
        Supplier<Optional<String>> clusterId) {

    /**
     * The dependencies of the operations.
     *
     * @param metrics supplies all metrics in the Prometheus text format
     * @param clusterId supplies the cluster id, which is empty until this broker has found its cluster
     * @param errors receives the reason of each error that is returned to a client
     */
    public record Backend(
            Authenticator authenticator,
            Optional<BrokerTls> tls,
            AccessControl access,
            Quotas quotas,
            CapacityRegistry capacities,
            Supplier<ClusterMetadata> metadata,
            Supplier<CompletionStage<String>> metrics,
            Supplier<Optional<String>> clusterId,
            TopicLookup topics,
            PartitionGateway gateway,
            PerOwner<PartitionReader> reader,
            LeaderView leaders,
            LedPartitions ledPartitions,
            ControllerClient controllerClient,
            TopicMemory topicMemory,
            MetadataReader metadataReader,
            CopierReports copierReports,
            LeaderTransferClient leaderTransfers,
            ProducerIdManager producerIds,
            SchedulerClient schedulers,
            BacklogReader backlogs,
            PerOwner<GroupCoordinatorClient> groups,
            PerOwner<TransactionCoordinatorClient> transactions,
            SchemaCoordinatorClient schemas,
            SchemaResolver schemaResolver,
            InspectionClient inspection,
            IntPredicate alive,
            IntPredicate suspected,
            BrokerLiveness liveness,
            HealthService health,
            StatusExchange statuses,
            BrokerDetailsExchange brokerDetails,
            LogSurveyor surveyor,
            DiskReport disk,
            BrokerTiering tiering,
            ResponseMemoryPool responseMemory,
            LongSupplier wallClockMillis,
            Consumer<String> errors) {}

    /**
     * Creates the operations.
     *
     * @param executor runs work that must not block a router's thread, such as decoding records
     */
    public static Apis create(LiveSettings live, Backend backend, Executor executor) {
        BrokerSettings settings = live.get();
        ExceptionMapper errors = new ExceptionMapper(backend.errors());
        AccessControl access = backend.access();
        RequestTimeouts timeouts = new RequestTimeouts(settings.clientListener());
        LeaderHints leaders = new LeaderHints(
                backend.leaders(), settings.brokerId(), backend.suspected(), backend.topics()::uncheckedMetadata);
        ProduceValidator validator = new ProduceValidator(
                backend.topics(),
                () -> live.get().messageBytesMax(),
                settings.requestBytesMax(),
                settings.decompressedBytesMax(),
                backend.wallClockMillis());
        SchemaValidator schemaValidator = new SchemaValidator(backend.schemaResolver());
        ProduceApi produce = new ProduceApi(
                new WriteServices(
                        access,
                        backend.quotas().produce(),
                        backend.quotas().storage(),
                        backend.metadata(),
                        validator,
                        schemaValidator,
                        backend.transactions(),
                        leaders,
                        executor),
                backend.gateway(),
                new RequestMemoryPool(() -> live.get().clientListener().connectionBytesMax()),
                backend.responseMemory(),
                timeouts,
                errors);
        FetchApi fetch = new FetchApi(
                access,
                backend.quotas().fetch(),
                backend.topics(),
                backend.gateway(),
                leaders,
                backend.ledPartitions(),
                timeouts,
                errors,
                settings.partition().fetchBytesMax(),
                backend.schemaResolver(),
                executor);
        TransactionalCommits commits = new TransactionalCommits(access, backend.groups(), backend.transactions());
        CommitQuota commitQuota = new CommitQuota(backend.quotas());
        GroupApi groups = new GroupApi(
                access,
                backend.topics(),
                backend.groups(),
                commits,
                commitQuota,
                new HighWatermarkCache(backend.gateway()),
                timeouts);
        AdminApi admin = new AdminApi(
                access,
                backend.topics(),
                backend.metadataReader(),
                backend.controllerClient(),
                backend.topicMemory(),
                backend.leaders(),
                backend.inspection(),
                timeouts,
                live,
                backend.tiering(),
                new SchemaArchive(backend.schemas()),
                new RecordDeletion(access, backend.topics(), backend.gateway(), timeouts),
                new HoldingReaders(
                        access,
                        owner -> new ReaderLookup(
                                backend.topics()::metadata, backend.gateway().as(owner), backend.controllerClient())));
        ClusterAdminApi clusterAdmin = new ClusterAdminApi(
                access,
                backend.topics(),
                backend.controllerClient(),
                backend.leaderTransfers(),
                backend.leaders(),
                timeouts,
                backend.alive(),
                live);
        ClusterApi cluster = new ClusterApi(
                access,
                backend.topics(),
                backend.leaders(),
                backend.alive().and(backend.suspected().negate()),
                backend.health(),
                settings.diskReserve(),
                backend.disk());
        ConsumeApi consume = new ConsumeApi(backend.topics(), groups, fetch, errors);
        InspectionApi inspection = new InspectionApi(
                access,
                admin,
                new InspectionApi.Sources(
                        backend.topics(),
                        backend.leaders(),
                        backend.inspection(),
                        backend.controllerClient(),
                        backend.alive(),
                        backend.disk(),
                        backend.health(),
                        backend.statuses(),
                        backend.brokerDetails(),
                        backend.metrics(),
                        live));
        SecurityApi security = new SecurityApi(
                access,
                () -> backend.topics().metadata().security(),
                () -> backend.topics().metadata().featureLevel(),
                backend.controllerClient(),
                timeouts,
                settings.security(),
                certificate -> backend.tls().flatMap(tls -> tls.brokerUsing(certificate, backend.alive())));
        ShareBackend shares = new ShareBackend(
                access,
                backend.topics(),
                owner -> new ShareCoordinatorClient(
                        backend.topics()::metadata, backend.gateway().as(owner), backend.controllerClient()),
                backend.reader(),
                backend.schemaResolver(),
                topic -> TargetRules.of(topic, live.get().messageBytesMax(), settings.requestBytesMax()),
                leaders,
                backend.quotas().fetch(),
                timeouts,
                backend.gateway()::nowMillis,
                executor,
                backend.gateway().listener());
        SchedulerApi scheduler = new SchedulerApi(
                access,
                backend.quotas(),
                backend.topics(),
                new ScheduleValidator(
                        backend.topics(),
                        () -> live.get().messageBytesMax(),
                        settings.requestBytesMax(),
                        schemaValidator),
                backend.schedulers(),
                timeouts);
        QueueApis queues = QueueApis.create(shares, groups, scheduler, backend.backlogs());
        RouteApi routes = new RouteApi(
                access,
                backend.topics(),
                owner -> new RouteCoordinatorClient(
                        backend.topics()::metadata, backend.gateway().as(owner), backend.controllerClient()),
                timeouts,
                executor);
        return new Apis(
                produce,
                new ProducerIdApi(access, backend.topics(), backend.producerIds()),
                fetch,
                new LeaderReadApi(
                        access,
                        new ReplicaSelector(
                                backend.topics(), leaders, () -> live.get().followerRead()),
                        backend.ledPartitions(),
                        timeouts,
                        errors,
                        settings.partition().fetchBytesMax(),
                        executor),
                new MetadataApi(access, backend.topics(), leaders, backend.alive(), executor),
                scheduler,
                groups,
                new ConsumerGroupApi(access, backend.groups(), timeouts, settings.kafkaConsumers()),
                new ClassicGroupApi(
                        access, backend.topics(), backend.groups(), leaders, timeouts, settings.kafkaConsumers()),
                new GroupOffsetsApi(access, backend.topics(), backend.groups(), commits, commitQuota, timeouts),
                consume,
                queues,
                new StateCopyApi(
                        shares,
                        backend.metadataReader(),
                        backend.gateway().as(Owner.NONE),
                        backend.controllerClient(),
                        queues.backups(),
                        routes,
                        scheduler,
                        security,
                        backend.transactions().as(Owner.NONE),
                        live),
                new TraceApi(shares, backend.groups(), inspection),
                new TransactionApi(
                        access,
                        backend.topics(),
                        backend.transactions(),
                        backend.gateway(),
                        leaders,
                        timeouts,
                        backend.quotas().storage()),
                admin,
                clusterAdmin,
                new StopCheckApi(access, backend.topics(), backend.leaders(), backend.liveness(), backend.suspected()),
                new RecoveryApi(
                        access,
                        backend.topics(),
                        backend.controllerClient(),
                        timeouts,
                        new RecoveryApi.Services(
                                backend.metadataReader(),
                                backend.leaders(),
                                backend.alive(),
                                backend.inspection(),
                                backend.surveyor(),
                                backend.transactions().as(Owner.NONE),
                                backend.tiering(),
                                backend.gateway()::nowMillis)),
                new StalledWriteApi(access, backend.topics(), backend.gateway(), backend.controllerClient(), timeouts),
                cluster,
                inspection,
                routes,
                new SchemaApi(access, backend.schemas(), timeouts),
                new StandbyApi(
                        access,
                        backend.topics(),
                        backend.metadataReader(),
                        backend.controllerClient(),
                        backend.gateway(),
                        backend.copierReports(),
                        timeouts),
                security,
                new UsageApi(access, settings.brokerId(), backend.quotas().storage(), backend.capacities()),
                backend.authenticator(),
                access,
                backend.quotas(),
                errors,
                backend.responseMemory(),
                backend.clusterId());
    }
}
