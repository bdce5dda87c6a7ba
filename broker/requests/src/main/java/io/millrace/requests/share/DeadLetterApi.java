package io.millrace.requests.share;

import static io.millrace.coordinator.share.protocol.ShareMessages.command;
import static io.millrace.requests.group.GroupRequestValidator.check;

import io.millrace.common.dispatch.Tenant;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.share.ExpressionRights;
import io.millrace.coordinator.share.ShareScanner;
import io.millrace.coordinator.share.protocol.Classification;
import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.coordinator.transfer.InternalProducer;
import io.millrace.coordinator.transfer.model.ReadResult;
import io.millrace.errors.ApiException;
import io.millrace.errors.PartitionError;
import io.millrace.errors.RequestError;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.DeadLetter;
import io.millrace.protocol.v1.DeadLetterTask;
import io.millrace.protocol.v1.GetDeadLetterRequest;
import io.millrace.protocol.v1.ListDeadLettersRequest;
import io.millrace.protocol.v1.ListDeadLettersResponse;
import io.millrace.protocol.v1.PurgeDeadLettersRequest;
import io.millrace.protocol.v1.PurgeDeadLettersResponse;
import io.millrace.protocol.v1.RedriveDeadLetterRequest;
import io.millrace.protocol.v1.RedriveDeadLetterResponse;
import io.millrace.protocol.v1.RedriveDeadLettersRequest;
import io.millrace.protocol.v1.RedriveDeadLettersResponse;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * The operations on dead letters ({@code queues.proto}). {@code permissions.md} explains their permissions. Each covers
 * both {@link DeadLetterPlaces} of a group. The group itself redrives its letters in {@code TOPIC.dlq}, without writing
 * any record, and {@link DeadLetterTaskApi} moves those in its dead-letter queue. Thread-safe.
 *
 * <p>Any method can fail with {@code NOT_AUTHORIZED}, {@code SESSION_EXPIRED} or {@code BROKER_NOT_READY}. A malformed
 * field causes {@code INVALID_REQUEST}. A read of the dead-letter topic can fail with the errors of a fetch, such as
 * {@code NO_LEADER}. A request to a coordinator can fail with {@code COORDINATOR_UNAVAILABLE}, {@code OVERLOADED} or
 * {@code REQUEST_TIMED_OUT}, and a change also with {@code OUTCOME_UNKNOWN} or {@code DISK_FULL}.
 */
public final class DeadLetterApi {
    private static final int PAGE_SIZE_DEFAULT = 100;
    private static final int PAGE_SIZE_MAX = 1_000;

    private final ShareBackend backend;
    private final AccessControl access;
    private final DeadLetterTaskApi tasks;

    DeadLetterApi(ShareBackend backend, DeadLetterTaskApi tasks) {
        this.backend = backend;
        this.access = backend.access();
        this.tasks = tasks;
    }

    private <T> CompletionStage<T> withPlaces(
            String group,
            String topic,
            String chosen,
            RequestContext caller,
            Function<DeadLetterPlaces, CompletionStage<T>> operation) {
        return DeadLetterPlaces.find(backend, group, topic, chosen, caller)
                .thenComposeAsync(operation, Tenant.current().on(backend.executor()));
    }

    /**
     * Returns one page of a group's dead letters that were neither redriven nor purged, without values and headers. An
     * empty group name selects all groups, and also the dead letters of routes and half messages. A page can be empty
     * and still have a successor.
     *
     * <p>Requires {@code READ} on the topic and on its dead-letter topics, and {@code DESCRIBE} on a named group.
     * A dead-letter queue also requires {@code DESCRIBE} on its group. Fails with {@code UNKNOWN_GROUP},
     * {@code UNKNOWN_TOPIC}, {@code INVALID_TOPIC_NAME} or {@code QUOTA_EXCEEDED}.
     */
    public CompletionStage<ListDeadLettersResponse> listDeadLetters(
            ListDeadLettersRequest request, RequestContext caller) {
        String group = request.getGroup();
        if (!group.isEmpty()) {
            backend.requireGroup(caller, Operation.DESCRIBE, group);
        }
        return withPlaces(group, request.getTopic(), request.getDeadLetterTopic(), caller, places -> {
            requireReadOfOwn(places, caller);
            places.queue().ifPresent(queue -> requireRead(caller, queue));
            check(
                    Integer.toUnsignedLong(request.getLimit()) <= PAGE_SIZE_MAX,
                    "limit",
                    "must be at most " + PAGE_SIZE_MAX);
            var _ = DeadLetterPage.parse(request.getPageToken());
            places.requireGroup(group);
            backend.fetchQuota().require(caller.principal(), 0);
            if (places.own().isEmpty()) {
                var _ = backend.topics().topic(request.getTopic()); // a misspelled name must not look empty
            }
            if (!request.getDeadLetterTopic().isEmpty()) {
                var _ = backend.topics().topic(request.getDeadLetterTopic());
            }
            int limit = request.getLimit() == 0 ? PAGE_SIZE_DEFAULT : request.getLimit();
            return describeQueue(places, caller)
                    .thenApply(queue -> new OpenDeadLetters(backend, caller, group, places, queue))
                    .thenCompose(letters -> new DeadLetterPage(letters, request.getPageToken(), limit).search())
                    .thenApply(page -> page.setDeadLetterTopic(places.queue().orElse(places.ownName()))
                            .setIsQueue(places.queue().isPresent())
                            .build());
        });
    }

