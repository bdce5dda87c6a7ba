package io.millrace.broker.listener.kafka.admin;

import io.millrace.broker.listener.kafka.admin.EntryError.Refusal;
import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.broker.listener.kafka.request.TopicIds;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.errors.TopicError;
import io.millrace.node.config.LiveSettings;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.DeleteRecordsRequest;
import io.millrace.protocol.v1.DeleteTopicRequest;
import io.millrace.protocol.v1.GetMetadataRequest;
import io.millrace.protocol.v1.Topic;
import io.millrace.requests.Apis;
import io.millrace.requests.admin.TopicSettingValue;
import io.millrace.requests.request.RequestContext;
import io.millrace.shaded.kafka.common.Uuid;
import io.millrace.shaded.kafka.common.message.CreatePartitionsRequestData;
import io.millrace.shaded.kafka.common.message.CreatePartitionsRequestData.CreatePartitionsTopic;
import io.millrace.shaded.kafka.common.message.CreatePartitionsResponseData;
import io.millrace.shaded.kafka.common.message.CreatePartitionsResponseData.CreatePartitionsTopicResult;
import io.millrace.shaded.kafka.common.message.CreateTopicsRequestData;
import io.millrace.shaded.kafka.common.message.CreateTopicsRequestData.CreatableReplicaAssignment;
import io.millrace.shaded.kafka.common.message.CreateTopicsRequestData.CreatableTopic;
import io.millrace.shaded.kafka.common.message.CreateTopicsResponseData;
import io.millrace.shaded.kafka.common.message.CreateTopicsResponseData.CreatableTopicConfigs;
import io.millrace.shaded.kafka.common.message.CreateTopicsResponseData.CreatableTopicResult;
import io.millrace.shaded.kafka.common.message.CreateTopicsResponseData.CreatableTopicResultCollection;
import io.millrace.shaded.kafka.common.message.DeleteRecordsRequestData;
import io.millrace.shaded.kafka.common.message.DeleteRecordsResponseData;
import io.millrace.shaded.kafka.common.message.DeleteRecordsResponseData.DeleteRecordsPartitionResult;
import io.millrace.shaded.kafka.common.message.DeleteRecordsResponseData.DeleteRecordsPartitionResultCollection;
import io.millrace.shaded.kafka.common.message.DeleteRecordsResponseData.DeleteRecordsTopicResult;
import io.millrace.shaded.kafka.common.message.DeleteRecordsResponseData.DeleteRecordsTopicResultCollection;
import io.millrace.shaded.kafka.common.message.DeleteTopicsRequestData;
import io.millrace.shaded.kafka.common.message.DeleteTopicsRequestData.DeleteTopicState;
import io.millrace.shaded.kafka.common.message.DeleteTopicsResponseData;
import io.millrace.shaded.kafka.common.message.DeleteTopicsResponseData.DeletableTopicResult;
import io.millrace.shaded.kafka.common.message.DeleteTopicsResponseData.DeletableTopicResultCollection;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

/** The handlers of CreateTopics, DeleteTopics, CreatePartitions and DeleteRecords. */
final class TopicHandlers {
    /** Clients retry until a partition has a leader, so a slow election need not delay the other entries. */
    private static final int LEADER_WAIT_MILLIS = 5_000;

    /** The response lists all configs of each topic, so it is much larger than the request. */
    private static final int CREATIONS_MAX = 10_000;

    /** The limit for all topics of a request, as in Kafka. The controller places each partition, even to validate. */
    private static final int CREATED_PARTITIONS_MAX = 10_000;

    /** Kafka's value for a partition count or replication factor that the request leaves open. */
    private static final int DEFAULT = -1;

    private final Apis apis;
    private final TopicIds topicIds;
    private final LiveSettings live;
    private final BrokerConfigs brokerConfigs;

    TopicHandlers(Apis apis, LiveSettings live) {
        this.live = live;
        this.brokerConfigs = new BrokerConfigs(live);
        this.apis = apis;
        this.topicIds = new TopicIds(apis.clusterId());
    }

