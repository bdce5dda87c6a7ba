package io.millrace.requests.inspection;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.DynamicSettings;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.errors.ClusterError;
import io.millrace.errors.RequestError;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.ConfiguredValue;
import io.millrace.node.config.LiveSettings;
import io.millrace.node.routing.InspectionClient;
import io.millrace.node.routing.LeaderView;
import io.millrace.node.storage.DataDirectory;
import io.millrace.node.storage.DiskReport;
import io.millrace.partition.hosting.ReplicaSharding;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.DescribeBrokerConfigRequest;
import io.millrace.protocol.v1.DescribeBrokerConfigResponse;
import io.millrace.protocol.v1.DescribeBrokerDiskRequest;
import io.millrace.protocol.v1.DescribeBrokerDiskResponse;
import io.millrace.protocol.v1.DescribeControllerRequest;
import io.millrace.protocol.v1.DescribeControllerResponse;
import io.millrace.protocol.v1.DescribeMetadataGroupRequest;
import io.millrace.protocol.v1.DescribePartitionRequest;
import io.millrace.protocol.v1.DescribeShardRegionRequest;
import io.millrace.protocol.v1.DescribeTopicDiskRequest;
import io.millrace.protocol.v1.DescribeTopicDiskResponse;
import io.millrace.protocol.v1.DescribeTopicSettingsRequest;
import io.millrace.protocol.v1.DescribeTopicSettingsResponse;
import io.millrace.protocol.v1.GetClusterStatusRequest;
import io.millrace.protocol.v1.GetClusterStatusResponse;
import io.millrace.protocol.v1.GetTrafficHistoryRequest;
import io.millrace.protocol.v1.GetTrafficHistoryResponse;
import io.millrace.protocol.v1.ListBrokerTopicsRequest;
import io.millrace.protocol.v1.ListBrokerTopicsResponse;
import io.millrace.protocol.v1.ListShardRegionsRequest;
import io.millrace.protocol.v1.ListShardRegionsResponse;
import io.millrace.protocol.v1.RaftGroupStatus;
import io.millrace.protocol.v1.Reassignment;
import io.millrace.protocol.v1.ShardRegion;
import io.millrace.requests.admin.AdminApi;
import io.millrace.requests.admin.ConfigConversions;
import io.millrace.requests.admin.ReassignmentConversions;
import io.millrace.requests.admin.TopicSettingValue;
import io.millrace.requests.health.HealthReport;
import io.millrace.requests.health.HealthService;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.metrics.StatusExchange;
import io.millrace.requests.metrics.TrafficHistory;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import java.io.File;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiPredicate;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The read-only operations that show operators the state of the cluster and of its brokers
 * ({@code inspection.proto}). Thread-safe.
 *
 * <p>Unless a method states otherwise, it requires {@code DESCRIBE} on the cluster. Any method can fail with
 * {@code NOT_AUTHORIZED} or {@code SESSION_EXPIRED}, and one that needs the metadata also with
 * {@code BROKER_NOT_READY}. A method that queries replicas waits 2 seconds for them, and fails with {@code OVERLOADED}
 * if too many replicas are being inspected. A replica that does not respond causes no error.
 */
public final class InspectionApi {
    /** The timeout for querying other brokers, so that one that is down cannot block the response. */
    private static final Duration TIMEOUT = Duration.ofSeconds(2);

    private static final Pattern ENTITY_TYPE = Pattern.compile("replica-([0-9]{1,9})");

    private final AccessControl access;
    private final AdminApi admin;
    private final Sources sources;

    /**
     * The broker sources that are inspected.
     *
     * @param metrics supplies all metrics in the Prometheus text format
     */
    public record Sources(
            TopicLookup topics,
            LeaderView leaders,
            InspectionClient inspection,
            ControllerClient controllerClient,
            IntPredicate alive,
            DiskReport disk,
            HealthService health,
            StatusExchange statuses,
            BrokerDetailsExchange brokerDetails,
            Supplier<CompletionStage<String>> metrics,
            LiveSettings settings) {}

    public InspectionApi(AccessControl access, AdminApi admin, Sources sources) {
        this.access = access;
        this.admin = admin;
        this.sources = sources;
    }

