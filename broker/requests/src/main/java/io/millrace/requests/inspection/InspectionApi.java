package io.millrace.requests.inspection;

import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.group.GroupCoordinatorClient;
import io.millrace.coordinator.group.state.Member;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.ConfiguredValue;
import io.millrace.node.config.LiveSettings;
import io.millrace.node.error.ClusterError;
import io.millrace.node.error.TopicError;
import io.millrace.node.routing.ActiveReassignment;
import io.millrace.node.routing.InspectionService;
import io.millrace.node.routing.Leader;
import io.millrace.node.routing.LeaderView;
import io.millrace.node.storage.DataDirectory;
import io.millrace.node.storage.DiskReport;
import io.millrace.partition.hosting.ReplicaSharding;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.ListGroupsRequest;
import io.millrace.requests.group.ClassicGroupApi;
import io.millrace.requests.group.GroupApi;
import io.millrace.requests.health.HealthReport;
import io.millrace.requests.health.HealthService;
import io.millrace.requests.inspection.Views.ActiveReassignments;
import io.millrace.requests.inspection.Views.Batching;
import io.millrace.requests.inspection.Views.Broker;
import io.millrace.requests.inspection.Views.Brokers;
import io.millrace.requests.inspection.Views.Configuration;
import io.millrace.requests.inspection.Views.ControllerPage;
import io.millrace.requests.inspection.Views.Disk;
import io.millrace.requests.inspection.Views.GroupList;
import io.millrace.requests.inspection.Views.GroupMember;
import io.millrace.requests.inspection.Views.GroupPage;
import io.millrace.requests.inspection.Views.GroupPartition;
import io.millrace.requests.inspection.Views.GroupSummary;
import io.millrace.requests.inspection.Views.MetadataPage;
import io.millrace.requests.inspection.Views.Partition;
import io.millrace.requests.inspection.Views.PartitionPage;
import io.millrace.requests.inspection.Views.Topic;
import io.millrace.requests.inspection.Views.TopicDisk;
import io.millrace.requests.inspection.Views.Topics;
import io.millrace.requests.inspection.Views.Voter;
import io.millrace.requests.inspection.Views.Voters;
import io.millrace.requests.metadata.ReplicationWarnings;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.metrics.StatusExchange;
import io.millrace.requests.metrics.TrafficHistory;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import java.io.File;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.function.BiPredicate;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.ToIntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The read-only operations that show operators the state of the cluster and of this broker. Most data comes from the
 * local metadata.
 *
 * <p>Unless a method states otherwise, it requires {@code DESCRIBE} on the cluster. Any method can fail with
 * {@code NOT_AUTHORIZED} or {@code SESSION_EXPIRED}, and one that needs the metadata also with
 * {@code BROKER_NOT_READY}. A method that queries replicas waits 2 seconds for them, and fails with {@code OVERLOADED}
 * if too many replicas are being inspected. A replica that does not respond causes no error.
 */
public final class InspectionApi {
    /** The timeout for querying other brokers, so that one that is down cannot block the response. */
    private static final Duration TIMEOUT = Duration.ofSeconds(2);

    private final AccessControl access;
    private final GroupApi groups;
    private final Sources sources;

    /**
     * The broker sources that are inspected.
     *
     * @param metadata supplies the metadata, even if this broker has not loaded it yet
     * @param coordinatorPartition maps a group to its partition of {@code __groups}
     * @param metrics supplies all metrics in the Prometheus text format
     */
    public record Sources(
            Supplier<ClusterMetadata> metadata,
            TopicLookup topics,
            LeaderView leaders,
            InspectionService inspection,
            ControllerClient controllerClient,
            ToIntFunction<String> coordinatorPartition,
            IntPredicate alive,
            DiskReport disk,
            HealthService health,
            StatusExchange statuses,
            BrokerDetailsExchange brokerDetails,
            Supplier<String> metrics,
            LiveSettings settings) {}

    public InspectionApi(AccessControl access, GroupApi groups, Sources sources) {
        this.access = access;
        this.groups = groups;
        this.sources = sources;
    }

    /**
     * Returns this broker's metrics in the Prometheus text format, without those of resources that the caller may not
     * describe.
     */
    public String metrics(RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        String all = sources.metrics().get();
        return access.authorizer().isSuperUser(context.principal())
                ? all
                : MetricsFilter.apply(all, resource -> access.allows(context, Operation.DESCRIBE, resource));
    }