    CompletionStage<CreateTopicsResponseData> createTopics(CreateTopicsRequestData data, KafkaRequest request) {
        if (data.topics().size() > CREATIONS_MAX) {
            throw new RequestError.InvalidRequest(
                            "topics", "has " + data.topics().size() + " entries; send at most " + CREATIONS_MAX)
                    .asException();
        }
        long partitions = data.topics().stream().mapToLong(this::partitionCount).sum();
        if (partitions > CREATED_PARTITIONS_MAX) {
            throw new RequestError.PolicyViolation("the request creates " + partitions + " partitions; the limit is "
                            + CREATED_PARTITIONS_MAX + ". Send smaller requests")
                    .asException();
        }
        Set<String> duplicates = EntryRunner.duplicates(data.topics(), CreatableTopic::name);
        return new EntryRunner(request, data.timeoutMs(), apis.admin().concurrentChanges())
                .run(
                        EntryRunner.distinct(data.topics(), CreatableTopic::name),
                        (topic, context) -> {
                            requireUnique(topic.name(), duplicates);
                            CreateTopicRequest creation =
                                    creation(topic, data.topics().size());
                            boolean free = data.validateOnly() || existingPartitions(topic.name(), context) > 0;
                            return new MutationQuota(apis.quotas(), request, 6)
                                    .run(
                                            free ? 0 : partitionCount(topic),
                                            () -> apis.admin().createTopic(creation, data.validateOnly(), context))
                                    .thenApply(response -> kept(
                                            created(creation, response.getTopic(), data.validateOnly(), context),
                                            request));
                        },
                        (topic, error) -> notCreated(topic.name(), error, duplicates, request))
                .thenApply(results -> new CreateTopicsResponseData()
                        .setTopics(new CreatableTopicResultCollection(results.iterator())));
    }

    /** The topic exists by now, so a result that does not fit only loses its settings. */
    private static CreatableTopicResult kept(CreatableTopicResult result, KafkaRequest request) {
        try {
            return request.keep(result);
        } catch (ApiException full) {
            return result.setConfigs(List.of())
                    .setTopicConfigErrorCode(KafkaErrors.of(full.error()).code());
        }
    }

    /** As in Kafka, a large request returns when its changes are committed. Its elections could outlast its timeout. */
    private static int leaderWaitMillis(int entries) {
        return entries <= EntryRunner.IN_FLIGHT_MAX ? LEADER_WAIT_MILLIS : 0;
    }

    private int partitionCount(CreatableTopic topic) {
        int count = Math.max(topic.numPartitions(), topic.assignments().size());
        return count > 0 ? count : live.get().defaultPartitions();
    }

    /** Returns 0 for a topic that does not exist, or that the caller may not see. */
    private int existingPartitions(String name, RequestContext context) {
        return apis.access().visibleTopics(context).test(name)
                ? apis.metadata()
                        .topic(name, context)
                        .map(topic -> topic.partitions().size())
                        .orElse(0)
                : 0;
    }

    /** As in Kafka, an existing topic takes precedence over invalid arguments. Applications match that message. */
    private CreatableTopicResult notCreated(
            String name, EntryError error, Set<String> duplicates, KafkaRequest request) {
        boolean exists = switch (error.error()) {
            case TOPIC_ALREADY_EXISTS -> true;
            case INVALID_REQUEST,
                    INVALID_CONFIG,
                    INVALID_PARTITIONS,
                    INVALID_REPLICATION_FACTOR,
                    INVALID_REPLICA_ASSIGNMENT ->
                !duplicates.contains(name) && visibleId(name, request.context()).isPresent();
            default -> false;
        };
        return new CreatableTopicResult()
                .setName(name)
                .setErrorCode(exists ? Errors.TOPIC_ALREADY_EXISTS.code() : error.code())
                .setErrorMessage(exists ? "Topic '" + name + "' already exists." : error.message());
    }

    /** Returns empty for a topic that the caller may not see, so that the result does not reveal that it exists. */
    private Optional<Uuid> visibleId(String name, RequestContext context) {
        return apis.access().visibleTopics(context).test(name)
                ? apis.metadata().topic(name, context).map(topic -> topicIds.toUuid(topic.id()))
                : Optional.empty();
    }

    private static CreateTopicRequest creation(CreatableTopic topic, int entries) {
        CreateTopicRequest.Builder creation = CreateTopicRequest.newBuilder()
                .setName(topic.name())
                .setPartitions(topic.numPartitions())
                .setReplicationFactor(topic.replicationFactor())
                .setLeaderWaitMillis(leaderWaitMillis(entries));
        if (!topic.assignments().isEmpty()
                && (topic.numPartitions() != DEFAULT || topic.replicationFactor() != DEFAULT)) {
            throw new Refusal(
                    Errors.INVALID_REQUEST,
                    "With an assignment, the partition count and the replication factor must be -1.");
        } else if (topic.numPartitions() == 0 && topic.replicationFactor() != 0) {
            throw new Refusal(
                    Errors.INVALID_PARTITIONS, "The partition count is 0. Use at least 1, or -1 for the default.");
        } else if (topic.replicationFactor() == 0) {
            throw new Refusal(
                    Errors.INVALID_REPLICATION_FACTOR,
                    "The replication factor is 0. Use at least 1, or -1 for the default.");
        }
        Map<Integer, CreatableReplicaAssignment> assignments = new HashMap<>();
        topic.assignments().forEach(one -> assignments.put(one.partitionIndex(), one));
        for (int partition = 0; partition < topic.assignments().size(); partition++) {
            CreatableReplicaAssignment replicas = assignments.get(partition);
            if (replicas == null) {
                throw new Refusal(
                        Errors.INVALID_REPLICA_ASSIGNMENT,
                        "The assignment lacks partition " + partition + ". Number the partitions from 0 without gaps.");
            }
            creation.addAssignmentBuilder().addAllBrokers(replicas.brokerIds());
        }
        topic.configs()
                .forEach(config -> creation.putSettings(
                        config.name(),
                        TopicConfigs.storable(
                                config.name(),
                                ConfigChange.requireValue(config.name(), config.value(), Errors.INVALID_CONFIG))));
        return creation.build();
    }

