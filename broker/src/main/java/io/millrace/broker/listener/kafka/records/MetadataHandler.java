package io.millrace.broker.listener.kafka.records;

import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.errors.SecurityError;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.requests.Apis;
import io.millrace.requests.metadata.MetadataApi;
import io.millrace.requests.metadata.MetadataApi.CurrentLeader;
import io.millrace.requests.metadata.MetadataApi.TopicInfo;
import io.millrace.shaded.kafka.common.Uuid;
import io.millrace.shaded.kafka.common.acl.AclOperation;
import io.millrace.shaded.kafka.common.message.DescribeClusterRequestData;
import io.millrace.shaded.kafka.common.message.DescribeClusterResponseData;
import io.millrace.shaded.kafka.common.message.DescribeClusterResponseData.DescribeClusterBroker;
import io.millrace.shaded.kafka.common.message.DescribeTopicPartitionsRequestData;
import io.millrace.shaded.kafka.common.message.DescribeTopicPartitionsResponseData;
import io.millrace.shaded.kafka.common.message.DescribeTopicPartitionsResponseData.DescribeTopicPartitionsResponsePartition;
import io.millrace.shaded.kafka.common.message.DescribeTopicPartitionsResponseData.DescribeTopicPartitionsResponseTopic;
import io.millrace.shaded.kafka.common.message.MetadataRequestData;
import io.millrace.shaded.kafka.common.message.MetadataRequestData.MetadataRequestTopic;
import io.millrace.shaded.kafka.common.message.MetadataResponseData;
import io.millrace.shaded.kafka.common.message.MetadataResponseData.MetadataResponseBroker;
import io.millrace.shaded.kafka.common.message.MetadataResponseData.MetadataResponsePartition;
import io.millrace.shaded.kafka.common.message.MetadataResponseData.MetadataResponseTopic;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The handler of Metadata, DescribeTopicPartitions and DescribeCluster. */
final class MetadataHandler {
    private static final int LISTENER_NOT_FOUND_VERSION = 6;

    /** Versions 10 and 11 have the field for a topic id, but Kafka does not implement it for them. */
    private static final int TOPIC_IDS_VERSION = 12;

    /** Kafka's default for max.request.partition.size.limit. */
    private static final int PAGE_PARTITIONS_MAX = 2_000;

    private static final int ENDPOINT_TYPE_BROKERS = 1;
    private static final int ENDPOINT_TYPE_CONTROLLERS = 2;

    private static final List<Operation> TOPIC_OPERATIONS = List.of(
            Operation.READ,
            Operation.WRITE,
            Operation.CREATE,
            Operation.DELETE,
            Operation.ALTER,
            Operation.DESCRIBE,
            Operation.DESCRIBE_CONFIGS,
            Operation.ALTER_CONFIGS);
    private static final List<Operation> CLUSTER_OPERATIONS = List.of(
            Operation.CREATE,
            Operation.ALTER,
            Operation.DESCRIBE,
            Operation.DESCRIBE_CONFIGS,
            Operation.ALTER_CONFIGS,
            Operation.CLUSTER_ACTION,
            Operation.IDEMPOTENT_WRITE);

    private final Apis apis;
    private final MetadataApi metadata;
    private final PartitionRouting routing;

    MetadataHandler(Apis apis, PartitionRouting routing) {
        this.apis = apis;
        this.metadata = apis.metadata();
        this.routing = routing;
    }

    /** A topic for the response, which is either found or has an error. */
    private record Described(
            MetadataResponseTopic entry, @Nullable TopicInfo topic) {
        boolean isUnknown() {
            return entry.errorCode() == Errors.UNKNOWN_TOPIC_OR_PARTITION.code();
        }
    }

    CompletionStage<MetadataResponseData> metadata(MetadataRequestData data, KafkaRequest request) {
        requireReady(request);
        List<CompletableFuture<Described>> topics = describe(data, request).stream()
                .map(topic -> data.allowAutoTopicCreation() && topic.isUnknown()
                        ? create(topic.entry().name(), request).toCompletableFuture()
                        : CompletableFuture.completedFuture(topic))
                .toList();
        return CompletableFuture.allOf(topics.toArray(CompletableFuture<?>[]::new))
                .thenCompose(created -> awaitLeaders(
                        topics.stream().map(CompletableFuture::join).toList(), request))
                .thenApply(described -> response(data, request, described, request.version()));
    }

