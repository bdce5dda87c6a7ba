package io.millrace.requests.admin;

import io.millrace.controller.api.PartitionAllowance;
import io.millrace.controller.metadata.ListEdits;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSetting;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.controller.setting.Setting;
import io.millrace.coordinator.schema.SchemaArchive;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.errors.SecurityError;
import io.millrace.errors.TopicError;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.TopicMemory;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.cluster.controller.MetadataReader;
import io.millrace.node.config.LiveSettings;
import io.millrace.node.replicas.BrokerTiering;
import io.millrace.node.routing.InspectionClient;
import io.millrace.node.routing.LeaderView;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.replica.api.RemoteStatus;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.OffsetGaps;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.PlatformFiles;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.AlterTopicResponse;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.CreateTopicResponse;
import io.millrace.protocol.v1.DeleteRecordsRequest;
import io.millrace.protocol.v1.DeleteRecordsResponse;
import io.millrace.protocol.v1.DeleteTopicRequest;
import io.millrace.protocol.v1.DeleteTopicResponse;
import io.millrace.protocol.v1.DescribeTopicRequest;
import io.millrace.protocol.v1.DescribeTopicResponse;
import io.millrace.protocol.v1.ListTopicsRequest;
import io.millrace.protocol.v1.ListTopicsResponse;
import io.millrace.protocol.v1.Partition;
import io.millrace.protocol.v1.PartitionReplicas;
import io.millrace.protocol.v1.PartitionState;
import io.millrace.protocol.v1.RestoreTopicRequest;
import io.millrace.protocol.v1.RestoreTopicResponse;
import io.millrace.protocol.v1.Topic;
import io.millrace.requests.metadata.MetadataConversions;
import io.millrace.requests.metadata.ReplicationWarnings;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.request.RequestTimeouts;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The operations that administer topics.
 *
 * <p>Any method can fail with {@code NOT_AUTHORIZED}, {@code SESSION_EXPIRED} or {@code BROKER_NOT_READY}. A request to
 * the controller can fail with {@code CONTROLLER_UNAVAILABLE}, or with {@code OUTCOME_UNKNOWN} if the change may have
 * been applied. If the caller has no deadline, such a request times out after 30 seconds.
 */
public final class AdminApi {
    private static final Logger LOG = LoggerFactory.getLogger(AdminApi.class);

    static final Duration TIMEOUT = Duration.ofSeconds(30);

    /** The partition count or replication factor that selects the default, as in Kafka. */
    private static final int USE_DEFAULT = -1;

    private static final int AUTO_CREATE_LEADER_WAIT_MILLIS = 2_000;
    private static final Duration DESCRIBE_TIMEOUT_MAX = Duration.ofSeconds(3);

    private final AccessControl access;
    private final TopicLookup topics;
    private final MetadataReader metadataReader;
    private final ControllerClient controllerClient;
    private final LeaderView leaders;
    private final InspectionClient inspection;
    private final RequestTimeouts timeouts;
    private final LiveSettings settings;
    private final RecordDeletion recordDeletion;
    private final HoldingReaders readers;
    private final BrokerTiering tiering;
    private final SchemaArchive schemas;
    private final TopicAutoCreator autoCreator;
    private final TopicMemory topicMemory;

    public AdminApi(
            AccessControl access,
            TopicLookup topics,
            MetadataReader metadataReader,
            ControllerClient controllerClient,
            TopicMemory topicMemory,
            LeaderView leaders,
            InspectionClient inspection,
            RequestTimeouts timeouts,
            LiveSettings settings,
            BrokerTiering tiering,
            SchemaArchive schemas,
            RecordDeletion recordDeletion,
            HoldingReaders readers) {
        this.readers = readers;
        this.tiering = tiering;
        this.schemas = schemas;
        this.recordDeletion = recordDeletion;
        this.autoCreator =
                new TopicAutoCreator(access, () -> settings.get().autoCreateTopics(), this::createWithDefaults);
        this.access = access;
        this.settings = settings;
        this.topics = topics;
        this.metadataReader = metadataReader;
        this.controllerClient = controllerClient;
        this.topicMemory = topicMemory;
        this.leaders = leaders;
        this.inspection = inspection;
        this.timeouts = timeouts;
    }