    /** Runs a health check of this broker. The report names only the topics that the caller may describe. */
    public CompletionStage<HealthReport> health(RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        return sources.health().check().thenApply(report -> report.withTopics(access.visibleTopics(context)));
    }

    /** Returns the status of all brokers that respond, without the topics and groups that the caller may not see. */
    public CompletionStage<Views.ClusterStatus> status(RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        Predicate<String> visible = access.visibleTopics(context);
        Predicate<StatusExchange.GroupLag> visibleLag = visibleLags(context);
        return sources.statuses()
                .collect()
                .thenApply(all -> new Views.ClusterStatus(all.stream()
                        .map(status -> new StatusExchange.BrokerStatus(
                                status.health().withTopics(visible),
                                status.traffic(),
                                status.lags().stream().filter(visibleLag).toList()))
                        .toList()));
    }

    /** Returns the last hour of traffic, with the lag of the topics and groups that the caller may see. */
    public Views.History history(RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        TrafficHistory history = sources.statuses().history();
        List<TrafficHistory.Sample> samples = access.authorizer().isSuperUser(context.principal())
                ? history.samples()
                : history.samples(visibleLags(context));
        return new Views.History(System.currentTimeMillis(), TrafficHistory.INTERVAL_MILLIS, samples);
    }

    private Predicate<StatusExchange.GroupLag> visibleLags(RequestContext context) {
        Predicate<String> visible = access.visibleTopics(context);
        return lag ->
                visible.test(lag.topic()) && access.allows(context, Operation.DESCRIBE, Resource.group(lag.group()));
    }

    /** Returns this broker's effective settings and their origins. Requires {@code DESCRIBE_CONFIGS} on the cluster. */
    public Configuration configuration(RequestContext context) {
        access.require(context, Operation.DESCRIBE_CONFIGS, Resource.CLUSTER);
        BrokerSettings now = sources.settings().get();
        return new Configuration(now.brokerId(), ConfiguredValue.allOf(now.akka()));
    }

    /**
     * Like {@link #configuration}, but for any broker. Returns empty if that broker does not respond. Fails with
     * {@code UNKNOWN_BROKER}.
     */
    public CompletionStage<Optional<Configuration>> brokerConfiguration(int broker, RequestContext context) {
        access.require(context, Operation.DESCRIBE_CONFIGS, Resource.CLUSTER);
        requireRegistered(broker);
        return sources.brokerDetails()
                .fetch(broker, true)
                .thenApply(response -> response.map(details -> new Configuration(broker, details.settings())));
    }

    /** Returns the disk of any broker, or empty if it does not respond. Fails with {@code UNKNOWN_BROKER}. */
    public CompletionStage<Optional<Views.BrokerDisk>> brokerDisk(int broker, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        requireRegistered(broker);
        return sources.brokerDetails()
                .fetch(broker, false)
                .thenApply(response -> response.map(BrokerDetailsExchange.Details::disk));
    }

    /**
     * Returns what any broker stores of each topic that the caller may describe. Fails with {@code UNKNOWN_BROKER}.
     */
    public CompletionStage<Views.BrokerTopics> brokerTopics(int broker, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        requireRegistered(broker);
        List<ReplicaId> replicas = visibleReplicas(broker, context).toList();
        return sources.inspection()
                .inspectForClient(replicas.size(), () -> replicas, TIMEOUT)
                .thenApply(statuses -> byTopic(replicas, statuses));
    }

    private static Views.BrokerTopics byTopic(
            List<ReplicaId> replicas, Map<ReplicaId, Optional<PartitionStatus>> statuses) {
        SortedMap<String, Views.BrokerTopic> topics = new TreeMap<>();
        int unresponsive = 0;
        for (ReplicaId replica : replicas) {
            Optional<PartitionStatus> status = statuses.getOrDefault(replica, Optional.empty())
                    .filter(one ->
                            !one.state().equals("RECOVERING") && !one.state().equals("FAILED"));
            unresponsive += status.isEmpty() ? 1 : 0;
            int leaders = status.filter(one -> one.role().equals("LEADER")).isPresent() ? 1 : 0;
            long sizeBytes = status.map(PartitionStatus::sizeBytes).orElse(0L);
            topics.merge(
                    replica.topic(),
                    new Views.BrokerTopic(replica.topic(), 1, leaders, sizeBytes),
                    Views.BrokerTopic::plus);
        }
        return new Views.BrokerTopics(
                topics.values().stream()
                        .sorted(Comparator.comparingLong(Views.BrokerTopic::sizeBytes)
                                .reversed())
                        .toList(),
                unresponsive);
    }