    /** Creates a topic if automatic creation is on. LEADER_NOT_AVAILABLE makes the client ask again. */
    private CompletionStage<Described> create(String name, KafkaRequest request) {
        return CompletableFuture.completedFuture(name)
                .thenCompose(topic -> apis.admin().autoCreate(topic, request.context()))
                .thenApply(exists -> {
                    Described described = byName(name, request);
                    return exists && described.isUnknown() ? failed(name, Errors.LEADER_NOT_AVAILABLE) : described;
                })
                .exceptionally(thrown -> {
                    Errors code = KafkaErrors.of(request.error(thrown));
                    return failed(name, code == Errors.REQUEST_TIMED_OUT ? Errors.LEADER_NOT_AVAILABLE : code);
                });
    }

    /**
     * Waits briefly for running elections. A client that gets no leader usually backs off for longer than they take.
     */
    private CompletionStage<List<Described>> awaitLeaders(List<Described> topics, KafkaRequest request) {
        List<BooleanSupplier> elections = new ArrayList<>();
        topics.stream()
                .map(Described::topic)
                .filter(Objects::nonNull)
                .forEach(topic -> topic.partitions().stream()
                        .filter(partition -> partition.leader().isEmpty())
                        .forEach(partition -> elections.add(() -> metadata.leader(topic.name(), partition.partition())
                                .isPresent())));
        if (elections.isEmpty()) {
            return CompletableFuture.completedFuture(topics);
        }
        metadata.openLeaderless(
                topics.stream().map(Described::topic).filter(Objects::nonNull).toList());
        return metadata.awaitElection(() -> elections.stream().allMatch(BooleanSupplier::getAsBoolean))
                .thenApply(waited ->
                        topics.stream().map(topic -> refreshed(topic, request)).toList());
    }

    /** Most versions have no error for a broker that is not ready. After a disconnect, a client tries another one. */
    private void requireReady(KafkaRequest request) {
        try {
            var _ = metadata.cluster(request.context());
        } catch (ApiException notReady) {
            request.closeConnection("it requested metadata, which this broker has not loaded yet");
            throw notReady;
        }
    }

    private Described refreshed(Described described, KafkaRequest request) {
        TopicInfo topic = described.topic();
        return topic == null ? described : byName(topic.name(), request);
    }

    private List<Described> describe(MetadataRequestData data, KafkaRequest request) {
        // Version 0 has no null list, and requests all topics with an empty one. Later, an empty list requests none.
        if (data.topics() == null || (request.version() == 0 && data.topics().isEmpty())) {
            return metadata.visibleTopics(request.context()).stream()
                    .map(this::found)
                    .toList();
        }
        Set<String> names = new LinkedHashSet<>();
        Set<Uuid> ids = new LinkedHashSet<>();
        for (MetadataRequestTopic topic : data.topics()) {
            if (request.version() >= TOPIC_IDS_VERSION && !topic.topicId().equals(Uuid.ZERO_UUID)) {
                ids.add(topic.topicId());
            } else if (topic.name() != null) {
                names.add(topic.name());
            } else {
                throw new RequestError.InvalidRequest("topics", "has an entry without a name or a topic id")
                        .asException();
            }
        }
        List<Described> topics = new ArrayList<>();
        for (Uuid id : ids) {
            Described topic = byId(id, request);
            names.remove(topic.entry().name());
            topics.add(topic);
        }
        names.forEach(name -> topics.add(byName(name, request)));
        return topics;
    }