    /** Creates a topic. See {@link #createTopic(CreateTopicRequest, boolean, RequestContext)}. */
    public CompletionStage<CreateTopicResponse> createTopic(CreateTopicRequest request, RequestContext context) {
        return createTopic(request, false, context);
    }

    /**
     * Creates a topic and waits for its leaders, or in a dry run returns the topic that would be created. The call
     * still succeeds if that wait expires. Requires {@code CREATE} on the topic, and {@code ALTER} on the cluster to
     * name an owner.
     *
     * <p>Fails with {@code INVALID_TOPIC_NAME}, {@code TOPIC_ALREADY_EXISTS}, {@code INVALID_PARTITIONS},
     * {@code INVALID_REPLICATION_FACTOR}, {@code INVALID_REQUEST} for invalid settings or an invalid assignment, or
     * {@code POLICY_VIOLATION} if the partitions exceed the caller's fair share.
     */
    public CompletionStage<CreateTopicResponse> createTopic(
            CreateTopicRequest request, boolean dryRun, RequestContext context) {
        Resource topic = Resource.topic(request.getName());
        access.require(context, Operation.CREATE, topic);
        requireSubjects(request.getName(), Map.of(), request.getSettingsMap(), context);
        requireRetentionGroups(Map.of(), request.getSettingsMap(), context);
        authorizeOwner(request.getOwner(), context);
        refuseRestoreSource(request.getSettingsMap());
        return dryRun
                ? create(request, true, context)
                : access.audited(
                        context,
                        topic,
                        "create-topic",
                        AuditDetails.of(request),
                        () -> create(request, false, context));
    }

    /**
     * Creates a topic from the records that another cluster has uploaded to the object store. Requires a super user,
     * because it gives access to the records of any cluster in the store.
     *
     * <p>Fails like {@link #createTopic(CreateTopicRequest, boolean, RequestContext)}, with {@code INVALID_REQUEST} if
     * the source is missing, ambiguous, unreadable or being deleted, with {@code SCHEMA_ERROR} if this cluster has other
     * schemas under the ids of its records, or with {@code OVERLOADED} if too many restores are in progress.
     */
    public CompletionStage<RestoreTopicResponse> restoreTopic(RestoreTopicRequest request, RequestContext context) {
        return access.asSuperUser(context, "restore-topic", AuditDetails.of(request), () -> {
            var _ = topics.metadata(); // Fails until the cluster id is known.
            access.requireWritable(context);
            refuseRestoreSource(request.getSettingsMap());
            return tiering.findRestoreSource(request.getSourceUrl(), request.getSourceTopic())
                    .thenCompose(source -> {
                        RestorePlan plan = RestorePlan.of(
                                request, source, topics.metadata().featureLevel(), System.currentTimeMillis());
                        CreateTopicRequest creation = plan.creation();
                        return restoreSchemas(plan, context)
                                .thenCompose(done ->
                                        create(creation, creation.getSettingsMap(), plan.gaps(), false, context))
                                .thenApply(CreateTopicResponse::getTopic)
                                .thenCompose(topic -> finishRestore(plan, topic, context));
                    });
        });
    }

    private CompletionStage<?> restoreSchemas(RestorePlan plan, RequestContext context) {
        return tiering.verifyRestoreSource(plan.source().directory())
                .thenCompose(archived -> schemas.restore(archived, access.owner(context)));
    }