    private void requireRegistered(int broker) {
        if (!metadata().brokers().containsKey(broker)) {
            throw new ClusterError.UnknownBroker(broker).asException();
        }
    }

    /** Returns the registered brokers, with their addresses, states and replica counts. */
    public Brokers brokers(RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        ClusterMetadata metadata = metadata();
        return new Brokers(
                metadata.clusterId(),
                sources.settings().get().brokerId(),
                metadata.controllerId(),
                metadata.brokers().values().stream()
                        .map(b -> new Broker(
                                b.brokerId(),
                                b.client().toString(),
                                b.listeners().stream()
                                        .map(one -> new Views.Listener(
                                                one.name(), one.address().toString(), one.securityProtocol()))
                                        .toList(),
                                b.http().toString(),
                                b.rack(),
                                sources.alive().test(b.brokerId()),
                                metadata.stateOf(b.brokerId()),
                                Math.round(100 * b.capacity()),
                                metadata.replicasOn(b.brokerId())))
                        .toList());
    }

    /** Returns the members of the metadata quorum with their roles, and the configured size of the quorum. */
    public Voters voters(RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        return new Voters(
                metadata().quorum().roles().entrySet().stream()
                        .map(role -> new Voter(
                                role.getKey(), role.getValue(), sources.alive().test(role.getKey())))
                        .toList(),
                sources.settings().get().reassignments().quorumSize());
    }

    /** Returns the state of this broker's disk, with its free space and its reserve in bytes. */
    public Disk disk(RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        DiskReport.State state = sources.disk().state();
        return new Disk(
                state.space(),
                state.freeBytes(),
                sources.settings().get().diskReserve().bytes());
    }

    /**
     * Returns the topics on which the caller has {@code DESCRIBE}, including internal ones. Requires no other
     * permission.
     */
    public Topics topics(RequestContext context) {
        return new Topics(metadata().topics().values().stream()
                .filter(topic -> access.allows(context, Operation.DESCRIBE, Resource.topic(topic.name())))
                .map(this::toResponse)
                .toList());
    }

