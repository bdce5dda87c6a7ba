package io.millrace.requests.share;

import static io.millrace.coordinator.share.protocol.ShareMessages.command;
import static io.millrace.requests.group.GroupRequestValidator.check;
import static io.millrace.requests.group.GroupRequestValidator.checkTopics;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredDeadLetterTask;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.schema.SchemaRules;
import io.millrace.coordinator.share.DeadLetterSelector;
import io.millrace.coordinator.share.protocol.SelectedLetter;
import io.millrace.coordinator.transfer.InternalProducer;
import io.millrace.errors.RequestError;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.CancelDeadLetterTaskRequest;
import io.millrace.protocol.v1.DeadLetterTask;
import io.millrace.protocol.v1.DescribeShareGroupRequest;
import io.millrace.protocol.v1.ListDeadLetterTasksRequest;
import io.millrace.protocol.v1.ListDeadLetterTasksResponse;
import io.millrace.protocol.v1.ShareGroupDescription;
import io.millrace.protocol.v1.ShareGroupPartition;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;

/**
 * The redrives and purges of dead-letter queues, for all protocols. The queue's share group performs them. Taking
 * letters needs the rights of a worker, which are {@code READ} on the queue's topic and group, and a move also needs
 * {@code WRITE} on its destination. The methods can fail like those of {@link DeadLetterApi}. Thread-safe.
 */
public final class DeadLetterTaskApi {
    private final ShareBackend backend;
    private final AccessControl access;
    private final ShareAdminApi admin;

    DeadLetterTaskApi(ShareBackend backend, ShareAdminApi admin) {
        this.backend = backend;
        this.access = backend.access();
        this.admin = admin;
    }

    /**
     * Starts to move all messages of a dead-letter queue. Fails with {@code UNKNOWN_TOPIC}, with
     * {@code INVALID_REQUEST} if no group writes dead letters to the topic, or with {@code POLICY_VIOLATION} if a task
     * is running.
     *
     * @param destination empty to return each message to its queue
     * @param messagesPerSecond 0 for no limit
     */
    public CompletionStage<DeadLetterTask> moveAll(
            String queue, String destination, int messagesPerSecond, RequestContext caller) {
        DeadLetterTask task = DeadLetterTask.newBuilder()
                .setDeadLetterTopic(queue)
                .setDestination(destination)
                .setMessagesPerSecond(messagesPerSecond)
                .build();
        authorize(task, caller);
        Map<String, ?> details = Map.of("topic", queue, "destination", destination);
        return access.audited(
                caller,
                Resource.group(queue),
                "redrive-dead-letters",
                details,
                () -> backend.coordinators(caller)
                        .listConfigured(backend.deadline(caller))
                        .thenComposeAsync(
                                groups -> {
                                    check(
                                            groups.stream().anyMatch(it -> queue.equals(it.getDeadLetterTopic())),
                                            "source",
                                            "must be configured as a dead-letter queue");
                                    return start(task, caller);
                                },
                                backend.executor()));
    }

    /** Throws unless the caller may take the letters of a task. A running task checks each further destination. */
    void authorize(DeadLetterTask task, RequestContext caller) {
        access.require(caller, Operation.READ, Resource.topic(task.getDeadLetterTopic()));
        access.require(caller, Operation.READ, Resource.group(task.getDeadLetterTopic()));
        destinationOf(task).ifPresent(topic -> access.require(caller, Operation.WRITE, Resource.topic(topic)));
    }

    private static Optional<String> destinationOf(DeadLetterTask task) {
        return Optional.of(task.getDestination().isEmpty() ? task.getTopic() : task.getDestination())
                .filter(name -> !name.isEmpty() && !task.getPurge());
    }

    /** Returns the dead-letter queue of a valid task. */
    private TopicMetadata validate(DeadLetterTask task) {
        DeadLetterQueues.requireFeatureLevel(backend);
        check(
                task.getPurge()
                        || !task.getDestination().isEmpty()
                        || task.getGroup().equals(task.getTopic()),
                "destination",
                "is required, because the letters in " + task.getDeadLetterTopic() + " return as new records, which"
                        + " every group of the destination receives");
        ShareApi.checkConsumable(List.of(task.getDeadLetterTopic()));
        destinationOf(task).ifPresent(name -> {
            checkTopics(List.of(name));
            var _ = backend.topics().topic(name);
        });
        return backend.topics().topic(task.getDeadLetterTopic());
    }

    /** Starts a task that {@link #authorize} has accepted. */
    CompletionStage<DeadLetterTask> start(DeadLetterTask task, RequestContext caller) {
        TopicMetadata queue = validate(task);
        int featureLevel = backend.topics().metadata().featureLevel();
        CompletionStage<StoredDeadLetterTask.Builder> stored =
                CompletableFuture.completedFuture(StoredDeadLetterTask.newBuilder()
                        .setSummary(task.toBuilder().setId(UUID.randomUUID().toString()))
                        .setTopicId(queue.id())
                        .setUser(CommonMessages.encode(access.revocableRunAs(caller, featureLevel))));
        for (int i = 0; i < queue.partitionCount(); i++) {
            var range = StoredDeadLetterTask.Range.newBuilder().setPartition(i);
            stored = stored.thenCombine(
                    backend.reader(caller).offsets(new PartitionKey(queue.id(), i)),
                    (all, log) -> all.addRemaining(
                            range.setOffset(log.logStartOffset()).setEndOffset(log.lastStableOffset())));
        }
        var start = ShareCommand.StartTask.newBuilder().setTopic(ShareConversions.toSubscribed(queue));
        return stored.thenCombine(startOffsets(queue, caller), (complete, _) -> start.setTask(complete))
                .thenCompose(it -> send(command(queue.name()).setStartTask(it), caller))
                .thenApply(ShareReply::getTask);
    }