    private CreatableTopicResult created(
            CreateTopicRequest creation, Topic topic, boolean validateOnly, RequestContext context) {

        var result = new CreatableTopicResult()
                .setName(topic.getName())
                .setTopicId(validateOnly ? Uuid.ZERO_UUID : topicIds.toUuid(topic.getId()))
                .setErrorMessage(null);
        if (!apis.access().allows(context, Operation.DESCRIBE_CONFIGS, Resource.topic(topic.getName()))) {
            return result.setTopicConfigErrorCode(Errors.TOPIC_AUTHORIZATION_FAILED.code());
        }
        List<CreatableTopicConfigs> configs = TopicConfigs.of(
                        TopicSettingValue.ofNewTopic(creation.getName(), creation.getSettingsMap(), live),
                        brokerConfigs)
                .stream()
                .map(one -> new CreatableTopicConfigs()
                        .setName(one.name())
                        .setValue(one.value())
                        .setConfigSource(one.configSource()))
                .toList();
        return result.setNumPartitions(topic.getPartitionsCount())
                .setReplicationFactor((short) topic.getReplicationFactor())
                .setConfigs(configs);
    }

    CompletionStage<DeleteTopicsResponseData> deleteTopics(DeleteTopicsRequestData data, KafkaRequest request) {

        // Each version has only one of the two lists. The newer one can name a topic by its id (KIP-516).
        List<DeleteTopicState> topics = Stream.concat(
                        data.topics().stream(),
                        data.topicNames().stream().map(name -> new DeleteTopicState().setName(name)))
                .toList();
        Set<String> duplicates = EntryRunner.duplicates(topics, DeleteTopicState::toString);
        return new EntryRunner(request, data.timeoutMs(), apis.admin().concurrentChanges())
                .run(
                        EntryRunner.distinct(topics, DeleteTopicState::toString),
                        (topic, context) -> {
                            requireUnique(topic.toString(), duplicates);
                            // The response has the id, which cannot be looked up after the deletion.
                            Uuid id = topic.name() == null
                                    ? topic.topicId()
                                    : visibleId(topic.name(), context).orElse(Uuid.ZERO_UUID);
                            return delete(topic, request, context)
                                    .thenApply(name -> deleted(topic, EntryError.NONE)
                                            .setName(name)
                                            .setTopicId(id));
                        },
                        (topic, error) -> deleted(
                                topic,
                                topic.name() == null
                                        ? error.mapping(TopicError.UnknownTopic.class, Errors.UNKNOWN_TOPIC_ID)
                                        : error))
                .thenApply(results -> new DeleteTopicsResponseData()
                        .setResponses(new DeletableTopicResultCollection(results.iterator())));
    }

    /** Returns the name of the deleted topic. */
    private CompletionStage<String> delete(DeleteTopicState topic, KafkaRequest request, RequestContext context) {
        MutationQuota quota = new MutationQuota(apis.quotas(), request, 5);
        String name = topic.name();
        if ((name == null) == topic.topicId().equals(Uuid.ZERO_UUID)) {
            throw new Refusal(Errors.INVALID_REQUEST, "Give either the name or the id of a topic.");
        } else if (name != null) {
            var deletion = DeleteTopicRequest.newBuilder().setName(name).build();
            return quota.run(
                            existingPartitions(name, context),
                            () -> apis.admin().deleteTopic(deletion, context))
                    .thenApply(done -> name);
        }
        long id = topicIds.toTopicId(topic.topicId())
                .orElseThrow(() -> new Refusal(Errors.UNKNOWN_TOPIC_ID, "The topic id belongs to another cluster."));
        int partitions = apis.metadata()
                .topicName(id)
                .map(known -> existingPartitions(known, context))
                .orElse(0);
        return quota.run(partitions, () -> apis.admin().deleteTopic(id, context));
    }