    private CompletionStage<Optional<OpenDeadLetters.Queue>> describeQueue(
            DeadLetterPlaces places, RequestContext caller) {
        TopicMetadata queue =
                places.queue().flatMap(backend.topics().metadata()::topic).orElse(null);
        return queue == null
                ? CompletableFuture.completedFuture(Optional.empty())
                : tasks.startOffsets(queue, caller)
                        .thenApply(starts -> Optional.of(new OpenDeadLetters.Queue(queue, starts)));
    }

    /**
     * Returns one dead letter with its value. Requires {@code READ} on the topic and on the one that holds the letter.
     * Fails with {@code UNKNOWN_TOPIC}, {@code UNKNOWN_PARTITION}, {@code OFFSET_OUT_OF_RANGE} or
     * {@code QUOTA_EXCEEDED}.
     */
    public CompletionStage<DeadLetter> getDeadLetter(GetDeadLetterRequest request, RequestContext caller) {
        return withPlaces("", request.getTopic(), request.getDeadLetterTopic(), caller, places -> {
            String name = places.topicOfLetter(request.getDeadLetterTopic());
            requireRead(caller, name);
            TopicMetadata letters = backend.topics().topic(name);
            return readOne(letters, request.getPartition(), request.getOffset(), caller)
                    .thenApply(read -> ShareConversions.toDeadLetter(
                                    letters,
                                    request.getPartition(),
                                    read.records().getFirst())
                            .build());
        });
    }

    /** Returns a result with exactly one record, and charges it to the fetch quota. */
    private CompletionStage<ReadResult> readOne(
            TopicMetadata topic, int partition, long offset, RequestContext caller) {
        PartitionTarget target = backend.topics().partition(topic, partition);
        check(offset >= 0, "offset", "must not be negative");
        backend.fetchQuota().require(caller.principal(), 0);
        return backend.reader(caller).readAt(target.key(), List.of(offset), 1).thenApply(read -> {
            if (read.records().isEmpty()) {
                throw new PartitionError.OffsetOutOfRange(
                                target.topic(), target.partition(), offset, read.logStartOffset(), read.endOffset())
                        .asException();
            }
            backend.fetchQuota().require(caller.principal(), read.sizeBytesBelow(Long.MAX_VALUE));
            return read;
        });
    }

    /**
     * Delivers a group's current dead letters of a topic again. Requires {@code READ} on the group, the topic and
     * {@code TOPIC.dlq}, and the rights of {@link DeadLetterTaskApi} for a dead-letter queue. Fails with
     * {@code UNKNOWN_GROUP}, {@code UNKNOWN_TOPIC}, {@code INVALID_REQUEST} if the group has never consumed the topic,
     * or {@code POLICY_VIOLATION} while a task, or a redrive from before the last purge, is in progress.
     */
    public CompletionStage<RedriveDeadLettersResponse> redriveDeadLetters(
            RedriveDeadLettersRequest request, RequestContext caller) {
        DeadLetterTask selection = DeadLetterTask.newBuilder()
                .setGroup(request.getGroup())
                .setTopic(request.getTopic())
                .setDeadLetterTopic(request.getDeadLetterTopic())
                .setDestination(request.getDestination())
                .setMessagesPerSecond(request.getMessagesPerSecond())
                .build();
        return resolveAll(selection, Operation.READ, "redrive-dead-letters", caller)
                .thenApply(task -> {
                    var response = RedriveDeadLettersResponse.newBuilder();
                    task.ifPresent(response::setTask);
                    return response.build();
                });
    }