    /**
     * Returns this broker's metrics in the Prometheus text format, without those of resources that the caller may not
     * describe.
     */
    public CompletionStage<String> metrics(RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        return sources.metrics()
                .get()
                .thenApply(all -> access.authorizer().isSuperUser(context.principal())
                        ? all
                        : MetricsFilter.apply(all, resource -> access.allows(context, Operation.DESCRIBE, resource)));
    }

    /** Runs a health check of this broker. The report names only the topics that the caller may describe. */
    public CompletionStage<HealthReport> health(RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        return sources.health()
                .check()
                .thenApply(report -> report.restrictedTo(access.visibleTopics(context), access.visibleGroups(context)));
    }

    /** Returns the status of all brokers that respond, without the topics and groups that the caller may not see. */
    public CompletionStage<GetClusterStatusResponse> getClusterStatus(
            GetClusterStatusRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        return sources.statuses().collect().thenApply(statuses -> {
            GetClusterStatusResponse.Builder response = GetClusterStatusResponse.newBuilder();
            statuses.forEach(status -> response.addBrokers(InspectionConversions.report(
                    status, access.visibleTopics(context), access.visibleGroups(context), visibleLags(context))));
            return response.build();
        });
    }

    /** Returns the last hour of traffic, with the lag of the topics and groups that the caller may see. */
    public CompletionStage<GetTrafficHistoryResponse> getTrafficHistory(
            GetTrafficHistoryRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        TrafficHistory history = sources.statuses().history();
        boolean seesAll = access.authorizer().isSuperUser(context.principal());
        return CompletableFuture.completedFuture(GetTrafficHistoryResponse.newBuilder()
                .setNowMillis(System.currentTimeMillis())
                .setIntervalMillis(TrafficHistory.INTERVAL_MILLIS)
                .addAllSamples(seesAll ? history.samples() : history.samples(visibleLags(context)))
                .build());
    }

    private Predicate<StatusExchange.GroupLag> visibleLags(RequestContext context) {
        Predicate<String> visible = access.visibleTopics(context);
        return lag ->
                visible.test(lag.topic()) && access.allows(context, Operation.DESCRIBE, Resource.group(lag.group()));
    }