    /**
     * The caller may delete the source as soon as it has the response, even if no partition has a leader yet. The source
     * is checked again, because its cluster may have deleted it or uploaded more schemas. If that fails, so does the restore.
     */
    private CompletionStage<RestoreTopicResponse> finishRestore(RestorePlan plan, Topic topic, RequestContext context) {
        return tiering.recordSource(
                        topic.getName(),
                        topic.getId(),
                        UUID.fromString(topic.getUuid()),
                        plan.source().directory())
                .thenCompose(recorded -> restoreSchemas(plan, context)
                        .thenApply(done -> plan.response(topic, recorded, System.currentTimeMillis())))
                .exceptionallyCompose(thrown -> controllerClient
                        .delete(topic.getName(), TIMEOUT)
                        .handle((done, ignored) -> {
                            throw new CompletionException(ApiException.unwrap(thrown));
                        }));
    }

    private CompletionStage<CreateTopicResponse> create(
            CreateTopicRequest request, boolean dryRun, RequestContext context) {
        return create(
                request,
                settings.get().topicDefaults().applyTo(request.getName(), request.getSettingsMap()),
                Map.of(),
                dryRun,
                context);
    }

    private CompletionStage<CreateTopicResponse> create(
            CreateTopicRequest request,
            Map<String, String> overrides,
            Map<Integer, OffsetGaps> gaps,
            boolean dryRun,
            RequestContext context) {
        Optional<String> problem = TopicName.validationErrorForCreate(request.getName());
        if (problem.isPresent()) {
            throw new TopicError.InvalidTopicName(request.getName(), problem.get()).asException();
        }
        if (!PlatformFiles.allowsName(request.getName())) {
            throw new TopicError.InvalidTopicName(
                            request.getName(),
                            "on Windows, a topic name must not end with '.', and its part before the first '.' must not"
                                    + " be a device name such as 'con' or 'aux'")
                    .asException();
        }
        checkMessageBytes(request.getName(), request.getSettingsMap());
        Duration timeout = timeout(context);
        return awaitLeaders(
                        timeout,
                        dryRun
                                ? Duration.ZERO
                                : request.hasLeaderWaitMillis() ? millis(request.getLeaderWaitMillis()) : timeout,
                        controllerFor(context, request.getName(), Operation.CREATE)
                                .create(
                                        request.getName(),
                                        partitionCount(request),
                                        request.getReplicationFactor() == USE_DEFAULT
                                                ? 0
                                                : request.getReplicationFactor(),
                                        assignment(request.getAssignmentList()),
                                        overrides,
                                        gaps,
                                        allowance(
                                                request.getName(),
                                                partitionCount(request),
                                                request.getOwner(),
                                                context),
                                        dryRun,
                                        timeout)
                                .thenApply(topic -> dryRun ? topic : logWarnings(topic)))
                .thenApply(topic ->
                        CreateTopicResponse.newBuilder().setTopic(topic).build());
    }

    /** A caller that could name an owner could escape its own quota, or use up that of another principal. */
    private void authorizeOwner(String owner, RequestContext context) {
        if (!owner.isEmpty()) {
            access.require(context, Operation.ALTER, Resource.CLUSTER);
        }
    }

    /** @param owner the owner that the request names, or empty */
    private PartitionAllowance allowance(String topic, int partitions, String owner, RequestContext context) {
        if (owner.isEmpty()) {
            return topicMemory.allowance(topic, partitions, access.owner(context));
        }
        Optional<String> problem = problemOfOwner(owner);
        if (problem.isPresent()) {
            throw new RequestError.InvalidRequest("owner", problem.get()).asException();
        }
        // An administrator may exceed the owner's share, but not the broker's memory.
        topicMemory.allowance(topic, partitions, Owner.NONE);
        return PartitionAllowance.assignedTo(owner);
    }