    /**
     * Returns a topic's settings, replicas and leaders. Requires only {@code DESCRIBE} on the topic. Fails with
     * {@code UNKNOWN_TOPIC}.
     */
    public Topic topic(String name, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.topic(name));
        return toResponse(find(name));
    }

    /**
     * Lists consumer groups, with the permissions and errors of {@link GroupApi#listGroups} and a timeout of 2 seconds.
     */
    public CompletionStage<GroupList> groups(RequestContext context) {
        return groups.listGroups(ListGroupsRequest.getDefaultInstance(), context.withTimeoutMillis(TIMEOUT.toMillis()))
                .thenApply(listed -> new GroupList(listed.getGroupsList().stream()
                        .map(group -> new GroupSummary(
                                group.getGroup(),
                                ClassicGroupApi.AssignmentState.of(group.getState()),
                                group.getProtocol(),
                                group.getMembers(),
                                group.getCoordinatorPartition()))
                        .toList()));
    }

    /**
     * Describes a consumer group, with the permissions and errors of {@link GroupApi#describe} and a timeout of 2
     * seconds.
     */
    public CompletionStage<GroupPage> group(String name, RequestContext context) {
        return groups.describe(name, context.withTimeoutMillis(TIMEOUT.toMillis()))
                .thenApply(description ->
                        toResponse(description, sources.coordinatorPartition().applyAsInt(name)));
    }

    private static GroupPage toResponse(GroupCoordinatorClient.Description description, int coordinatorPartition) {
        GroupReply.Described group = description.group();
        List<GroupMember> members = new ArrayList<>();
        Member.byId(group.getMembersList())
                .forEach((id, member) -> members.add(new GroupMember(
                        id,
                        member.epoch(),
                        member.settings(),
                        toResponse(member.ownedSince().keySet(), group.getTopicNamesMap()),
                        toResponse(member.revokingSince().keySet(), group.getTopicNamesMap()),
                        member.temporarilyLeft())));
        List<GroupPartition> partitions = description.partitions().stream()
                .map(partition -> new GroupPartition(
                        partition.getTopic(),
                        partition.getPartition(),
                        Optional.of(partition.getMemberId()).filter(it -> partition.hasMemberId()),
                        Optional.of(partition.getCommittedOffset()).filter(it -> partition.hasCommittedOffset()),
                        Optional.of(partition.getMetadata()).filter(it -> partition.hasCommittedOffset()),
                        Optional.of(partition.getEarliestOffset()).filter(it -> partition.hasEarliestOffset()),
                        Optional.of(partition.getLatestOffset()).filter(it -> partition.hasLatestOffset()),
                        Optional.of(partition.getLag()).filter(it -> partition.hasLag())))
                .toList();
        return new GroupPage(
                group.getGroup(),
                ClassicGroupApi.AssignmentState.of(group.getState()),
                group.getProtocol(),
                group.getEpoch(),
                group.getAssignor(),
                coordinatorPartition,
                members,
                partitions);
    }

    private static List<String> toResponse(Collection<PartitionKey> partitions, Map<Long, String> names) {
        return partitions.stream()
                .map(partition -> names.getOrDefault(partition.topicId(), "") + "-" + partition.partition())
                .toList();
    }

    /**
     * Returns the controller's state and the reassignments in progress. Its decisions and other free text are included
     * only if the caller has {@code ALTER} on the cluster. Fails with {@code CONTROLLER_UNAVAILABLE} if the controller
     * does not respond within 2 seconds.
     */
    public CompletionStage<ControllerPage> controller(RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        ClusterMetadata metadata = sources.metadata().get();
        return sources.controllerClient()
                .describeController(TIMEOUT)
                .thenApply(description -> new ControllerPage(
                        metadata.controllerEpoch(),
                        metadata.controllerId(),
                        ActiveReassignments.of(ActiveReassignment.all(metadata, sources.leaders()).stream()
                                .filter(move -> access.visibleTopics(context).test(move.topic()))
                                .toList()),
                        access.allows(context, Operation.ALTER, Resource.CLUSTER)
                                ? description
                                : withoutFreeText(description)));
    }

    /** Removes the texts that can name any topic or user. A caller that may alter the ACLs could see those anyway. */
    private static ControllerReply.Description withoutFreeText(ControllerReply.Description all) {
        return new ControllerReply.Description(
                all.brokerId(),
                all.phase(),
                all.epoch(),
                all.since(),
                all.waiting(),
                all.offlinePartitions(),
                all.underReplicated(),
                "",
                "",
                List.of());
    }

    /**
     * Returns the status of the metadata group. This needs no consensus, so it also works when that group has no
     * quorum.
     */
    public CompletionStage<MetadataPage> metadataGroup(RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        return inspect(metadata().brokers().keySet(), MetadataReplica::idOn).thenApply(replicas -> {
            Optional<PartitionStatus> leader = leaderOf(replicas);
            Optional<PartitionStatus> best = leader.or(() -> mostAdvanced(replicas));
            return new MetadataPage(
                    broker(leader),
                    best.map(PartitionStatus::term),
                    best.map(PartitionStatus::commitIndex),
                    best.map(PartitionStatus::peers).orElse(List.of()),
                    replicas);
        });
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

    /** Summarizes {@link #metadataGroup}, or returns empty if the group has no leader. */
    public CompletionStage<Optional<Quorum>> metadataQuorum(RequestContext context) {
        return metadataGroup(context)
                .thenApply(page -> leaderOf(page.replicas()).map(leader -> {
                    SortedMap<Integer, QuorumReplica> replicas = new TreeMap<>();
                    leader.peers()
                            .forEach(peer -> replicas.put(
                                    peer.brokerId(),
                                    new QuorumReplica(
                                            peer.brokerId(),
                                            peer.matchIndex() == 0 ? -1 : peer.matchIndex(),
                                            Objects.requireNonNullElse(peer.sinceLastResponseMillis(), -1L))));
                    // The replicas respond at different times, so a follower can seem to be ahead of the leader.
                    page.replicas()
                            .forEach((broker, status) -> status.ifPresent(found -> replicas.put(
                                    broker,
                                    new QuorumReplica(broker, Math.min(found.lastIndex(), leader.lastIndex()), 0))));
                    return new Quorum(
                            leader.brokerId(), leader.term(), leader.commitIndex(), List.copyOf(replicas.values()));
                }));
    }

    /**
     * Returns the Raft status that each replica of a partition reports. Requires only {@code DESCRIBE} on the topic.
     * Fails with {@code UNKNOWN_TOPIC} or {@code UNKNOWN_PARTITION}.
     */
    public CompletionStage<PartitionPage> partition(String name, int number, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.topic(name));
        TopicMetadata topic = find(name);
        if (!topic.hasPartition(number)) {
            throw new TopicError.UnknownPartition(name, number, topic.partitionCount()).asException();
        }
        return inspect(topic, number);
    }

    private CompletionStage<PartitionPage> inspect(TopicMetadata topic, int number) {
        return inspect(replicaBrokers(topic, number), broker -> new ReplicaId(topic.name(), topic.id(), number, broker))
                .thenApply(replicas -> page(topic, number, replicas));
    }

    /** Returns the brokers of the current and the target replicas. */
    private static List<Integer> replicaBrokers(TopicMetadata topic, int number) {
        return Stream.concat(topic.replicas(number).stream(), topic.targetReplicas(number).stream())
                .distinct()
                .toList();
    }

    /**
     * Returns the size in bytes of a topic's replicas, in total and by broker. Requires only {@code DESCRIBE} on the
     * topic. Fails with {@code UNKNOWN_TOPIC}.
     */
    public CompletionStage<TopicDisk> diskOf(String name, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.topic(name));
        TopicMetadata topic = find(name);
        List<ReplicaId> replicas = new ArrayList<>();
        for (int number = 0; number < topic.partitionCount(); number++) {
            for (int broker : replicaBrokers(topic, number)) {
                replicas.add(new ReplicaId(name, topic.id(), number, broker));
            }
        }
        return sources.inspection()
                .inspectForClient(replicas.size(), () -> replicas, TIMEOUT)
                .thenApply(statuses -> {
                    List<PartitionStatus> responses =
                            statuses.values().stream().flatMap(Optional::stream).toList();
                    SortedMap<Integer, Long> byBroker = new TreeMap<>();
                    responses.forEach(status -> byBroker.merge(status.brokerId(), status.sizeBytes(), Long::sum));
                    long bytes = responses.stream()
                            .mapToLong(PartitionStatus::sizeBytes)
                            .sum();
                    return new TopicDisk(name, bytes, byBroker, replicas.size() - responses.size());
                });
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
        return sources.inspection()
                .inspectForClient(replicas.size(), () -> replicas, TIMEOUT)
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
     *
     * @param entityTypes selects the brokers, by the name of their entity type
     */
    public CompletionStage<Views.Shards> shards(Predicate<String> entityTypes, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        SortedMap<Integer, List<ReplicaId>> byBroker = new TreeMap<>();
        metadata().brokers().keySet().stream()
                .filter(broker -> entityTypes.test(ReplicaSharding.entityType(broker)))
                .forEach(broker ->
                        byBroker.put(broker, visibleReplicas(broker, context).toList()));
        List<ReplicaId> all = byBroker.values().stream().flatMap(List::stream).toList();
        return sources.inspection()
                .inspectForClient(all.size(), () -> all, TIMEOUT)
                .thenApply(statuses -> new Views.Shards(
                        metadata().controllerId(),
                        byBroker.entrySet().stream()
                                .map(hosted -> region(hosted.getKey(), hosted.getValue(), statuses))
                                .toList()));
    }

    private Views.ShardRegion region(
            int broker, List<ReplicaId> replicas, Map<ReplicaId, Optional<PartitionStatus>> statuses) {
        List<Views.ShardedReplica> entities = new ArrayList<>();
        for (ReplicaId replica : replicas) {
            Optional<PartitionStatus> status = statuses.getOrDefault(replica, Optional.empty());
            entities.add(new Views.ShardedReplica(
                    replica.entityId(),
                    replica.topic(),
                    replica.partition(),
                    status.map(PartitionStatus::state),
                    status.map(PartitionStatus::role)));
        }
        return new Views.ShardRegion(
                ReplicaSharding.entityType(broker), broker, sources.alive().test(broker), entities);
    }

    private Stream<ReplicaId> visibleReplicas(int broker, RequestContext context) {
        return metadata().topics().values().stream()
                .filter(topic -> access.visibleTopics(context).test(topic.name()))
                .flatMap(topic -> IntStream.range(0, topic.partitionCount())
                        .filter(number -> topic.hasReplicaOn(broker, number))
                        .mapToObj(number -> new ReplicaId(topic.name(), topic.id(), number, broker)));
    }

    private CompletionStage<SortedMap<Integer, Optional<PartitionStatus>>> inspect(
            Collection<Integer> brokers, IntFunction<ReplicaId> replicaOn) {
        List<ReplicaId> request = brokers.stream().map(replicaOn::apply).toList();
        return sources.inspection()
                .inspectForClient(request.size(), () -> request, TIMEOUT)
                .thenApply(statuses -> {
                    SortedMap<Integer, Optional<PartitionStatus>> byBroker = new TreeMap<>();
                    statuses.forEach((replica, status) -> byBroker.put(replica.brokerId(), status));
                    return byBroker;
                });
    }

    /** Returns the leader. If two replicas claim to lead, the one with the higher term wins. */
    private static Optional<PartitionStatus> leaderOf(SortedMap<Integer, Optional<PartitionStatus>> replicas) {
        return replicas.values().stream()
                .flatMap(Optional::stream)
                .filter(status -> status.role().equals("LEADER"))
                .max(Comparator.comparingLong(PartitionStatus::term));
    }

    /** Returns the replica with the highest commit index, which is the best source while there is no leader. */
    private static Optional<PartitionStatus> mostAdvanced(SortedMap<Integer, Optional<PartitionStatus>> replicas) {
        return replicas.values().stream()
                .flatMap(Optional::stream)
                .max(Comparator.comparingLong(PartitionStatus::commitIndex));
    }

    private static OptionalInt broker(Optional<PartitionStatus> replica) {
        return replica.map(status -> OptionalInt.of(status.brokerId())).orElse(OptionalInt.empty());
    }

    private static PartitionPage page(
            TopicMetadata topic, int number, SortedMap<Integer, Optional<PartitionStatus>> replicas) {
        Optional<PartitionStatus> leader = leaderOf(replicas);
        Optional<PartitionStatus> best = leader.or(() -> mostAdvanced(replicas));
        return new PartitionPage(
                topic.name(),
                topic.id(),
                number,
                broker(leader),
                best.map(PartitionStatus::role),
                best.map(PartitionStatus::term),
                best.map(PartitionStatus::commitIndex),
                best.map(PartitionStatus::logStartOffset),
                best.map(PartitionStatus::logEndOffset),
                best.map(PartitionStatus::highWatermark),
                TopicSettings.of(topic.effectiveSettings()).toMap(),
                best.map(PartitionStatus::proposed).flatMap(Batching::of),
                best.map(PartitionStatus::peers).orElse(List.of()),
                replicas);
    }

    private Topic toResponse(TopicMetadata topic) {
        List<Partition> partitions = new ArrayList<>();
        for (int number = 0; number < topic.partitionCount(); number++) {
            Optional<Leader> leader = sources.leaders().leaderOf(new PartitionKey(topic.id(), number));
            partitions.add(new Partition(
                    number,
                    topic.replicas(number),
                    topic.target(number),
                    leader.map(Leader::broker).orElse(OptionalInt.empty()),
                    leader.map(Leader::term).orElse(0L)));
        }
        return new Topic(
                topic.name(),
                topic.id(),
                topic.uuid(),
                topic.effectiveReplicationFactor(),
                TopicSettings.of(topic.effectiveSettings()).toMap(),
                partitions,
                ReplicationWarnings.of(topic),
                topic.owner());
    }

    private TopicMetadata find(String name) {
        return sources.topics().topic(name);
    }

    private ClusterMetadata metadata() {
        return sources.topics().metadata();
    }
}
