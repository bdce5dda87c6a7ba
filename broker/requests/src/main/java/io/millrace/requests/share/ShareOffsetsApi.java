package io.millrace.requests.share;

import static io.millrace.coordinator.share.protocol.ShareMessages.command;
import static io.millrace.coordinator.share.protocol.ShareMessages.kafkaCommand;
import static io.millrace.requests.group.GroupRequestValidator.check;
import static io.millrace.requests.group.GroupRequestValidator.checkName;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.group.GroupCoordinatorClient.Reset;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.share.protocol.ShareLimits;
import io.millrace.errors.GroupError;
import io.millrace.errors.TopicError;
import io.millrace.protocol.FifoTopics;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.PurgeShareGroupRequest;
import io.millrace.protocol.v1.PurgeShareGroupResponse;
import io.millrace.protocol.v1.ResetOffsetsRequest;
import io.millrace.protocol.v1.ResetOffsetsResponse;
import io.millrace.requests.backlog.BacklogReader;
import io.millrace.requests.group.GroupApi;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.scheduler.SchedulerApi;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The operations that change the start offsets of a share group. Thread-safe.
 *
 * <p>Any method can fail with {@code NOT_AUTHORIZED}, {@code SESSION_EXPIRED} or {@code BROKER_NOT_READY}. A change
 * other than a purge fails with {@code GROUP_NOT_EMPTY} if the group has members. A malformed field causes
 * {@code INVALID_REQUEST}.
 *
 * <p>A request to a coordinator can fail with {@code COORDINATOR_UNAVAILABLE}, {@code OVERLOADED} or
 * {@code REQUEST_TIMED_OUT}, and a change also with {@code OUTCOME_UNKNOWN} or {@code DISK_FULL}. A new coordinator
 * also reports {@code COORDINATOR_UNAVAILABLE} while it waits for the members to rejoin.
 */
public final class ShareOffsetsApi {
    /** Keeps a command within one message between brokers. No group has more partitions. */
    private static final int ENTRIES_MAX = ShareLimits.DEFAULT.partitionsMax();

    private static final String RESET_ACTION = "reset-share-group";

    /** A topic whose start offsets the caller may change. */
    public record ResettableTopic(String name, long id, int partitions) {}

    /** @param offset negative to leave the choice to {@code auto.offset.reset} */
    public record NewStart(ResettableTopic topic, int partition, long offset) {}

    private final ShareBackend backend;
    private final GroupApi groups;
    private final SchedulerApi scheduler;

    ShareOffsetsApi(ShareBackend backend, GroupApi groups, SchedulerApi scheduler) {
        this.backend = backend;
        this.groups = groups;
        this.scheduler = scheduler;
    }

    /**
     * Moves a group's start offsets, and discards the unfinished messages of those partitions. Creates the group if
     * necessary. A dry run only returns the new offsets. Requires {@code READ} on the group and on the requested
     * topics. Fails like {@link GroupApi#planReset}, with {@code TOO_MANY_GROUPS}, or with {@code POLICY_VIOLATION} if
     * the group exceeds a fair share.
     */
    public CompletionStage<ResetOffsetsResponse> resetShareGroup(ResetOffsetsRequest request, RequestContext caller) {
        long deadline = backend.deadline(caller);
        return groups.runReset(
                request,
                caller,
                RESET_ACTION,
                () -> describe(request.getGroup(), caller, deadline)
                        .thenComposeAsync(group -> plan(request, group, caller), backend.executor())
                        .thenComposeAsync(plan -> apply(request, plan, caller, deadline), backend.executor()));
    }

    private CompletionStage<ShareReply.Described> describe(String group, RequestContext caller, long deadline) {
        checkName("group", group);
        return backend.coordinators(caller).describeOr(ShareReply.Described.getDefaultInstance(), group, deadline);
    }

    private CompletionStage<List<Reset>> plan(
            ResetOffsetsRequest request, ShareReply.Described group, RequestContext caller) {
        // This also covers a dry run. The coordinator checks again, because a member can join meanwhile.
        if (group.getMembersCount() > 0) {
            throw new GroupError.GroupNotEmpty(request.getGroup(), group.getMembersCount()).asException();
        }
        Map<PartitionKey, Long> before = new TreeMap<>();
        for (ShareReply.PartitionProgress it : group.getPartitionsList()) {
            before.put(CommonMessages.decode(it.getPartition()), it.getSummary().getStartOffset());
        }
        return groups.planReset(request, group.getTopicIdsList(), before, caller);
    }