    private static Optional<String> problemOfOwner(String owner) {
        try {
            return Principal.parse(owner).requireUser().equals(Principal.ANY_USER)
                    ? Optional.of("must name one user")
                    : Optional.empty();
        } catch (IllegalArgumentException e) {
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    /** Logs the warnings about a new topic, because Kafka's protocol cannot return them to the client. */
    private static TopicMetadata logWarnings(TopicMetadata created) {
        ReplicationWarnings.of(created).forEach(warning -> LOG.warn("Created topic {}. {}", created.name(), warning));
        return created;
    }

    /** The setting gives access to any data in the object store. The controller refuses changes to it. */
    private static void refuseRestoreSource(Map<String, String> requested) {
        String name = TopicSettingValue.RESTORE_SOURCE;
        if (requested.containsKey(name)) {
            throw new RequestError.InvalidRequest(
                            "settings", name + " is set only by 'millrace topic restore'. Omit it")
                    .asException();
        }
    }

    private int partitionCount(CreateTopicRequest request) {
        if (request.getPartitions() != USE_DEFAULT) {
            return request.getPartitions();
        }
        return request.getAssignmentCount() > 0
                ? request.getAssignmentCount()
                : settings.get().defaultPartitions();
    }

    /**
     * Creates a missing topic with the defaults, if the setting {@code auto-create-topics} is on. Completes with true
     * if the topic now exists, after a short wait for its leaders, and with false if the setting is off or the name is
     * internal. If another broker has just created the topic, this broker's metadata may not show it yet.
     *
     * <p>Requires {@code CREATE} on the topic. Fails with {@code OVERLOADED} if too many creations are in progress, and
     * otherwise like {@link #createTopic(CreateTopicRequest, boolean, RequestContext)}, except that an existing topic
     * is not an error.
     */
    public CompletionStage<Boolean> autoCreate(String topic, RequestContext context) {
        return autoCreator.autoCreate(topic, context);
    }

    private CompletionStage<?> createWithDefaults(String topic, RequestContext context) {
        return create(
                CreateTopicRequest.newBuilder()
                        .setName(topic)
                        .setPartitions(USE_DEFAULT)
                        .setLeaderWaitMillis(AUTO_CREATE_LEADER_WAIT_MILLIS)
                        .build(),
                false,
                context);
    }

    /**
     * Deletes a partition's records before an offset, and returns the new log start offset. Requires {@code DELETE} on
     * the topic.
     *
     * <p>Fails with {@code UNKNOWN_TOPIC}, {@code UNKNOWN_PARTITION}, {@code OFFSET_OUT_OF_RANGE},
     * {@code INVALID_REQUEST} for an internal topic, or {@code POLICY_VIOLATION} if the topic's {@code cleanup.policy}
     * is only {@code compact}. The request to the leader can fail with {@code NO_LEADER}, {@code REPLICA_FAILED},
     * {@code OVERLOADED}, {@code REQUEST_TIMED_OUT} or {@code OUTCOME_UNKNOWN}.
     */
    public CompletionStage<DeleteRecordsResponse> deleteRecords(DeleteRecordsRequest request, RequestContext context) {
        return recordDeletion.deleteRecords(request, context);
    }

    /**
     * Returns all settings of a topic, including the defaults. Requires {@code DESCRIBE_CONFIGS} on the topic. Fails
     * with {@code UNKNOWN_TOPIC}.
     */
    public List<TopicSettingValue> describeTopicSettings(String topic, RequestContext context) {
        access.require(context, Operation.DESCRIBE_CONFIGS, Resource.topic(topic));
        return TopicSettingValue.allOf(
                topic, topics.topic(topic).settings(), topics.metadata().inheritedSettings(), settings.get());
    }

    /** Alters a topic. See {@link #alterTopic(AlterTopicRequest, Map, Map, boolean, RequestContext)}. */
    public CompletionStage<AlterTopicResponse> alterTopic(AlterTopicRequest request, RequestContext context) {
        return alterTopic(request, Map.of(), Map.of(), false, context);
    }

    /**
     * Changes a topic's settings, adds partitions, or does both atomically. A dry run returns the topic as it would be.
     * A change of settings requires {@code ALTER_CONFIGS} on the topic, and any other request requires {@code ALTER}.
     * Naming an owner also requires {@code ALTER} on the cluster.
     *
     * <p>Fails with {@code UNKNOWN_TOPIC}, {@code INVALID_PARTITIONS}, {@code INVALID_REPLICATION_FACTOR} if too few
     * brokers are available for new partitions, or {@code POLICY_VIOLATION} if the partitions exceed the caller's fair
     * share. Invalid settings, an invalid assignment, a lower partition count and an internal topic cause
     * {@code INVALID_REQUEST}.
     *
     * @param append comma-separated elements to add to list settings
     * @param subtract comma-separated elements to remove from list settings
     */
    public CompletionStage<AlterTopicResponse> alterTopic(
            AlterTopicRequest request,
            Map<String, String> append,
            Map<String, String> subtract,
            boolean dryRun,
            RequestContext context) {
        ListEdits edits = new ListEdits(append, subtract);
        Resource topic = Resource.topic(request.getName());
        for (Operation operation : operationsFor(request, edits)) {
            access.require(context, operation, topic);
        }
        Map<String, String> stored = topics.metadata()
                .topic(request.getName())
                .map(TopicMetadata::settings)
                .orElseGet(TreeMap::new);
        requireSubjects(request.getName(), stored, request.getSettingsMap(), context);
        requireRetentionGroups(stored, request.getSettingsMap(), context);
        requireRetentionGroups(stored, append, context);
        authorizeOwner(request.getOwner(), context);
        return dryRun
                ? alter(request, edits, true, context)
                : access.audited(
                        context,
                        topic,
                        "alter-topic",
                        AuditDetails.of(request, edits),
                        () -> alter(request, edits, false, context));
    }

    private static Operation[] operationsFor(AlterTopicRequest request, ListEdits edits) {
        if (request.getSettingsCount() == 0 && request.getResetSettingsCount() == 0 && edits.equals(ListEdits.NONE)) {
            return new Operation[] {Operation.ALTER};
        }
        return request.getPartitions() != 0 || request.getAssignmentCount() > 0
                ? new Operation[] {Operation.ALTER_CONFIGS, Operation.ALTER}
                : new Operation[] {Operation.ALTER_CONFIGS};
    }

    private ControllerClient controllerFor(RequestContext context, String topic, Operation... operations) {
        access.requireWritable(context, topic);
        return controllerClient.with(access.grant(context, Resource.topic(topic), operations));
    }

    private CompletionStage<AlterTopicResponse> alter(
            AlterTopicRequest request, ListEdits edits, boolean dryRun, RequestContext context) {
        if (TopicName.isInternal(request.getName())) {
            throw new RequestError.InvalidRequest("name", "internal topics cannot be altered").asException();
        }
        checkMessageBytes(request.getName(), request.getSettingsMap());
        Duration timeout = timeout(context);
        return awaitLeaders(
                        timeout,
                        dryRun
                                ? Duration.ZERO
                                : request.hasLeaderWaitMillis() ? millis(request.getLeaderWaitMillis()) : timeout,
                        controllerFor(context, request.getName(), operationsFor(request, edits))
                                .alter(
                                        request.getName(),
                                        request.getSettingsMap(),
                                        request.getResetSettingsList(),
                                        edits,
                                        request.getPartitions(),
                                        assignment(request.getAssignmentList()),
                                        allowance(
                                                request.getName(),
                                                request.getPartitions(),
                                                request.getOwner(),
                                                context),
                                        dryRun,
                                        timeout))
                .thenApply(
                        topic -> AlterTopicResponse.newBuilder().setTopic(topic).build());
    }

    /**
     * Requires {@code DESCRIBE} on the subjects against which a change lets a topic validate, because the outcome of a
     * validation confirms a guess about a schema. A stored value may be repeated, as Kafka's AlterConfigs does.
     */
    private void requireSubjects(
            String topic, Map<String, String> stored, Map<String, String> requested, RequestContext context) {
        Map<Setting<String>, String> subjects = Map.of(
                TopicSetting.KEY_SCHEMA_VALIDATION, topic + "-key",
                TopicSetting.VALUE_SCHEMA_VALIDATION, topic + "-value",
                TopicSetting.SCHEMA_VALIDATION_SUBJECTS, "*");
        subjects.forEach((setting, subject) -> {
            String name = setting.name();
            String value = TopicSetting.CATALOG.canonical(name, requested.getOrDefault(name, ""));
            if ((value.equals("payload") || value.equals("any")) && !value.equals(stored.get(name))) {
                access.require(context, Operation.DESCRIBE, Resource.subject(subject));
            }
        });
    }

    /**
     * Requires {@code DESCRIBE} on the groups that a change adds to retention.share.groups, because the log start
     * offset then reveals their progress. The deletions need no further right, because retention.ms can delete any
     * record too.
     */
    private void requireRetentionGroups(
            Map<String, String> stored, Map<String, String> requested, RequestContext context) {
        Set<String> known = TopicSettings.retentionGroups(stored);
        for (String group : TopicSettings.retentionGroups(requested)) {
            if (!known.contains(group)) {
                access.require(context, Operation.DESCRIBE, Resource.group(group));
            }
        }
    }

    /** Refuses a limit that this broker cannot honour. A stored one may be repeated, as Kafka's AlterConfigs does. */
    private void checkMessageBytes(String topic, Map<String, String> wanted) {
        String name = "max.message.bytes";
        String value = TopicSetting.CATALOG.canonical(name, wanted.getOrDefault(name, ""));
        int ceiling = settings.get().topicMessageBytesMax();
        if (value.matches("[0-9]{1,18}")
                && Long.parseLong(value) > ceiling
                && topics.metadata()
                        .topic(topic)
                        .filter(it -> value.equals(it.settings().get(name)))
                        .isEmpty()) {
            throw new RequestError.InvalidRequest(
                            "settings",
                            name + " is " + value + ", but the limit is " + ceiling
                                    + "; give all brokers more heap, or raise millrace.max-request-size and"
                                    + " millrace.max-decompressed-size if they are set")
                    .asException();
        }
    }

    private static List<List<Integer>> assignment(List<PartitionReplicas> partitions) {
        return partitions.stream().map(PartitionReplicas::getBrokersList).toList();
    }

    private static Duration millis(int unsigned) {
        return Duration.ofMillis(Integer.toUnsignedLong(unsigned));
    }

    /** Returns the topic once all partitions have a leader, or when the request timeout or the leader wait expires. */
    private CompletionStage<Topic> awaitLeaders(
            Duration timeout, Duration leaderWait, CompletionStage<TopicMetadata> changed) {
        long deadline = System.nanoTime() + timeout.toNanos();
        if (leaderWait.isZero()) {
            return changed.thenApply(topic -> MetadataConversions.topic(topic, leaders));
        }
        return changed.thenCompose(topic -> {
            long remainingNanos = Math.max(0, deadline - System.nanoTime());
            return inspection
                    .awaitLeaders(topic, Duration.ofNanos(Math.min(remainingNanos, leaderWait.toNanos())))
                    .thenApply(inTime -> MetadataConversions.topic(topic, leaders));
        });
    }

    /**
     * Deletes a topic. Requires {@code DELETE} on the topic. Fails with {@code UNKNOWN_TOPIC}, or with
     * {@code INVALID_REQUEST} for an internal topic.
     */
    public CompletionStage<DeleteTopicResponse> deleteTopic(DeleteTopicRequest request, RequestContext context) {
        Resource topic = Resource.topic(request.getName());
        return access.change(
                context, Operation.DELETE, topic, "delete-topic", Map.of(), () -> delete(request, context));
    }

    private CompletionStage<DeleteTopicResponse> delete(DeleteTopicRequest request, RequestContext context) {
        requireDeletable(request.getName());
        return controllerFor(context, request.getName(), Operation.DELETE)
                .delete(request.getName(), timeout(context))
                .thenApply(done -> DeleteTopicResponse.getDefaultInstance());
    }

    /**
     * Deletes the topic with this id and returns its name. Requires {@code DESCRIBE} and {@code DELETE} on the topic.
     * Fails with {@code UNKNOWN_TOPIC}, or with {@code INVALID_REQUEST} for an internal topic. An error names the topic
     * only if the caller may describe it.
     */
    public CompletionStage<String> deleteTopic(long topicId, RequestContext context) {
        TopicMetadata topic =
                topics.topicWithId(topicId).orElseThrow(() -> new TopicError.UnknownTopic("").asException());
        Resource resource = Resource.topic(topic.name());
        if (!access.allows(context, Operation.DESCRIBE, resource)) {
            var _ = access.deny(context, Operation.DESCRIBE, resource);
            throw new SecurityError.NotAuthorized(Operation.DESCRIBE.name(), Resource.Type.TOPIC.name(), "")
                    .asException();
        }
        return access.change(context, Operation.DELETE, resource, "delete-topic", Map.of(), () -> {
            requireDeletable(topic.name());
            return controllerFor(context, topic.name(), Operation.DELETE)
                    .delete(topic, timeout(context))
                    .thenApply(done -> topic.name());
        });
    }

    private static void requireDeletable(String topic) {
        if (TopicName.isInternal(topic)) {
            throw new RequestError.InvalidRequest("name", "internal topics cannot be deleted").asException();
        }
    }

    /**
     * Lists the topics in this broker's metadata on which the caller has {@code DESCRIBE}. A linearizable request can
     * fail with {@code CONTROLLER_UNAVAILABLE}.
     */
    public CompletionStage<ListTopicsResponse> listTopics(ListTopicsRequest request, RequestContext context) {
        return request.getLinearizable()
                ? metadataReader.read(timeout(context).toMillis()).thenApply(current -> knownTopics(request, context))
                : CompletableFuture.completedFuture(knownTopics(request, context));
    }

    /**
     * Returns a topic, or empty if it does not exist or is internal. Requires {@code DESCRIBE} on the topic.
     *
     * @param linearizable whether to wait for current metadata, which can fail with {@code CONTROLLER_UNAVAILABLE}
     */
    public CompletionStage<Optional<TopicSummary>> findTopic(
            String name, boolean linearizable, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.topic(name));
        CompletionStage<?> current = linearizable
                ? metadataReader.read(timeout(context).toMillis())
                : CompletableFuture.completedFuture(name);
        return current.thenApply(done -> topics.metadata())
                .thenApply(metadata -> metadata.topic(name)
                        .filter(topic -> !topic.hasInternalName())
                        .map(topic -> new TopicSummary(
                                name,
                                topic.id(),
                                topic.partitionCount(),
                                topic.effectiveSettings(),
                                metadata.featureLevel())));
    }

    /**
     * Returns the first names of the topics that the caller may describe, in ascending order and without internal
     * topics. It waits for current metadata, which can fail with {@code CONTROLLER_UNAVAILABLE}.
     *
     * @param after only greater names are returned
     */
    public CompletionStage<List<String>> listTopicNames(
            Predicate<String> selected, String after, int namesMax, RequestContext context) {
        return metadataReader
                .read(timeout(context).toMillis())
                .thenApply(current -> topics.metadata().topics().keySet().stream()
                        .filter(name -> selected.test(name) && name.compareTo(after) > 0)
                        .filter(name -> !TopicName.isInternal(name))
                        .filter(access.visibleTopics(context))
                        .sorted()
                        .limit(namesMax)
                        .toList());
    }

    private ListTopicsResponse knownTopics(ListTopicsRequest request, RequestContext context) {
        ListTopicsResponse.Builder response = ListTopicsResponse.newBuilder();
        topics.metadata().topics().values().stream()
                .filter(topic -> request.getIncludeInternal() || !TopicName.isInternal(topic.name()))
                .filter(topic -> access.allows(context, Operation.DESCRIBE, Resource.topic(topic.name())))
                .forEach(topic -> response.addTopics(MetadataConversions.topic(topic, leaders)));
        return response.build();
    }

    /**
     * Returns a topic and the state that each partition's leader reports. A partition has no state if its leader does
     * not respond within 3 seconds. Requires {@code DESCRIBE} on the topic. Fails with {@code UNKNOWN_TOPIC}, or with
     * {@code OVERLOADED} if too many replicas are being inspected. A linearizable request can also fail with
     * {@code CONTROLLER_UNAVAILABLE}.
     */
    public CompletionStage<DescribeTopicResponse> describeTopic(DescribeTopicRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.topic(request.getName()));
        Duration timeout = timeout(context);
        CompletionStage<DescribeTopicResponse> described = request.getLinearizable()
                ? metadataReader
                        .read(timeout.toMillis())
                        .thenCompose(current -> describe(topics.topic(request.getName()), timeout))
                : describe(topics.topic(request.getName()), timeout);
        return request.getIncludeReaders()
                ? described.thenCompose(topic -> readers.addTo(topic, topics.metadata(), context))
                : described;
    }