    /**
     * Delivers one dead letter again. Requires the rights of {@link #redriveDeadLetters} for the topic that holds it.
     *
     * <p>Fails like {@link #getDeadLetter}, with {@code UNKNOWN_GROUP}, or with {@code POLICY_VIOLATION} if a worker of
     * the dead-letter queue holds the letter, or if the group has too many single redrives or unfinished messages. A
     * dead letter that belongs to another group, or was already redriven or purged, causes {@code INVALID_REQUEST}.
     */
    public CompletionStage<RedriveDeadLetterResponse> redriveDeadLetter(
            RedriveDeadLetterRequest request, RequestContext caller) {
        String group = request.getGroup();
        backend.requireGroup(caller, Operation.READ, group);
        return withPlaces(group, request.getTopic(), request.getDeadLetterTopic(), caller, places -> {
            String name = places.topicOfLetter(request.getDeadLetterTopic());
            DeadLetterTask selection = DeadLetterTask.newBuilder()
                    .setGroup(group)
                    .setTopic(request.getTopic())
                    .setDeadLetterTopic(name)
                    .setDestination(request.getDestination())
                    .build();
            requireRead(caller, name); // the caller could receive its records
            if (places.queue().equals(Optional.of(name))) {
                tasks.authorize(selection, caller);
            }
            return access.audited(
                    caller,
                    Resource.group(group),
                    "redrive-dead-letter",
                    Map.of("topic", request.getTopic(), "offset", request.getOffset()),
                    () -> redriveOne(request, places, selection, caller)
                            .thenApply(_ -> RedriveDeadLetterResponse.getDefaultInstance()));
        });
    }

    private CompletionStage<?> redriveOne(
            RedriveDeadLetterRequest request,
            DeadLetterPlaces places,
            DeadLetterTask selection,
            RequestContext caller) {
        boolean isQueue = places.queue().equals(Optional.of(selection.getDeadLetterTopic()));
        check(isQueue || request.getPartition() == 0, "partition", "must be 0, which holds all dead letters");
        TopicMetadata topic = backend.topics().topic(request.getTopic());
        TopicMetadata letters = backend.topics().topic(selection.getDeadLetterTopic());
        return readOne(letters, request.getPartition(), request.getOffset(), caller)
                .exceptionallyCompose(thrown -> CompletableFuture.failedFuture(isQueue ? ifDeleted(thrown) : thrown))
                .thenComposeAsync(
                        read -> {
                            StoredRecord record = read.records().getFirst();
                            Optional<MessageLocation> own = ShareScanner.locateDeadLetter(
                                            request.getGroup(), topic, letters.id(), record)
                                    .filter(_ ->
                                            letters.name().equals(places.ownName()) && request.getPartition() == 0);
                            check(
                                    isQueue || own.isPresent(),
                                    "offset",
                                    "is not a dead letter of this group; see `millrace dlq list`");
                            places.requireGroup(request.getGroup());
                            if (own.isEmpty()) {
                                return tasks.moveOne(
                                        selection, request.getPartition(), record, read.logStartOffset(), caller);
                            }
                            checkNoMove(selection);
                            return classify(places.described(), own.get(), topic, record, caller)
                                    .thenCompose(message -> backend.writer(caller)
                                            .send(
                                                    command(request.getGroup()).setRedriveOne(message),
                                                    backend.deadline(caller)));
                        },
                        backend.executor());
    }

    /** A dead-letter queue deletes the record of a finished letter, so a second redrive may not find it any more. */
    private static Throwable ifDeleted(Throwable thrown) {
        return ApiException.unwrap(thrown) instanceof ApiException known
                        && known.error() instanceof PartitionError.OffsetOutOfRange range
                        && range.offset() < range.earliest()
                ? new RequestError.InvalidRequest(
                                "offset", "dead letter " + range.offset() + " was already redriven, purged or deleted")
                        .asException()
                : thrown;
    }

    private static void checkNoMove(DeadLetterTask selection) {
        String problem = "applies only to a dead-letter queue, which a group names in dead.letter.topic";
        check(selection.getDestination().isEmpty(), "destination", problem);
        check(selection.getMessagesPerSecond() == 0, "messages_per_second", problem);
    }

    /** Evaluates the group's expressions as its scans do, because they must not gain the caller's rights. */
    private CompletionStage<StoredShareMessage> classify(
            ShareReply.Described group,
            MessageLocation location,
            TopicMetadata topic,
            StoredRecord record,
            RequestContext caller) {
        Classification by = ShareSettings.of(group.getSettingsMap()).classification();
        var rights = new ExpressionRights(access.authorizer(), group.getExpressionAuthors(), topic.name());
        return backend.schemas()
                .run(
                        access.owner(caller),
                        () -> InternalProducer.sizeOf(record),
                        lookup -> ShareScanner.describe(location, topic, record, by, rights, lookup));
    }

