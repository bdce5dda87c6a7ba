package io.millrace.broker.management;

import io.millrace.broker.Failure;
import io.millrace.broker.Readiness;
import io.millrace.broker.ReplicationWarnings;
import io.millrace.broker.disk.DiskReport;
import io.millrace.broker.group.Groups;
import io.millrace.broker.group.state.Committed;
import io.millrace.broker.group.state.GroupReply;
import io.millrace.broker.group.state.Membership;
import io.millrace.broker.routing.Leader;
import io.millrace.broker.routing.MoveUnderWay;
import io.millrace.broker.routing.PartitionKey;
import io.millrace.controller.ControllerReply;
import io.millrace.controller.MetadataReplica;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataQuorum;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.partition.replica.DiskSpace;
import io.millrace.partition.replica.PartitionStatus;
import io.millrace.partition.replica.ProposalCounters;
import io.millrace.partition.replica.ReplicaId;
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
final class Pages {
    /** The timeout for querying other brokers, so that one that is down cannot block the response. */
    private static final Duration TIMEOUT = Duration.ofSeconds(2);

    private final ManagementBackend.Parts parts;

    private Pages(ManagementBackend.Parts parts) {
        this.parts = parts;
    }

    static List<Endpoint> endpoints(ManagementBackend.Parts parts) {
        Pages pages = new Pages(parts);
        return List.of(
                Endpoint.page("/api/v1/brokers", pages::brokers),
                Endpoint.page("/api/v1/disk", pages::disk),
                Endpoint.later("/api/v1/controller", asked -> pages.controller()),
                Endpoint.page("/api/v1/voters", pages::voters),
                Endpoint.later("/api/v1/metadata", asked -> pages.metadataGroup()),
                Endpoint.later("/api/v1/groups", asked -> pages.groups()),
                Endpoint.later("/api/v1/groups/{group}", asked -> pages.group(asked.parameter(0))),
                Endpoint.page("/api/v1/topics", pages::topics),
                Endpoint.get(
                        "/api/v1/topics/{topic}",
                        asked -> CompletableFuture.completedFuture(Json.ok(pages.topic(asked.parameter(0))))),
                Endpoint.later("/api/v1/topics/{topic}/disk", asked -> pages.diskOf(asked.parameter(0))),
                Endpoint.later(
                        "/api/v1/topics/{topic}/partitions/{partition}",
                        asked -> pages.partition(asked.parameter(0), number(asked.parameter(1)))));
    }