    /** Moves one letter that {@link #authorize} has accepted, and returns once it has left the queue's deliveries. */
    CompletionStage<ShareReply> moveOne(
            DeadLetterTask task, int partition, StoredRecord record, long logStartOffset, RequestContext caller) {
        TopicMetadata queue = validate(task);
        return backend.schemas()
                .run(
                        access.owner(caller),
                        () -> InternalProducer.sizeOf(record),
                        lookup -> new DeadLetterSelector(
                                        backend.topics().metadata(),
                                        task,
                                        _ -> Optional.empty(),
                                        backend.targetRules(),
                                        new SchemaRules(lookup))
                                .select(queue, partition, record))
                .thenCompose(selected -> moveSelected(queue, selected, logStartOffset, caller));
    }

    private CompletionStage<ShareReply> moveSelected(
            TopicMetadata queue, Optional<SelectedLetter> selected, long logStartOffset, RequestContext caller) {
        check(selected.isPresent(), "offset", "is not a dead letter of this group; see `millrace dlq list`");
        SelectedLetter letter = selected.orElseThrow();
        if (letter.hasFailed()) {
            throw new RequestError.PolicyViolation(letter.failureReason()).asException();
        }
        var move = ShareCommand.MoveOne.newBuilder()
                .setTopic(ShareConversions.toSubscribed(queue))
                .setLetter(letter.message())
                .setLogStartOffset(logStartOffset);
        return startOffsets(queue, caller)
                .thenCompose(_ -> send(command(queue.name()).setMoveOne(move), caller));
    }

    private CompletionStage<ShareReply> send(ShareCommand.Builder command, RequestContext caller) {
        return backend.writer(caller).sendOrCreate(command, backend.deadline(caller));
    }

    /**
     * Returns the offsets below which a queue's letters are finished, by partition. As in every description, the group
     * first skips its expired messages, so that they are neither listed nor moved. Requires {@code DESCRIBE} on it.
     */
    CompletionStage<Map<Integer, Long>> startOffsets(TopicMetadata queue, RequestContext caller) {
        return admin.describeShareGroup(
                        DescribeShareGroupRequest.newBuilder()
                                .setGroup(queue.name())
                                .build(),
                        caller)
                .exceptionallyCompose(DeadLetterQueues.withoutGroup(ShareGroupDescription.getDefaultInstance()))
                .thenApply(group -> group.getPartitionsList().stream()
                        .filter(it -> it.getTopic().equals(queue.name()))
                        .collect(Collectors.toMap(
                                ShareGroupPartition::getPartition, ShareGroupPartition::getStartOffset, Math::min)));
    }

    /** Lists the tasks, newest first. Requires {@code DESCRIBE} on the topic. Fails with {@code UNKNOWN_TOPIC}. */
    public CompletionStage<ListDeadLetterTasksResponse> listTasks(
            ListDeadLetterTasksRequest request, RequestContext caller) {
        access.require(caller, Operation.DESCRIBE, Resource.topic(request.getDeadLetterTopic()));
        return tasksOf(request.getDeadLetterTopic(), caller)
                .thenApply(tasks -> ListDeadLetterTasksResponse.newBuilder()
                        .addAllTasks(tasks.reversed())
                        .build());
    }

    private CompletionStage<List<DeadLetterTask>> tasksOf(String queue, RequestContext caller) {
        var _ = backend.topics().topic(queue);
        return backend.coordinators(caller)
                .describeOr(ShareReply.Described.getDefaultInstance(), queue, backend.deadline(caller))
                .thenApply(ShareReply.Described::getTasksList);
    }

    /**
     * Stops a task. Requires {@code READ} on the topic, and on its group if the task exists. Fails with
     * {@code UNKNOWN_TOPIC}, or with {@code INVALID_REQUEST} unless the task is running.
     */
    public CompletionStage<DeadLetterTask> cancelTask(CancelDeadLetterTaskRequest request, RequestContext caller) {
        String queue = request.getDeadLetterTopic();
        String id = request.getId();
        return access.change(
                caller,
                Operation.READ,
                Resource.topic(queue),
                "cancel-dead-letter-task",
                Map.of("id", id),
                () -> tasksOf(queue, caller)
                        .thenComposeAsync(tasks -> cancel(queue, id, tasks, caller), backend.executor()));
    }

    private CompletionStage<DeadLetterTask> cancel(
            String queue, String id, List<DeadLetterTask> tasks, RequestContext caller) {
        check(tasks.stream().anyMatch(it -> it.getId().equals(id)), "id", "names no task; see `millrace dlq tasks`");
        access.require(caller, Operation.READ, Resource.group(queue));
        return backend.writer(caller)
                .send(command(queue).setCancelTask(id), backend.deadline(caller))
                .thenApply(ShareReply::getTask);
    }
}