    private static DeletableTopicResult deleted(DeleteTopicState topic, EntryError error) {
        return new DeletableTopicResult()
                .setName(topic.name())
                .setTopicId(topic.topicId())
                .setErrorCode(error.code())
                .setErrorMessage(error.message());
    }

    CompletionStage<CreatePartitionsResponseData> createPartitions(
            CreatePartitionsRequestData data, KafkaRequest request) {
        Set<String> duplicates = EntryRunner.duplicates(data.topics(), CreatePartitionsTopic::name);
        return new EntryRunner(request, data.timeoutMs(), apis.admin().concurrentChanges())
                .change(
                        EntryRunner.distinct(data.topics(), CreatePartitionsTopic::name),
                        (topic, context) -> {
                            requireUnique(topic.name(), duplicates);
                            return apis.cluster()
                                    .getMetadata(
                                            GetMetadataRequest.newBuilder()
                                                    .addTopics(topic.name())
                                                    .build(),
                                            context)
                                    .thenCompose(known -> {
                                        var expansion = expansion(
                                                topic,
                                                known.getTopics(0),
                                                data.topics().size());
                                        int added = topic.count()
                                                - known.getTopics(0).getPartitionsCount();
                                        return new MutationQuota(apis.quotas(), request, 3)
                                                .run(
                                                        data.validateOnly() ? 0 : added,
                                                        () -> apis.admin()
                                                                .alterTopic(
                                                                        expansion,
                                                                        Map.of(),
                                                                        Map.of(),
                                                                        data.validateOnly(),
                                                                        context));
                                    });
                        },
                        (topic, error) -> new CreatePartitionsTopicResult()
                                .setName(topic.name())
                                .setErrorCode(error.code())
                                .setErrorMessage(error.message()))
                .thenApply(results -> new CreatePartitionsResponseData().setResults(results));
    }

    private static AlterTopicRequest expansion(CreatePartitionsTopic topic, Topic current, int entries) {
        // The API accepts the current count, but Kafka's clients expect an error.
        if (topic.count() <= current.getPartitionsCount()) {
            throw new Refusal(
                    Errors.INVALID_PARTITIONS,
                    "The topic already has " + current.getPartitionsCount()
                            + " partitions. The new total must be higher, but is " + topic.count() + ".");
        }
        AlterTopicRequest.Builder expansion = AlterTopicRequest.newBuilder()
                .setName(topic.name())
                .setPartitions(topic.count())
                .setLeaderWaitMillis(leaderWaitMillis(entries));
        if (topic.assignments() != null) {
            if (topic.assignments().isEmpty()) {
                throw new Refusal(
                        Errors.INVALID_REPLICA_ASSIGNMENT,
                        "The assignment is empty. List each new partition, or send null.");
            }
            topic.assignments()
                    .forEach(replicas -> expansion.addAssignmentBuilder().addAllBrokers(replicas.brokerIds()));
        }
        return expansion.build();
    }

    CompletionStage<DeleteRecordsResponseData> deleteRecords(DeleteRecordsRequestData data, KafkaRequest request) {
        List<DeleteRecordsRequest> deletions = data.topics().stream()
                .flatMap(topic -> topic.partitions().stream()
                        .map(one -> DeleteRecordsRequest.newBuilder()
                                .setTopic(topic.name())
                                .setPartition(one.partitionIndex())
                                .setBeforeOffset(one.offset())
                                .build()))
                .toList();
        return new EntryRunner(request, data.timeoutMs())
                .run(
                        deletions,
                        (deletion, context) -> apis.admin()
                                .deleteRecords(deletion, context)
                                .thenApply(done -> truncated(deletion, done.getLogStartOffset(), EntryError.NONE)),
                        (deletion, error) -> truncated(deletion, -1, error))
                .thenApply(results -> PartitionEntries.byTopic(
                        results,
                        (name, partitions) -> new DeleteRecordsTopicResult()
                                .setName(name)
                                .setPartitions(new DeleteRecordsPartitionResultCollection(partitions.iterator()))))
                .thenApply(topics -> new DeleteRecordsResponseData()
                        .setTopics(new DeleteRecordsTopicResultCollection(topics.iterator())));
    }

    private static Map.Entry<String, DeleteRecordsPartitionResult> truncated(
            DeleteRecordsRequest deletion, long logStartOffset, EntryError error) {
        return Map.entry(
                deletion.getTopic(),
                new DeleteRecordsPartitionResult()
                        .setPartitionIndex(deletion.getPartition())
                        .setLowWatermark(logStartOffset)
                        .setErrorCode(error.code()));
    }

    private static void requireUnique(String topic, Set<String> duplicates) {
        if (duplicates.contains(topic)) {
            throw new Refusal(Errors.INVALID_REQUEST, "The request lists this topic more than once.");
        }
    }
}