    private static int number(String text) {
        try {
            return Integer.parseInt(text);
        } catch (NumberFormatException e) {
            throw new Failure.InvalidRequest("partition", "must be a number, not '" + text + "'").asException();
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
            Membership subscription,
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
            long epoch, OptionalInt brokerId, MovesUnderWay inProgress, ControllerReply.Description controller) {}

    /**
     * The reassignments in progress.
     *
     * @param moves the first {@link #MOVES_MAX} of them
     */
    record MovesUnderWay(int count, List<MoveUnderWay> moves) {
        static final int MOVES_MAX = 100;

        static MovesUnderWay of(List<MoveUnderWay> all) {
            return new MovesUnderWay(all.size(), all.stream().limit(MOVES_MAX).toList());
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
                parts.brokerId(),
                metadata.controllerId(),
                metadata.brokers().values().stream()
                        .map(b -> new Broker(
                                b.brokerId(),
                                b.client().toString(),
                                b.http().toString(),
                                parts.alive().test(b.brokerId()),
                                metadata.stateOf(b.brokerId()),
                                Math.round(100 * b.capacity()),
                                metadata.replicasOn(b.brokerId())))
                        .toList());
    }

    Object voters() {
        return new Voters(
                metadata().quorum().roles().entrySet().stream()
                        .map(role -> new Voter(
                                role.getKey(), role.getValue(), parts.alive().test(role.getKey())))
                        .toList(),
                parts.settings().get().moves().quorumSize());
    }

    Object disk() {
        DiskReport.State state = parts.disk().state();
        return new Disk(state.space(), state.freeBytes(), parts.diskReserve().bytes());
    }

    Object topics() {
        return new Topics(metadata().topics().values().stream().map(this::told).toList());
    }

    Object topic(String name) {
        return told(find(name));
    }

    CompletionStage<GroupList> groups() {
        return parts.groups()
                .list(TIMEOUT.toMillis())
                .thenApply(coordinators -> new GroupList(coordinators.stream()
                        .flatMap(coordinator -> coordinator.groups().stream()
                                .map(group -> new GroupSummary(
                                        group.group(), group.state(), group.members(), coordinator.partition())))
                        .sorted(Comparator.comparing(GroupSummary::group))
                        .toList()));
    }

    CompletionStage<GroupPage> group(String name) {
        return parts.groups()
                .describe(name, TIMEOUT.toMillis(), TIMEOUT.toMillis())
                .thenApply(description -> told(description, parts.groups().coordinatorPartition(name)));
    }

    private static GroupPage told(Groups.Description description, int coordinatorPartition) {
        GroupReply.Described group = description.group();
        List<GroupMember> members = new ArrayList<>();
        group.members()
                .forEach((id, member) -> members.add(new GroupMember(
                        id,
                        member.epoch(),
                        member.membership(),
                        told(member.ownedSince().keySet(), group.names()),
                        told(member.revokingSince().keySet(), group.names()),
                        member.away())));
        List<GroupPartition> partitions = description.partitions().stream()
                .map(partition -> new GroupPartition(
                        partition.topic(),
                        partition.partition().partition(),
                        partition.owner(),
                        partition.committed().map(Committed::offset),
                        partition.committed().map(Committed::metadata),
                        partition.range().map(Groups.Range::earliest),
                        partition.range().map(Groups.Range::latest),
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

    private static List<String> told(Collection<PartitionKey> partitions, SortedMap<Long, String> names) {
        return partitions.stream()
                .map(partition -> names.getOrDefault(partition.topicId(), "") + "-" + partition.partition())
                .toList();
    }

    CompletionStage<ControllerPage> controller() {
        ClusterMetadata metadata = parts.view().current();
        return parts.changes()
                .describeController(TIMEOUT)
                .thenApply(description -> new ControllerPage(
                        metadata.controllerEpoch(),
                        metadata.controllerId(),
                        MovesUnderWay.of(MoveUnderWay.all(metadata, parts.leaders())),
                        description));
    }

    /**
     * Returns the status of the metadata group. This needs no consensus, so it also works when that group has no
     * quorum.
     */
    CompletionStage<MetadataPage> metadataGroup() {
        return ask(metadata().brokers().keySet(), MetadataReplica::idOn).thenApply(replicas -> {
            Optional<PartitionStatus> leader = leaderOf(replicas);
            Optional<PartitionStatus> best = leader.or(() -> farthest(replicas));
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
            throw new Failure.UnknownPartition(name, number, topic.partitionCount()).asException();
        }
        return ask(topic, number);
    }

    private CompletionStage<PartitionPage> ask(TopicMetadata topic, int number) {
        return ask(holders(topic, number), broker -> new ReplicaId(topic.name(), topic.id(), number, broker))
                .thenApply(replicas -> page(topic, number, replicas));
    }

    /** Returns the brokers of the current and the target replicas. */
    private static List<Integer> holders(TopicMetadata topic, int number) {
        return Stream.concat(topic.replicas(number).stream(), topic.wanted(number).stream())
                .distinct()
                .toList();
    }

    CompletionStage<TopicDisk> diskOf(String name) {
        TopicMetadata topic = find(name);
        List<ReplicaId> replicas = new ArrayList<>();
        for (int number = 0; number < topic.partitionCount(); number++) {
            for (int broker : holders(topic, number)) {
                replicas.add(new ReplicaId(name, topic.id(), number, broker));
            }
        }
        return parts.inspection().ask(replicas, TIMEOUT).thenApply(statuses -> {
            List<PartitionStatus> answers =
                    statuses.values().stream().flatMap(Optional::stream).toList();
            SortedMap<Integer, Long> byBroker = new TreeMap<>();
            answers.forEach(status -> byBroker.merge(status.brokerId(), status.sizeBytes(), Long::sum));
            long bytes = answers.stream().mapToLong(PartitionStatus::sizeBytes).sum();
            return new TopicDisk(name, bytes, byBroker, replicas.size() - answers.size());
        });
    }

    private CompletionStage<SortedMap<Integer, Optional<PartitionStatus>>> ask(
            Collection<Integer> brokers, IntFunction<ReplicaId> replicaOn) {
        List<ReplicaId> asked = brokers.stream().map(replicaOn::apply).toList();
        return parts.inspection().ask(asked, TIMEOUT).thenApply(statuses -> {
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
    private static Optional<PartitionStatus> farthest(SortedMap<Integer, Optional<PartitionStatus>> replicas) {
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
        Optional<PartitionStatus> best = leader.or(() -> farthest(replicas));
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

    private Topic told(TopicMetadata topic) {
        List<Partition> partitions = new ArrayList<>();
        for (int number = 0; number < topic.partitionCount(); number++) {
            Optional<Leader> leader = parts.leaders()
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
        return metadata().topic(name).orElseThrow(() -> new Failure.UnknownTopic(name).asException());
    }

    private ClusterMetadata metadata() {
        parts.readiness().require(Readiness.Condition.METADATA);
        return parts.view().current();
    }
}