    private CompletionStage<DescribeTopicResponse> describe(TopicMetadata topic, Duration timeout) {
        Duration inspectionTimeout = timeout.compareTo(DESCRIBE_TIMEOUT_MAX) < 0 ? timeout : DESCRIBE_TIMEOUT_MAX;
        Topic.Builder described = Topic.newBuilder();
        Supplier<List<ReplicaId>> leaderReplicas =
                () -> described.mergeFrom(MetadataConversions.topic(topic, leaders)).getPartitionsList().stream()
                        .filter(Partition::hasLeader)
                        .map(p -> new ReplicaId(topic.name(), topic.id(), p.getPartition(), p.getLeader()))
                        .toList();
        return inspection
                .inspectForClient(topic.partitionCount(), leaderReplicas, inspectionTimeout)
                .thenApply(statuses -> {
                    Map<Integer, PartitionStatus> byPartition = new HashMap<>();
                    statuses.forEach((replica, reported) ->
                            reported.ifPresent(status -> byPartition.put(replica.partition(), status)));
                    DescribeTopicResponse.Builder response =
                            DescribeTopicResponse.newBuilder().setTopic(described);
                    tiering.urlOf(topic).ifPresent(response::setRemoteUrl);
                    for (int i = 0; i < described.getPartitionsCount(); i++) {
                        response.addPartitions(
                                state(new PartitionKey(topic.id(), i), Optional.ofNullable(byPartition.get(i))));
                    }
                    return response.build();
                });
    }