    private CompletionStage<List<Reset>> apply(
            ResetOffsetsRequest request, List<Reset> plan, RequestContext caller, long deadline) {
        Map<PartitionKey, Long> offsets = new TreeMap<>();
        plan.forEach(reset -> offsets.put(reset.partition().key(), reset.after()));
        var command = command(request.getGroup()).setReset(resetTo(offsets));
        return request.getDryRun() || plan.isEmpty()
                ? CompletableFuture.completedFuture(plan)
                : backend.writer(caller).sendOrCreate(command, deadline).thenApply(done -> plan);
    }

    /**
     * Finishes all of a group's messages of a topic. Requires {@code DELETE} on the group and {@code READ} on the
     * topic. Cancelling the delayed messages also requires {@code WRITE} on the topic. Fails with
     * {@code UNKNOWN_GROUP}, {@code UNKNOWN_TOPIC}, {@code INVALID_TOPIC_NAME}, {@code NO_LEADER}, or
     * {@code POLICY_VIOLATION} if the group exceeds a fair share. After a failure, delayed messages may be cancelled.
     */
    public CompletionStage<PurgeShareGroupResponse> purgeShareGroup(
            PurgeShareGroupRequest request, RequestContext caller) {
        String group = request.getGroup();
        backend.access().require(caller, Operation.READ, Resource.topic(request.getTopic()));
        Map<String, ?> details = Map.of("topic", request.getTopic(), "cancelDelayed", request.getCancelDelayed());
        return backend.access()
                .change(caller, Operation.DELETE, Resource.group(group), "purge-share-group", details, () -> {
                    checkName("group", group);
                    ResettableTopic topic = resettableTopic(request.getTopic(), caller);
                    boolean deletesRecords = BacklogReader.deletesFinishedRecords(
                            backend.topics().topic(topic.name()));
                    // The delayed messages go first, or one could reach the topic between the two steps.
                    CompletionStage<?> cancelled = request.getCancelDelayed()
                            ? cancelDelayed(group, topic, caller)
                            : CompletableFuture.completedFuture(topic);
                    return cancelled
                            .thenComposeAsync(done -> endsOf(topic, caller), backend.executor())
                            .thenCompose(ends -> backend.writer(caller)
                                    .send(command(group).setPurge(ends), backend.deadline(caller))
                                    .thenCompose(purged -> forgetIds(group, ends.build(), caller)))
                            .thenApply(done -> PurgeShareGroupResponse.newBuilder()
                                    .setDeletesFinishedRecords(deletesRecords)
                                    .build());
                });
    }

    /**
     * Makes a FIFO queue accept the deduplication ids of its purged messages again, as SQS does. It follows the purge,
     * so that a failure cannot let the duplicate of a remaining message through.
     */
    private CompletionStage<Void> forgetIds(String group, ShareCommand.StartOffsets ends, RequestContext caller) {
        ShareCommand.SubscribedTopic topic = ends.getTopic();
        ClusterMetadata metadata = backend.topics().metadata();
        boolean isFifoQueue = metadata.topic(group)
                .filter(it -> it.id() == topic.getId() && FifoTopics.deduplicates(group, it.effectiveSettings()))
                .isPresent();
        if (!isFifoQueue || metadata.featureLevel() < FeatureRange.RELEASE_5_LEVEL) {
            return CompletableFuture.completedFuture(null);
        }
        return CompletableFuture.allOf(ends.getOffsetsMap().entrySet().stream()
                .map(end -> backend.reader(caller)
                        .forgetHashes(new PartitionKey(topic.getId(), end.getKey()), end.getValue())
                        .toCompletableFuture())
                .toArray(CompletableFuture<?>[]::new));
    }

    /** Looks the group up first, so that a misspelt name cancels nothing. */
    private CompletionStage<Void> cancelDelayed(String group, ResettableTopic topic, RequestContext caller) {
        return backend.coordinators(caller)
                .describe(group, backend.deadline(caller))
                .thenComposeAsync(found -> scheduler.cancelDelayedMessages(topic.name(), caller), backend.executor());
    }

