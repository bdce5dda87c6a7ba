package io.millrace.broker.listener.http;

import io.millrace.broker.api.metadata.ReplicationWarnings;
import io.millrace.broker.coordinator.group.GroupCoordinatorClient;
import io.millrace.broker.coordinator.group.state.GroupReply;
import io.millrace.broker.coordinator.group.state.MemberSettings;
import io.millrace.broker.coordinator.group.state.OffsetAndMetadata;
import io.millrace.broker.error.ApiError;
import io.millrace.broker.observability.health.Readiness;
import io.millrace.broker.routing.ActiveReassignment;
import io.millrace.broker.routing.Leader;
import io.millrace.broker.routing.PartitionKey;
import io.millrace.broker.storage.DiskReport;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataQuorum;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.partition.raft.log.storage.DiskSpace;
import io.millrace.partition.raft.routing.ReplicaId;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.replica.api.ProposalCounters;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.IntFunction;
import java.util.stream.Stream;

/** The read-only endpoints about the cluster, and their response types. */
final class ClusterEndpoints {
    /** The timeout for querying other brokers, so that one that is down cannot block the response. */
    private static final Duration TIMEOUT = Duration.ofSeconds(2);

    private final ManagementBackend.Components components;

    private ClusterEndpoints(ManagementBackend.Components components) {
        this.components = components;
    }

    static List<HttpEndpoint> endpoints(ManagementBackend.Components components) {
        ClusterEndpoints handlers = new ClusterEndpoints(components);
        return List.of(
                HttpEndpoint.json("/api/v1/brokers", handlers::brokers),
                HttpEndpoint.json("/api/v1/disk", handlers::disk),
                HttpEndpoint.asyncJson("/api/v1/controller", request -> handlers.controller()),
                HttpEndpoint.json("/api/v1/voters", handlers::voters),
                HttpEndpoint.asyncJson("/api/v1/metadata", request -> handlers.metadataGroup()),
                HttpEndpoint.asyncJson("/api/v1/groups", request -> handlers.groups()),
                HttpEndpoint.asyncJson("/api/v1/groups/{group}", request -> handlers.group(request.parameter(0))),
                HttpEndpoint.json("/api/v1/topics", handlers::topics),
                HttpEndpoint.get(
                        "/api/v1/topics/{topic}",
                        request -> CompletableFuture.completedFuture(Json.ok(handlers.topic(request.parameter(0))))),
                HttpEndpoint.asyncJson("/api/v1/topics/{topic}/disk", request -> handlers.diskOf(request.parameter(0))),
                HttpEndpoint.asyncJson(
                        "/api/v1/topics/{topic}/partitions/{partition}",
                        request -> handlers.partition(request.parameter(0), number(request.parameter(1)))));
    }

    private static int number(String text) {
        try {
            return Integer.parseInt(text);
        } catch (NumberFormatException e) {
            throw new ApiError.InvalidRequest("partition", "must be a number, not '" + text + "'").asException();
        }
    }

    record Brokers(Optional<String> clusterId, int brokerId, OptionalInt controllerId, List<Broker> brokers) {}

    /**
     * A registered broker.
     *
     * @param capacityPercent its capacity relative to other brokers
     * @param replicas the number of replicas that it holds or is being assigned
     */
    record Broker(
            int id, String client, String http, boolean alive, BrokerState state, long capacityPercent, int replicas) {}

    record Voters(List<Voter> members, int quorumSize) {}

    record Voter(int brokerId, MetadataQuorum.Role role, boolean alive) {}

    /** The disk of this broker. */
    record Disk(DiskSpace space, long freeBytes, long reserveBytes) {}

    record Topics(List<Topic> topics) {}

    record Topic(
            String name,
            long id,
            UUID uuid,
            int replicationFactor,
            SortedMap<String, String> settings,
            List<Partition> partitions,
            List<String> warnings) {}

    /**
     * The disk usage of a topic.
     *
     * @param bytes the total log size of all replicas that responded
     * @param unresponsiveReplicas the number of replicas that did not respond
     */
    record TopicDisk(String topic, long bytes, SortedMap<Integer, Long> bytesByBroker, int unresponsiveReplicas) {}

    /**
     * A partition of a topic.
     *
     * @param target the target replicas of a reassignment in progress, if any
     * @param leader the leader as known to this broker
     */
    record Partition(
            int partition,
            List<Integer> replicas,
            Optional<List<Integer>> target,
            OptionalInt leader,
            long leaderTerm) {}