    /** An error has no topic name. Ids are easy to guess, so an unauthorized caller could otherwise list all names. */
    private Described byId(Uuid id, KafkaRequest request) {
        String name = routing.topicName(id);
        Errors error = Errors.UNKNOWN_TOPIC_ID;
        if (!name.equals(PartitionRouting.UNKNOWN_TOPIC)) {
            Described described = byName(name, request);
            if (described.topic() != null) {
                return described;
            } else if (described.entry().errorCode() == Errors.TOPIC_AUTHORIZATION_FAILED.code()) {
                error = Errors.TOPIC_AUTHORIZATION_FAILED;
            }
        }
        return new Described(
                new MetadataResponseTopic().setName(null).setTopicId(id).setErrorCode(error.code()), null);
    }

    private Described byName(String name, KafkaRequest request) {
        Errors error;
        try {
            Optional<TopicInfo> topic = metadata.topic(name, request.context());
            if (topic.isPresent()) {
                return found(topic.get());
            }
            error = TopicName.validationError(name).isPresent()
                    ? Errors.INVALID_TOPIC_EXCEPTION
                    : Errors.UNKNOWN_TOPIC_OR_PARTITION;
        } catch (ApiException e) {
            if (!(request.error(e) instanceof SecurityError.NotAuthorized)) {
                throw e;
            }
            error = Errors.TOPIC_AUTHORIZATION_FAILED;
        }
        return failed(name, error);
    }

    private static Described failed(String name, Errors error) {
        return new Described(new MetadataResponseTopic().setName(name).setErrorCode(error.code()), null);
    }

    private Described found(TopicInfo topic) {
        return new Described(
                new MetadataResponseTopic()
                        .setName(topic.name())
                        .setTopicId(routing.ids().toUuid(topic.id()))
                        .setIsInternal(TopicName.isInternal(topic.name())),
                topic);
    }

    private MetadataResponseData response(
            MetadataRequestData data, KafkaRequest request, List<Described> topics, int version) {
        MetadataApi.Cluster cluster = metadata.cluster(request.context());
        Set<Integer> alive = new HashSet<>(cluster.alive());
        // A leader can be serving before the failure detector reports its broker as alive.
        partitionsOf(topics).forEach(partition -> partition.leader().ifPresent(leader -> alive.add(leader.broker())));
        MetadataResponseData response =
                new MetadataResponseData().setClusterId(cluster.id()).setControllerId(cluster.controllerId());
        boolean inMinority = metadata.isInMinority();
        if (inMinority && hasOnlyLeaderlessPartitions(topics)) {
            // Clients keep asking a broker to which they are connected. After a disconnect, they try another one.
            request.onResponseWritten(() ->
                    request.closeConnection("this broker cannot reach a majority, and knows no leader for its topics"));
        }
        // A client forgets the brokers that are not listed, so a broker that may itself be cut off lists them all.
        cluster.brokers().stream()
                .filter(node -> inMinority || alive.contains(node.id()))
                .forEach(node -> response.brokers()
                        .add(new MetadataResponseBroker()
                                .setNodeId(node.id())
                                .setHost(node.host())
                                .setPort(node.port())
                                .setRack(node.rack())));
        for (Described described : topics) {
            TopicInfo topic = described.topic();
            if (topic != null) {
                topic.partitions()
                        .forEach(partition -> described.entry().partitions().add(partition(partition, alive)));
                if (data.includeTopicAuthorizedOperations()) {
                    described
                            .entry()
                            .setTopicAuthorizedOperations(
                                    allowed(TOPIC_OPERATIONS, Resource.topic(topic.name()), request));
                }
            }
            response.topics().add(described.entry());
        }
        Set<Integer> listed =
                response.brokers().stream().map(MetadataResponseBroker::nodeId).collect(Collectors.toSet());
        if (!listed.containsAll(alive)) {
            markMissingListeners(response, listed, version);
        }
        return data.includeClusterAuthorizedOperations()
                ? response.setClusterAuthorizedOperations(clusterOperations(request))
                : response;
    }