    private CompletionStage<ShareCommand.StartOffsets.Builder> endsOf(ResettableTopic topic, RequestContext caller) {
        CompletionStage<ShareCommand.StartOffsets.Builder> all =
                CompletableFuture.completedFuture(withoutOffsets(topic.id()));
        for (int i = 0; i < topic.partitions(); i++) {
            int partition = i;
            all = all.thenCombine(
                    backend.reader(caller).offsets(new PartitionKey(topic.id(), partition)),
                    (ends, log) -> ends.putOffsets(partition, log.highWatermark()));
        }
        return all;
    }

    /**
     * Returns a topic whose start offsets the caller may change. Requires {@code READ} on the topic. Throws
     * {@code UNKNOWN_TOPIC}, or {@code INVALID_TOPIC_NAME} for an internal topic.
     */
    public ResettableTopic resettableTopic(String name, RequestContext caller) {
        backend.access().require(caller, Operation.READ, Resource.topic(name));
        TopicMetadata topic = backend.topics().topic(name);
        ShareApi.checkConsumable(List.of(name));
        return new ResettableTopic(name, topic.id(), topic.partitionCount());
    }

    /**
     * Sets start offsets as Kafka does, without comparing them with the log, and creates the group if necessary.
     * Requires {@code READ} on the group. Fails with {@code UNKNOWN_TOPIC}, {@code TOO_MANY_GROUPS}, or
     * {@code POLICY_VIOLATION} if the group exceeds a fair share.
     */
    public CompletionStage<Void> alter(String group, List<NewStart> wanted, RequestContext caller) {
        backend.requireGroup(caller, Operation.READ, group);
        Map<PartitionKey, Long> offsets = new TreeMap<>();
        wanted.forEach(it -> offsets.put(new PartitionKey(it.topic().id(), it.partition()), it.offset()));
        ShareCommand.Reset reset = resetTo(offsets);
        var details = Map.of(
                "offsets",
                reset.getStartsList().stream()
                        .map(it -> it.getTopic().getName() + " " + new TreeMap<>(it.getOffsetsMap()))
                        .toList());
        return backend.access()
                .audited(
                        caller,
                        Resource.group(group),
                        RESET_ACTION,
                        details,
                        () -> backend.writer(caller)
                                .sendOrCreate(kafkaCommand(group).setReset(reset), backend.deadline(caller))
                                .thenAccept(done -> {}));
    }

    /**
     * Deletes a group's state for topics from {@link #resettableTopic}, and returns the ids of those for which it had
     * any. Requires {@code DELETE} on the group. Fails with {@code UNKNOWN_GROUP}.
     */
    public CompletionStage<Set<Long>> delete(String group, Collection<ResettableTopic> topics, RequestContext caller) {
        backend.requireGroup(caller, Operation.DELETE, group);
        check(topics.size() <= ENTRIES_MAX, "topics", "must have at most " + ENTRIES_MAX + " entries");
        var reset = ShareCommand.Reset.newBuilder();
        topics.forEach(topic -> reset.addRemovedTopicIds(topic.id()));
        var details =
                Map.of("topics", topics.stream().map(ResettableTopic::name).toList());
        return backend.access()
                .audited(
                        caller,
                        Resource.group(group),
                        "delete-share-offsets",
                        details,
                        () -> backend.writer(caller)
                                .send(kafkaCommand(group).setReset(reset), backend.deadline(caller))
                                .thenApply(reply ->
                                        new TreeSet<>(reply.getWasReset().getRemovedTopicIdsList())));
    }

    private ShareCommand.Reset resetTo(Map<PartitionKey, Long> offsets) {
        check(offsets.size() <= ENTRIES_MAX, "partitions", "must have at most " + ENTRIES_MAX + " entries");
        Map<Long, ShareCommand.StartOffsets.Builder> starts = new TreeMap<>();
        offsets.forEach((key, offset) ->
                starts.computeIfAbsent(key.topicId(), this::withoutOffsets).putOffsets(key.partition(), offset));
        var reset = ShareCommand.Reset.newBuilder();
        starts.values().forEach(reset::addStarts);
        return reset.build();
    }

    private ShareCommand.StartOffsets.Builder withoutOffsets(long topicId) {
        TopicMetadata topic = backend.topics()
                .topicWithId(topicId)
                .orElseThrow(() -> new TopicError.UnknownTopic("id " + topicId).asException());
        ShareApi.checkConsumable(List.of(topic.name()));
        return ShareCommand.StartOffsets.newBuilder().setTopic(ShareConversions.toSubscribed(topic));
    }
}