    /**
     * The status of a partition.
     *
     * @param leader the source of the other fields; if no leader responded, this is empty, and they come from the
     *     replica with the highest commit index, if any
     * @param replicas each replica's own status, by broker; null for a replica that did not respond
     */
    record PartitionPage(
            String topic,
            long topicId,
            int partition,
            OptionalInt leader,
            Optional<String> role,
            Optional<Long> term,
            Optional<Long> commitIndex,
            Optional<Long> logStartOffset,
            Optional<Long> logEndOffset,
            Optional<Long> highWatermark,
            SortedMap<String, String> settings,
            Optional<Batching> batching,
            List<PartitionStatus.Peer> peers,
            SortedMap<Integer, Optional<PartitionStatus>> replicas) {}

    /** The average number of requests and records per proposal since the replica started. */
    record Batching(long proposals, double requestsPerProposal, double recordsPerProposal) {
        static Optional<Batching> of(ProposalCounters proposed) {
            double proposals = proposed.proposals();
            return proposals == 0
                    ? Optional.empty()
                    : Optional.of(new Batching(
                            proposed.proposals(), proposed.requests() / proposals, proposed.records() / proposals));
        }
    }

    record GroupList(List<GroupSummary> groups) {}

    /**
     * A consumer group in the list.
     *
     * @param coordinatorPartition the group's partition of {@code __groups}
     */
    record GroupSummary(String group, GroupReply.State state, int members, int coordinatorPartition) {}

    record GroupPage(
            String group,
            GroupReply.State state,
            long epoch,
            String assignor,
            int coordinatorPartition,
            List<GroupMember> members,
            List<GroupPartition> partitions) {}

    record GroupMember(
            String memberId,
            long epoch,
            MemberSettings subscription,
            List<String> assignment,
            List<String> revoking,
            boolean temporarilyLeft) {}

    /**
     * A partition that a group consumes.
     *
     * @param lag the lag in records; empty if no offset is committed or the partition's leader did not respond
     */
    record GroupPartition(
            String topic,
            int partition,
            Optional<String> memberId,
            Optional<Long> committedOffset,
            Optional<String> metadata,
            Optional<Long> earliestOffset,
            Optional<Long> latestOffset,
            Optional<Long> lag) {}

    /**
     * The status of the controller. The epoch, the broker id and the reassignments come from this broker's metadata.
     *
     * @param inProgress the reassignments in progress
     */
    record ControllerPage(
            long epoch, OptionalInt brokerId, ActiveReassignments inProgress, ControllerReply.Description controller) {}

    /**
     * The reassignments in progress.
     *
     * @param moves the first {@link #LISTED_MAX} of them
     */
    record ActiveReassignments(int count, List<ActiveReassignment> moves) {
        static final int LISTED_MAX = 100;

        static ActiveReassignments of(List<ActiveReassignment> all) {
            return new ActiveReassignments(
                    all.size(), all.stream().limit(LISTED_MAX).toList());
        }
    }

    /**
     * The status of the metadata Raft group.
     *
     * @param leader the source of the other fields; if no leader responded, this is empty, and they come from the
     *     replica with the highest commit index, if any
     * @param replicas each replica's own status, by broker; null for a replica that did not respond
     */
    record MetadataPage(
            OptionalInt leader,
            Optional<Long> term,
            Optional<Long> commitIndex,
            List<PartitionStatus.Peer> peers,
            SortedMap<Integer, Optional<PartitionStatus>> replicas) {}

    Object brokers() {
        ClusterMetadata metadata = metadata();
        return new Brokers(
                metadata.clusterId(),
                components.brokerId(),
                metadata.controllerId(),
                metadata.brokers().values().stream()
                        .map(b -> new Broker(
                                b.brokerId(),
                                b.client().toString(),
                                b.http().toString(),
                                components.alive().test(b.brokerId()),
                                metadata.stateOf(b.brokerId()),
                                Math.round(100 * b.capacity()),
                                metadata.replicasOn(b.brokerId())))
                        .toList());
    }

    Object voters() {
        return new Voters(
                metadata().quorum().roles().entrySet().stream()
                        .map(role -> new Voter(
                                role.getKey(),
                                role.getValue(),
                                components.alive().test(role.getKey())))
                        .toList(),
                components.settings().get().reassignments().quorumSize());
    }

    Object disk() {
        DiskReport.State state = components.disk().state();
        return new Disk(
                state.space(), state.freeBytes(), components.diskReserve().bytes());
    }

    Object topics() {
        return new Topics(
                metadata().topics().values().stream().map(this::toResponse).toList());
    }

    Object topic(String name) {
        return toResponse(find(name));
    }

    CompletionStage<GroupList> groups() {
        return components
                .groups()
                .list(TIMEOUT.toMillis())
                .thenApply(coordinators -> new GroupList(coordinators.stream()
                        .flatMap(coordinator -> coordinator.groups().stream()
                                .map(group -> new GroupSummary(
                                        group.group(), group.state(), group.members(), coordinator.partition())))
                        .sorted(Comparator.comparing(GroupSummary::group))
                        .toList()));
    }