    /**
     * Discards a group's current dead letters of a topic. The records stay in {@code TOPIC.dlq} until its retention
     * removes them. Requires {@code DELETE} on the group and {@code READ} on the topic, and the rights of
     * {@link DeadLetterTaskApi} for a dead-letter queue. Fails like {@link #redriveDeadLetters}.
     */
    public CompletionStage<PurgeDeadLettersResponse> purgeDeadLetters(
            PurgeDeadLettersRequest request, RequestContext caller) {
        DeadLetterTask selection = DeadLetterTask.newBuilder()
                .setGroup(request.getGroup())
                .setTopic(request.getTopic())
                .setDeadLetterTopic(request.getDeadLetterTopic())
                .setPurge(true)
                .build();
        return resolveAll(selection, Operation.DELETE, "purge-dead-letters", caller)
                .thenApply(task -> {
                    var response = PurgeDeadLettersResponse.newBuilder();
                    task.ifPresent(response::setTask);
                    return response.build();
                });
    }

    /**
     * Redrives or purges the letters in both places, and returns the task of the dead-letter queue.
     *
     * @param selection has the dead-letter topic of the request, which is usually empty
     */
    private CompletionStage<Optional<DeadLetterTask>> resolveAll(
            DeadLetterTask selection, Operation onGroup, String action, RequestContext caller) {
        String group = selection.getGroup();
        backend.requireGroup(caller, onGroup, group);
        return withPlaces(group, selection.getTopic(), selection.getDeadLetterTopic(), caller, places -> {
            if (!selection.getPurge()) {
                requireReadOfOwn(places, caller); // the caller could receive its records
            }
            Optional<DeadLetterTask> task = places.queue()
                    .map(queue ->
                            selection.toBuilder().setDeadLetterTopic(queue).build());
            task.ifPresent(it -> tasks.authorize(it, caller));
            Map<String, ?> details = selection.getDestination().isEmpty()
                    ? Map.of("topic", selection.getTopic())
                    : Map.of("topic", selection.getTopic(), "destination", selection.getDestination());
            return access.audited(caller, Resource.group(group), action, details, () -> {
                long topicId = backend.topics().topic(selection.getTopic()).id();
                places.requireGroup(group);
                check(
                        places.described().getTopicIdsList().contains(topicId)
                                || (task.isPresent() && group.equals(selection.getTopic())),
                        "topic",
                        "has never been consumed by the group");
                if (task.isEmpty()) {
                    checkNoMove(selection);
                }
                // The task goes first, because it is the more likely one to be refused.
                CompletionStage<Optional<DeadLetterTask>> started = task.isEmpty()
                        ? CompletableFuture.completedFuture(task)
                        : tasks.start(task.get(), caller).thenApply(Optional::of);
                return started.thenCompose(
                        it -> resolveOwn(selection, topicId, places, caller).thenApply(_ -> it));
            });
        });
    }

    /** Redrives or purges up to the current end. A message that fails again lands after it, so it cannot loop. */
    private CompletionStage<?> resolveOwn(
            DeadLetterTask selection, long topicId, DeadLetterPlaces places, RequestContext caller) {
        TopicMetadata letters = places.own().orElse(null);
        if (letters == null
                || !selection.getDestination().isEmpty()
                || !places.described().getTopicIdsList().contains(topicId)) {
            return CompletableFuture.completedFuture(selection);
        }
        return backend.reader(caller)
                .offsets(new PartitionKey(letters.id(), 0))
                .thenApply(log -> ShareCommand.ResolveDeadLetters.newBuilder()
                        .setTopicId(topicId)
                        .setDeadLetterTopicId(letters.id())
                        .setEndOffset(log.lastStableOffset())
                        .setRedrive(!selection.getPurge()))
                .thenCompose(resolve -> backend.writer(caller)
                        .send(command(selection.getGroup()).setResolveDeadLetters(resolve), backend.deadline(caller)));
    }

    private void requireReadOfOwn(DeadLetterPlaces places, RequestContext caller) {
        if (places.includesOwn()) {
            requireRead(caller, places.ownName());
        }
    }

    private void requireRead(RequestContext caller, String topic) {
        access.require(caller, Operation.READ, Resource.topic(topic));
    }
}