    /**
     * Returns a broker's effective settings, and the dynamic settings of all brokers. Requires {@code DESCRIBE_CONFIGS}
     * on the cluster. A request that names a broker can fail with {@code UNKNOWN_BROKER} or {@code BROKER_UNREACHABLE}.
     */
    public CompletionStage<DescribeBrokerConfigResponse> describeBrokerConfig(
            DescribeBrokerConfigRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE_CONFIGS, Resource.CLUSTER);
        DynamicSettings overrides =
                request.getOmitOverrides() ? DynamicSettings.NONE : metadata().brokerSettings();
        if (!request.hasBrokerId()) {
            BrokerSettings own = sources.settings().get();
            return CompletableFuture.completedFuture(
                    ConfigConversions.describe(own.brokerId(), ConfiguredValue.allOf(own.akka()), overrides));
        }
        int broker = registered(request.getBrokerId());
        return sources.brokerDetails()
                .fetch(broker, true)
                .thenApply(details -> ConfigConversions.describe(broker, details.settings(), overrides));
    }

    /** Returns the disk of a broker. Fails with {@code UNKNOWN_BROKER} or {@code BROKER_UNREACHABLE}. */
    public CompletionStage<DescribeBrokerDiskResponse> describeBrokerDisk(
            DescribeBrokerDiskRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        int broker = request.hasBrokerId()
                ? registered(request.getBrokerId())
                : sources.settings().get().brokerId();
        return sources.brokerDetails()
                .fetch(broker, false)
                .thenApply(details -> InspectionConversions.disk(details.disk()));
    }

    /** Returns what a broker stores of each topic that the caller may describe. Fails with {@code UNKNOWN_BROKER}. */
    public CompletionStage<ListBrokerTopicsResponse> listBrokerTopics(
            ListBrokerTopicsRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        List<ReplicaId> replicas =
                visibleReplicas(registered(request.getBrokerId()), context).toList();
        return inspect(replicas).thenApply(statuses -> InspectionConversions.brokerTopics(replicas, statuses));
    }

    /**
     * Returns the controller's state and the reassignments in progress. Its decisions and other free text are included
     * only if the caller has {@code ALTER} on the cluster. Fails with {@code CONTROLLER_UNAVAILABLE} if the controller
     * does not respond within 2 seconds.
     */
    public CompletionStage<DescribeControllerResponse> describeController(
            DescribeControllerRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        ClusterMetadata metadata = sources.topics().uncheckedMetadata();
        return sources.controllerClient().describeController(TIMEOUT).thenApply(description -> {
            List<Reassignment> moves = ReassignmentConversions.reassignments(
                            metadata, sources.leaders(), access.visibleTopics(context))
                    .getReassignmentsList();
            // The texts can name any topic or user. A caller that may alter the ACLs could see those anyway.
            boolean withFreeText = access.allows(context, Operation.ALTER, Resource.CLUSTER);
            DescribeControllerResponse.Builder response = DescribeControllerResponse.newBuilder()
                    .setEpoch(metadata.controllerEpoch())
                    .setInProgress(InspectionConversions.inProgress(moves))
                    .setController(InspectionConversions.controller(description, withFreeText));
            metadata.controllerId().ifPresent(response::setBrokerId);
            return response.build();
        });
    }

    /**
     * Returns the status of the metadata group. This needs no consensus, so it also works when that group has no
     * quorum.
     */
    public CompletionStage<RaftGroupStatus> describeMetadataGroup(
            DescribeMetadataGroupRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        return inspect(metadata().brokers().keySet().stream()
                        .map(MetadataReplica::idOn)
                        .toList())
                .thenApply(statuses -> InspectionConversions.raftGroup(statuses)
                        .setTopic(MetadataReplica.TOPIC)
                        .build());
    }

    /** The metadata group while it has a leader. */
    public record Quorum(int leader, long term, long commitIndex, List<QuorumReplica> replicas) {}

    /**
     * A replica of the metadata group.
     *
     * @param lastIndex -1 if it is unknown
     * @param silentMillis 0 if it has responded, else the time since the leader last heard from it, or -1 for never
     */
    public record QuorumReplica(int broker, long lastIndex, long silentMillis) {}

    /** Returns the voters of the metadata group. */
    public Set<Integer> voterIds(RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        return metadata().quorum().voters();
    }

    /** Summarizes {@link #describeMetadataGroup}, or returns empty if the group has no leader. */
    public CompletionStage<Optional<Quorum>> metadataQuorum(RequestContext context) {
        return describeMetadataGroup(DescribeMetadataGroupRequest.getDefaultInstance(), context)
                .thenApply(group ->
                        Optional.of(group).filter(RaftGroupStatus::hasLeader).map(InspectionApi::quorum));
    }

    private static Quorum quorum(RaftGroupStatus group) {
        SortedMap<Integer, QuorumReplica> replicas = new TreeMap<>();
        for (RaftGroupStatus.Peer peer : group.getPeersList()) {
            long lastIndex = peer.getMatchIndex() == 0 ? -1 : peer.getMatchIndex();
            long silentMillis = peer.hasSinceLastResponseMillis() ? peer.getSinceLastResponseMillis() : -1;
            replicas.put(peer.getBrokerId(), new QuorumReplica(peer.getBrokerId(), lastIndex, silentMillis));
        }
        // The replicas respond at different times, so a follower can seem to be ahead of the leader.
        long leaderIndex = group.getReplicasOrThrow(group.getLeader()).getLastIndex();
        group.getReplicasMap()
                .forEach((broker, replica) -> replicas.put(
                        broker, new QuorumReplica(broker, Math.min(replica.getLastIndex(), leaderIndex), 0)));
        return new Quorum(group.getLeader(), group.getTerm(), group.getCommitIndex(), List.copyOf(replicas.values()));
    }

    /**
     * Returns the Raft status that each replica of a partition reports. Requires only {@code DESCRIBE} on the topic.
     * Fails with {@code UNKNOWN_TOPIC} or {@code UNKNOWN_PARTITION}.
     */
    public CompletionStage<RaftGroupStatus> describePartition(
            DescribePartitionRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.topic(request.getTopic()));
        TopicMetadata topic = sources.topics().topic(request.getTopic());
        int partition =
                sources.topics().partition(topic, request.getPartition()).partition();
        return inspect(replicasOf(topic, partition).toList())
                .thenApply(statuses -> InspectionConversions.raftGroup(statuses)
                        .setTopic(topic.name())
                        .setTopicId(topic.id())
                        .setPartition(partition)
                        .putAllSettings(
                                TopicSettings.of(topic.effectiveSettings()).toMap())
                        .build());
    }

    /** Returns all settings of a topic, with the permissions and errors of {@link AdminApi#describeTopicSettings}. */
    public CompletionStage<DescribeTopicSettingsResponse> describeTopicSettings(
            DescribeTopicSettingsRequest request, RequestContext context) {
        DescribeTopicSettingsResponse.Builder response = DescribeTopicSettingsResponse.newBuilder();
        admin.describeTopicSettings(request.getTopic(), context).stream()
                .sorted(Comparator.comparing(TopicSettingValue::name))
                .forEach(setting -> response.addSettings(InspectionConversions.setting(setting)));
        return CompletableFuture.completedFuture(response.build());
    }

    /**
     * Returns the size in bytes of a topic's replicas, in total and by broker. Requires only {@code DESCRIBE} on the
     * topic. Fails with {@code UNKNOWN_TOPIC}.
     */
    public CompletionStage<DescribeTopicDiskResponse> describeTopicDisk(
            DescribeTopicDiskRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.topic(request.getTopic()));
        TopicMetadata topic = sources.topics().topic(request.getTopic());
        List<ReplicaId> replicas = IntStream.range(0, topic.partitionCount())
                .boxed()
                .flatMap(partition -> replicasOf(topic, partition))
                .toList();
        return inspect(replicas).thenApply(statuses -> {
            List<PartitionStatus> responses =
                    statuses.values().stream().flatMap(Optional::stream).toList();
            SortedMap<Integer, Long> byBroker = new TreeMap<>();
            responses.forEach(status -> byBroker.merge(status.brokerId(), status.sizeBytes(), Long::sum));
            return DescribeTopicDiskResponse.newBuilder()
                    .setTopic(topic.name())
                    .setBytes(responses.stream()
                            .mapToLong(PartitionStatus::sizeBytes)
                            .sum())
                    .putAllBytesByBroker(byBroker)
                    .setUnresponsiveReplicas(replicas.size() - responses.size())
                    .build();
        });
    }

    /** Returns the current and the target replicas of a partition. */
    private static Stream<ReplicaId> replicasOf(TopicMetadata topic, int partition) {
        return Stream.concat(topic.replicas(partition).stream(), topic.targetReplicas(partition).stream())
                .distinct()
                .map(broker -> new ReplicaId(topic.name(), topic.id(), partition, broker));
    }

    /**
     * The contents of this broker's data directory.
     *
     * @param freeBytes negative if it is not known yet
     * @param draining whether the broker gets no new replicas
     * @param replicas the replicas that responded, ordered by topic and partition
     */
    public record LocalReplicas(
            Path directory, long totalBytes, long freeBytes, boolean draining, List<LocalReplica> replicas) {}

    /**
     * A replica on this broker.
     *
     * @param offsetLag the number of committed offsets that it lacks
     */
    public record LocalReplica(String topic, int partition, long sizeBytes, long offsetLag) {
        static LocalReplica of(PartitionStatus status) {
            long lag = Math.max(0, status.highWatermark() - status.logEndOffset());
            return new LocalReplica(status.topic(), status.partition(), status.sizeBytes(), lag);
        }

        /** Measures a replica that is not open yet, which would otherwise look empty after a restart. Blocks. */
        static LocalReplica onDisk(Path dataDir, ReplicaId id) {
            File[] segments = DataDirectory.replicasIn(dataDir)
                    .resolve(id.group())
                    .toFile()
                    .listFiles((directory, name) -> name.endsWith(".log"));
            long sizeBytes = segments == null
                    ? 0
                    : Arrays.stream(segments).mapToLong(File::length).sum();
            return new LocalReplica(id.topic(), id.partition(), sizeBytes, 0);
        }
    }

    /** Returns this broker's replicas of the selected partitions, without the topics that the caller may not see. */
    public CompletionStage<LocalReplicas> localReplicas(BiPredicate<String, Integer> selected, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        BrokerSettings settings = sources.settings().get();
        int broker = settings.brokerId();
        List<ReplicaId> replicas = visibleReplicas(broker, context)
                .filter(replica -> selected.test(replica.topic(), replica.partition()))
                .toList();
        return inspect(replicas)
                .thenApply(statuses -> new LocalReplicas(
                        settings.dataDir().toAbsolutePath(),
                        settings.dataDir().toFile().getTotalSpace(),
                        sources.disk().state().freeBytes(),
                        metadata().draining().contains(broker),
                        replicas.stream()
                                .map(replica -> statuses.getOrDefault(replica, Optional.empty())
                                        .filter(status -> !status.state().equals("RECOVERING"))
                                        .map(LocalReplica::of)
                                        .orElseGet(() -> LocalReplica.onDisk(settings.dataDir(), replica)))
                                .toList()));
    }

    /**
     * Returns the host of the controller singleton, and the sharded replicas of the topics that the caller may
     * describe.
     */
    public CompletionStage<ListShardRegionsResponse> listShardRegions(
            ListShardRegionsRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        return regions(metadata().brokers().keySet(), context).thenApply(regions -> {
            ListShardRegionsResponse.Builder response =
                    ListShardRegionsResponse.newBuilder().addAllRegions(regions);
            metadata().controllerId().ifPresent(response::setControllerId);
            return response.build();
        });
    }

    /** Returns the region of one broker. Fails with {@code INVALID_REQUEST} or {@code UNKNOWN_BROKER}. */
    public CompletionStage<ShardRegion> describeShardRegion(
            DescribeShardRegionRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        Matcher entityType = ENTITY_TYPE.matcher(request.getEntityType());
        if (!entityType.matches()) {
            throw new RequestError.InvalidRequest("entity_type", "must be replica-ID; /cluster/shards lists them")
                    .asException();
        }
        int broker = registered(Integer.parseInt(entityType.group(1)));
        return regions(List.of(broker), context).thenApply(regions -> regions.get(0));
    }

    private CompletionStage<List<ShardRegion>> regions(Collection<Integer> brokers, RequestContext context) {
        SortedMap<Integer, List<ReplicaId>> byBroker = new TreeMap<>();
        brokers.forEach(
                broker -> byBroker.put(broker, visibleReplicas(broker, context).toList()));
        return inspect(byBroker.values().stream().flatMap(List::stream).toList())
                .thenApply(statuses -> byBroker.entrySet().stream()
                        .map(hosted -> region(hosted.getKey(), hosted.getValue(), statuses))
                        .toList());
    }

    private ShardRegion region(
            int broker, List<ReplicaId> replicas, Map<ReplicaId, Optional<PartitionStatus>> statuses) {
        ShardRegion.Builder region = ShardRegion.newBuilder()
                .setEntityType(ReplicaSharding.entityType(broker))
                .setBrokerId(broker)
                .setAlive(sources.alive().test(broker));
        for (ReplicaId replica : replicas) {
            ShardRegion.Replica.Builder entity = ShardRegion.Replica.newBuilder()
                    .setEntityId(replica.entityId())
                    .setTopic(replica.topic())
                    .setPartition(replica.partition());
            statuses.getOrDefault(replica, Optional.empty())
                    .ifPresent(status -> entity.setState(status.state()).setRole(status.role()));
            region.addReplicas(entity);
        }
        return region.build();
    }

    private Stream<ReplicaId> visibleReplicas(int broker, RequestContext context) {
        return metadata().topics().values().stream()
                .filter(topic -> access.visibleTopics(context).test(topic.name()))
                .flatMap(topic -> IntStream.range(0, topic.partitionCount())
                        .filter(number -> topic.hasReplicaOn(broker, number))
                        .mapToObj(number -> new ReplicaId(topic.name(), topic.id(), number, broker)));
    }

    private CompletionStage<Map<ReplicaId, Optional<PartitionStatus>>> inspect(List<ReplicaId> replicas) {
        return sources.inspection().inspectForClient(replicas.size(), () -> replicas, TIMEOUT);
    }

    /** Returns its argument. Throws {@code UNKNOWN_BROKER} if that broker is not registered. */
    private int registered(int broker) {
        if (!metadata().brokers().containsKey(broker)) {
            throw new ClusterError.UnknownBroker(broker).asException();
        }
        return broker;
    }

    private ClusterMetadata metadata() {
        return sources.topics().metadata();
    }
}
