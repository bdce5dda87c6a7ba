package io.millrace.broker.listener.sqs;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.millrace.errors.GroupError;
import io.millrace.errors.TopicError;
import io.millrace.protocol.FifoTopics;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.PurgeShareGroupRequest;
import io.millrace.protocol.v1.ShareGroupDescription;
import io.millrace.requests.Apis;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The actions CreateQueue, DeleteQueue and PurgeQueue. */
final class QueueLifecycleActions {
    private static final int NAME_LENGTH_MAX = 80;
    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9_-]+(\\.fifo)?");

    record CreateQueueRequest(
            @Nullable String queueName,
            Map<String, String> attributes,
            @JsonProperty("tags") Map<String, String> tags) {}

    record CreateQueueResponse(String queueUrl) {}

    record QueueRequest(@Nullable String queueUrl) {}

    private final Apis apis;
    private final QueueResolver queues;
    private final QueueGroups groups;
    private final boolean disksEncrypted;

    QueueLifecycleActions(Apis apis, QueueResolver queues, QueueGroups groups, boolean disksEncrypted) {
        this.apis = apis;
        this.queues = queues;
        this.groups = groups;
        this.disksEncrypted = disksEncrypted;
    }

    List<SqsAction<?>> actions() {
        return List.of(
                SqsAction.change("CreateQueue", CreateQueueRequest.class, this::createQueue),
                SqsAction.change("DeleteQueue", QueueRequest.class, this::deleteQueue),
                SqsAction.change("PurgeQueue", QueueRequest.class, this::purgeQueue));
    }

    /**
     * Creates the topic, and then configures the group. In each step the first caller wins, and the others compare
     * their attributes with its result. A call for a complete queue changes nothing, and needs only {@code DESCRIBE}.
     */
    private CompletionStage<CreateQueueResponse> createQueue(CreateQueueRequest request, SqsCall call) {
        String name = SqsParameters.required("QueueName", request.queueName());
        if (!SqsQueue.isFifo(name)
                && "true".equalsIgnoreCase(request.attributes().get(QueueAttributes.FIFO_QUEUE))) {
            throw SqsParameters.invalid("QueueName is '" + name + "', but the name of a FIFO queue must end in .fifo.");
        }
        QueueAttributes attributes = new QueueAttributes(
                name, request.attributes(), disksEncrypted, apis.admin().featureLevel());
        Executor executor = groups.executorOfCall();
        return groups.describe(name, call)
                .thenComposeAsync(
                        group -> queues.current(name, call)
                                .exceptionallyComposeAsync(
                                        thrown -> QueueGroups.isMissingQueue(thrown)
                                                ? createTopic(name, request, attributes, group, call)
                                                : CompletableFuture.failedFuture(thrown),
                                        executor)
                                .thenComposeAsync(queue -> complete(queue, group, attributes, call), executor),
                        executor)
                .thenApply(done -> new CreateQueueResponse(call.queueUrl(name)));
    }

    /** Returns the queue, which another caller may have created. A caller that cannot finish it creates nothing. */
    private CompletionStage<SqsQueue> createTopic(
            String name,
            CreateQueueRequest request,
            QueueAttributes attributes,
            ShareGroupDescription group,
            SqsCall call) {
        checkNewQueue(name, request, group);
        attributes.checkNewQueue();
        String stamp = QueueGroups.newStamp(group);
        int recordBytesMax = Math.min(SqsQueue.RECORD_BYTES_MAX, apis.admin().messageBytesMax());
        var topic = CreateTopicRequest.newBuilder()
                .setName(name)
                .setPartitions(1)
                // The broker's defaults for new topics could drop messages.
                .putSettings("cleanup.policy", "delete")
                .putSettings("deduplication.window.ms", "off")
                .putAllSettings(SqsQueue.isFifo(name) ? FifoTopics.DEDUPLICATION : Map.of())
                .putSettings("max.message.bytes", String.valueOf(recordBytesMax))
                .putSettings(QueueAttributes.RETENTION_GROUPS, name)
                .putSettings(QueueAttributes.ACCEPTS_DEAD_LETTERS, "true")
                .putSettings(SqsQueue.CREATED_SECONDS, stamp)
                .putAllSettings(attributes.topicSettings());
        if (!request.tags().isEmpty()) {
            topic.putSettings(SqsQueue.TAGS, QueueTagActions.encode(request.tags()));
        }
        Executor executor = groups.executorOfCall();
        var initialization = QueueGroups.initialization(name, stamp, group, attributes);
        return groups.checkDeadLetterQueue(attributes, call)
                .thenComposeAsync(exists -> apis.queues().admin().checkAlter(initialization, call.caller()), executor)
                .thenComposeAsync(valid -> apis.admin().createTopic(topic.build(), call.caller()), executor)
                .handleAsync(
                        (created, thrown) ->
                                thrown == null || QueueGroups.is(TopicError.TopicAlreadyExists.class, thrown)
                                        ? queues.current(name, call)
                                        : CompletableFuture.<SqsQueue>failedFuture(thrown),
                        executor)
                .thenCompose(queue -> queue);
    }

    private static void checkNewQueue(String name, CreateQueueRequest request, ShareGroupDescription group) {
        if (name.length() > NAME_LENGTH_MAX || !NAME.matcher(name).matches()) {
            throw SqsParameters.invalid("QueueName is '" + name + "', but must have 1 to " + NAME_LENGTH_MAX
                    + " letters, digits, hyphens or underscores. The name of a FIFO queue ends in .fifo.");
        } else if (SqsQueue.isFifo(name) && !request.attributes().containsKey(QueueAttributes.FIFO_QUEUE)) {
            throw SqsParameters.invalid("The name '" + name + "' ends in .fifo, so FifoQueue must be true.");
        } else if (group.getPartitionsList().stream()
                .anyMatch(it -> !it.getTopic().equals(name))) {
            throw SqsError.QUEUE_NAME_EXISTS.exception("Cannot create the queue '" + name
                    + "', because the share group of that name consumes other topics. Choose another name.");
        }
    }

    /** Configures the group unless a caller has done so, and compares the attributes. */
    private CompletionStage<?> complete(
            SqsQueue queue, ShareGroupDescription group, QueueAttributes attributes, SqsCall call) {
        attributes.requireSameTopic(queue);
        if (!QueueGroups.isIncomplete(queue, group.getSettingsMap())
                && (QueueGroups.exists(group) || !attributes.changesGroup())) {
            attributes.requireSameAs(queue, group.getSettingsMap());
            return CompletableFuture.completedFuture(queue);
        }
        var unchanged = Map.of(QueueGroups.STAMP, QueueGroups.stampOf(group.getSettingsMap()));
        var change = QueueGroups.change(queue, group, attributes);
        return groups.checkDeadLetterQueue(attributes, call)
                .thenComposeAsync(
                        valid -> apis.queues().admin().alterIf(unchanged, change, call.caller()),
                        groups.executorOfCall())
                .thenAccept(altered -> {
                    if (QueueGroups.isIncomplete(queue, altered.getSettingsMap())) {
                        throw SqsError.SERVICE_UNAVAILABLE.exception(
                                "The queue '" + queue.name() + "' was deleted during its creation. Try again.");
                    }
                    attributes.requireSameAs(queue, altered.getSettingsMap());
                });
    }

    /** The topic goes first, because its consumers would create the group again, and receive finished messages. */
    private CompletionStage<?> deleteQueue(QueueRequest request, SqsCall call) {
        String name = QueueResolver.nameOf(request.queueUrl());
        apis.access().require(call.caller(), Operation.DELETE, Resource.group(name));
        Executor executor = groups.executorOfCall();
        return queues.current(name, call)
                .thenComposeAsync(
                        queue -> apis.admin()
                                .deleteTopic(queue.topicId(), call.caller())
                                .thenComposeAsync(deleted -> deleteGroup(queue, call), executor),
                        executor);
    }

    /** A group that also consumes other topics stays. */
    private CompletionStage<?> deleteGroup(SqsQueue queue, SqsCall call) {
        return apis.queues()
                .admin()
                .deleteAfterTopics(queue.name(), List.of(queue.topicId()), call.caller())
                .thenApply(deleted -> SqsAction.NO_RESULT)
                .exceptionallyCompose(thrown -> QueueGroups.is(GroupError.UnknownGroup.class, thrown)
                                || QueueGroups.is(GroupError.GroupNotEmpty.class, thrown)
                        ? CompletableFuture.completedFuture(SqsAction.NO_RESULT)
                        : CompletableFuture.failedFuture(thrown));
    }

    /** A topic that has no group yet gets one, which remembers the purge. */
    private CompletionStage<?> purgeQueue(QueueRequest request, SqsCall call) {
        String name = QueueResolver.nameOf(request.queueUrl());
        Executor executor = groups.executorOfCall();
        return queues.current(name, call)
                .thenComposeAsync(queue -> purge(name, call), executor)
                .exceptionallyComposeAsync(
                        thrown -> QueueGroups.is(GroupError.UnknownGroup.class, thrown)
                                ? apis.queues()
                                        .admin()
                                        .alterShareGroup(
                                                QueueGroups.creation(name).build(), call.caller())
                                        .thenComposeAsync(created -> purge(name, call), executor)
                                : CompletableFuture.failedFuture(thrown),
                        executor);
    }

    private CompletionStage<Map<String, String>> purge(String name, SqsCall call) {
        var request = PurgeShareGroupRequest.newBuilder()
                .setGroup(name)
                .setTopic(name)
                .setCancelDelayed(true);
        return apis.queues()
                .offsets()
                .purgeShareGroup(request.build(), call.caller())
                .thenApply(purged -> SqsAction.NO_RESULT);
    }
}