    /** Reports the brokers that lack the client's listener as offline, and their partitions as leaderless. */
    private static void markMissingListeners(MetadataResponseData response, Set<Integer> listed, int version) {
        Errors error = version >= LISTENER_NOT_FOUND_VERSION ? Errors.LISTENER_NOT_FOUND : Errors.LEADER_NOT_AVAILABLE;
        Predicate<Integer> omitted = id -> !listed.contains(id);
        response.topics().stream().flatMap(topic -> topic.partitions().stream()).forEach(partition -> {
            partition.setOfflineReplicas(partition.replicaNodes().stream()
                    .filter(omitted.or(partition.offlineReplicas()::contains))
                    .toList());
            if (partition.leaderId() >= 0 && omitted.test(partition.leaderId())) {
                partition.setErrorCode(error.code()).setLeaderId(-1);
            }
        });
    }

    private static Stream<MetadataApi.PartitionInfo> partitionsOf(List<Described> topics) {
        return topics.stream()
                .map(Described::topic)
                .filter(Objects::nonNull)
                .flatMap(topic -> topic.partitions().stream());
    }

    private static boolean hasOnlyLeaderlessPartitions(List<Described> topics) {
        List<MetadataApi.PartitionInfo> partitions = partitionsOf(topics).toList();
        return !partitions.isEmpty()
                && partitions.stream().allMatch(partition -> partition.leader().isEmpty());
    }

    /**
     * A partition without a leader has no epoch. A candidate's term may never get a leader, and a client that has seen
     * it would ignore a leader with a lower one.
     */
    private static MetadataResponsePartition partition(MetadataApi.PartitionInfo partition, Set<Integer> alive) {
        Optional<CurrentLeader> leader = partition.leader();
        List<Integer> inSync = leader.map(CurrentLeader::inSync).orElse(List.of());
        return new MetadataResponsePartition()
                .setErrorCode((leader.isPresent() ? Errors.NONE : Errors.LEADER_NOT_AVAILABLE).code())
                .setPartitionIndex(partition.partition())
                .setLeaderId(leader.map(CurrentLeader::broker).orElse(-1))
                .setLeaderEpoch(leader.map(CurrentLeader::epoch).orElse(-1))
                .setReplicaNodes(partition.replicas())
                .setIsrNodes(partition.replicas().stream()
                        .filter(inSync::contains)
                        .filter(alive::contains)
                        .toList())
                .setOfflineReplicas(partition.replicas().stream()
                        .filter(id -> !alive.contains(id))
                        .toList());
    }

    /** Returns one page of what Metadata returns, ordered by topic and partition (KIP-966). */
    CompletionStage<DescribeTopicPartitionsResponseData> describeTopicPartitions(
            DescribeTopicPartitionsRequestData data, KafkaRequest request) {
        requireReady(request);
        var cursor = data.cursor();
        NavigableSet<String> names = new TreeSet<>(
                data.topics().isEmpty()
                        ? metadata.visibleTopicNames(request.context())
                        : data.topics().stream().map(topic -> topic.name()).toList());
        if (cursor != null
                && (cursor.partitionIndex() < 0 || !(data.topics().isEmpty() || names.contains(cursor.topicName())))) {
            throw new RequestError.InvalidRequest("cursor", "must name a partition of one of the topics").asException();
        }
        int limit = Math.max(1, Math.min(PAGE_PARTITIONS_MAX, data.responsePartitionLimit()));
        ToIntFunction<String> first =
                name -> cursor != null && name.equals(cursor.topicName()) ? cursor.partitionIndex() : 0;
        // The first topic after a full page is included, because the next cursor names it.
        List<Described> topics = new ArrayList<>();
        long partitions = 0;
        for (var name = names.tailSet(cursor == null ? "" : cursor.topicName()).iterator();
                name.hasNext() && partitions <= limit; ) {
            Described topic = byName(name.next(), request);
            TopicInfo found = topic.topic();
            partitions += found == null ? 0 : Math.max(0, found.partitions().size() - first.applyAsInt(found.name()));
            if (found != null || !data.topics().isEmpty()) {
                topics.add(topic);
            }
        }
        return awaitLeaders(topics, request)
                .thenApply(described -> page(
                        response(
                                new MetadataRequestData().setIncludeTopicAuthorizedOperations(true),
                                request,
                                described,
                                LISTENER_NOT_FOUND_VERSION),
                        first,
                        limit));
    }