    private PartitionState state(PartitionKey key, Optional<PartitionStatus> leader) {
        PartitionState.Builder state = PartitionState.newBuilder().setPartition(key.partition());
        leader.ifPresent(status -> {
            state.setLogStartOffset(status.logStartOffset())
                    .setHighWatermark(status.highWatermark())
                    .setSizeBytes(status.sizeBytes());
            RemoteStatus remote = status.remote();
            if (remote != null) {
                state.setRemote(MetadataConversions.remoteLog(remote));
            }
            leaders.leaderOf(key).ifPresent(known -> state.addAllInSyncReplicas(known.inSync()));
        });
        return state.build();
    }

    private Duration timeout(RequestContext context) {
        return Duration.ofMillis(timeouts.timeoutMillis(context, TIMEOUT));
    }

    /** Returns the cluster's feature level in this broker's metadata. */
    public int featureLevel() {
        return topics.metadata().featureLevel();
    }

    /** Returns the highest {@code max.message.bytes} that a topic may have. */
    public int messageBytesMax() {
        return settings.get().topicMessageBytesMax();
    }

    /** Returns how many changes of topics one request should start at once. It leaves room for the caller's others. */
    public int concurrentChanges() {
        return controllerClient.requestsAvailable() / 4;
    }

    /** Returns the limit on automatic topic creations in progress. */
    public Capacity capacity() {
        return autoCreator.creations;
    }
}