    CompletionStage<GroupPage> group(String name) {
        return components
                .groups()
                .describe(name, TIMEOUT.toMillis(), TIMEOUT.toMillis())
                .thenApply(description ->
                        toResponse(description, components.groups().coordinatorPartition(name)));
    }

    private static GroupPage toResponse(GroupCoordinatorClient.Description description, int coordinatorPartition) {
        GroupReply.Described group = description.group();
        List<GroupMember> members = new ArrayList<>();
        group.members()
                .forEach((id, member) -> members.add(new GroupMember(
                        id,
                        member.epoch(),
                        member.settings(),
                        toResponse(member.ownedSince().keySet(), group.topicNames()),
                        toResponse(member.revokingSince().keySet(), group.topicNames()),
                        member.temporarilyLeft())));
        List<GroupPartition> partitions = description.partitions().stream()
                .map(partition -> new GroupPartition(
                        partition.topic(),
                        partition.partition().partition(),
                        partition.owner(),
                        partition.committed().map(OffsetAndMetadata::offset),
                        partition.committed().map(OffsetAndMetadata::metadata),
                        partition.range().map(GroupCoordinatorClient.OffsetRange::earliest),
                        partition.range().map(GroupCoordinatorClient.OffsetRange::latest),
                        partition.lag()))
                .toList();
        return new GroupPage(
                group.group(),
                group.state(),
                group.epoch(),
                group.assignor(),
                coordinatorPartition,
                members,
                partitions);
    }

    private static List<String> toResponse(Collection<PartitionKey> partitions, SortedMap<Long, String> names) {
        return partitions.stream()
                .map(partition -> names.getOrDefault(partition.topicId(), "") + "-" + partition.partition())
                .toList();
    }

    CompletionStage<ControllerPage> controller() {
        ClusterMetadata metadata = components.view().current();
        return components
                .controllerClient()
                .describeController(TIMEOUT)
                .thenApply(description -> new ControllerPage(
                        metadata.controllerEpoch(),
                        metadata.controllerId(),
                        ActiveReassignments.of(ActiveReassignment.all(metadata, components.leaders())),
                        description));
    }

    /**
     * Returns the status of the metadata group. This needs no consensus, so it also works when that group has no
     * quorum.
     */
    CompletionStage<MetadataPage> metadataGroup() {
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

    CompletionStage<PartitionPage> partition(String name, int number) {
        TopicMetadata topic = find(name);
        if (!topic.hasPartition(number)) {
            throw new ApiError.UnknownPartition(name, number, topic.partitionCount()).asException();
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

    CompletionStage<TopicDisk> diskOf(String name) {
        TopicMetadata topic = find(name);
        List<ReplicaId> replicas = new ArrayList<>();
        for (int number = 0; number < topic.partitionCount(); number++) {
            for (int broker : replicaBrokers(topic, number)) {
                replicas.add(new ReplicaId(name, topic.id(), number, broker));
            }
        }
        return components.inspection().inspect(replicas, TIMEOUT).thenApply(statuses -> {
            List<PartitionStatus> responses =
                    statuses.values().stream().flatMap(Optional::stream).toList();
            SortedMap<Integer, Long> byBroker = new TreeMap<>();
            responses.forEach(status -> byBroker.merge(status.brokerId(), status.sizeBytes(), Long::sum));
            long bytes =
                    responses.stream().mapToLong(PartitionStatus::sizeBytes).sum();
            return new TopicDisk(name, bytes, byBroker, replicas.size() - responses.size());
        });
    }

    private CompletionStage<SortedMap<Integer, Optional<PartitionStatus>>> inspect(
            Collection<Integer> brokers, IntFunction<ReplicaId> replicaOn) {
        List<ReplicaId> request = brokers.stream().map(replicaOn::apply).toList();
        return components.inspection().inspect(request, TIMEOUT).thenApply(statuses -> {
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
                TopicSettings.of(topic.settings()).toMap(),
                best.map(PartitionStatus::proposed).flatMap(Batching::of),
                best.map(PartitionStatus::peers).orElse(List.of()),
                replicas);
    }

    private Topic toResponse(TopicMetadata topic) {
        List<Partition> partitions = new ArrayList<>();
        for (int number = 0; number < topic.partitionCount(); number++) {
            Optional<Leader> leader = components
                    .leaders()
                    .leaderOf(new PartitionKey(topic.id(), number))
                    .filter(Leader::reachable);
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
                TopicSettings.of(topic.settings()).toMap(),
                partitions,
                ReplicationWarnings.of(topic));
    }

    private TopicMetadata find(String name) {
        return metadata().topic(name).orElseThrow(() -> new ApiError.UnknownTopic(name).asException());
    }

    private ClusterMetadata metadata() {
        components.readiness().require(Readiness.Condition.METADATA);
        return components.view().current();
    }
}