    private static DescribeTopicPartitionsResponseData page(
            MetadataResponseData all, ToIntFunction<String> first, int limit) {
        var response = new DescribeTopicPartitionsResponseData();
        int remaining = limit;
        for (MetadataResponseTopic topic : all.topics()) {
            int from =
                    Math.min(first.applyAsInt(topic.name()), topic.partitions().size());
            int to = Math.min(from + remaining, topic.partitions().size());
            if (remaining > 0 || topic.errorCode() != 0) {
                response.topics()
                        .add(new DescribeTopicPartitionsResponseTopic()
                                .setErrorCode(topic.errorCode())
                                .setName(topic.name())
                                .setTopicId(topic.topicId())
                                .setIsInternal(topic.isInternal())
                                .setTopicAuthorizedOperations(topic.topicAuthorizedOperations())
                                .setPartitions(topic.partitions().subList(from, to).stream()
                                        .map(MetadataHandler::paged)
                                        .toList()));
            }
            remaining -= to - from;
            if (to < topic.partitions().size()) {
                return response.setNextCursor(new DescribeTopicPartitionsResponseData.Cursor()
                        .setTopicName(topic.name())
                        .setPartitionIndex(to));
            }
        }
        return response;
    }

    /** Raft has no eligible leader replicas: any replica with all committed records can be elected. */
    private static DescribeTopicPartitionsResponsePartition paged(MetadataResponsePartition partition) {
        return new DescribeTopicPartitionsResponsePartition()
                .setPartitionIndex(partition.partitionIndex())
                .setLeaderId(partition.leaderId())
                .setLeaderEpoch(partition.leaderEpoch())
                .setReplicaNodes(partition.replicaNodes())
                .setIsrNodes(partition.isrNodes())
                .setOfflineReplicas(partition.offlineReplicas())
                .setEligibleLeaderReplicas(List.of())
                .setLastKnownElr(List.of());
    }

    CompletionStage<DescribeClusterResponseData> describeCluster(
            DescribeClusterRequestData data, KafkaRequest request) {
        DescribeClusterResponseData response = new DescribeClusterResponseData();
        if (data.endpointType() != ENDPOINT_TYPE_BROKERS) {
            Errors error = data.endpointType() == ENDPOINT_TYPE_CONTROLLERS
                    ? Errors.MISMATCHED_ENDPOINT_TYPE
                    : Errors.UNSUPPORTED_ENDPOINT_TYPE;
            return CompletableFuture.completedFuture(response.setErrorCode(error.code())
                    .setErrorMessage("Millrace has only broker endpoints. Connect with bootstrap.servers."));
        }
        requireReady(request);
        MetadataApi.Cluster cluster = metadata.cluster(request.context());
        response.setClusterId(cluster.id()).setControllerId(cluster.controllerId());
        cluster.brokers().stream()
                .filter(node -> node.alive() || data.includeFencedBrokers())
                .forEach(node -> response.brokers()
                        .add(new DescribeClusterBroker()
                                .setBrokerId(node.id())
                                .setHost(node.host())
                                .setPort(node.port())
                                .setRack(node.rack())
                                .setIsFenced(!node.alive())));
        if (data.includeClusterAuthorizedOperations()) {
            response.setClusterAuthorizedOperations(clusterOperations(request));
        }
        return CompletableFuture.completedFuture(response);
    }

    private int clusterOperations(KafkaRequest request) {
        return apis.access().allows(request.context(), Operation.DESCRIBE, Resource.CLUSTER)
                ? allowed(CLUSTER_OPERATIONS, Resource.CLUSTER, request)
                : 0;
    }

    /** Returns a bit for each allowed operation (KIP-430). */
    private int allowed(List<Operation> operations, Resource resource, KafkaRequest request) {
        return operations.stream()
                .filter(operation -> apis.access().allows(request.context(), operation, resource))
                .mapToInt(
                        operation -> 1 << AclOperation.valueOf(operation.name()).code())
                .sum();
    }
}
