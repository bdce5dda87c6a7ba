package io.millrace.requests.trace;

import static io.millrace.coordinator.share.protocol.ShareMessages.command;
import static io.millrace.requests.group.GroupRequestValidator.check;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.group.GroupCoordinatorClient;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.PerOwner;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.KeyPartitioner;
import io.millrace.protocol.MessageIds;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.ListShareMessagesRequest;
import io.millrace.protocol.v1.ListShareMessagesResponse;
import io.millrace.protocol.v1.MessagePosition;
import io.millrace.protocol.v1.MessageTrace;
import io.millrace.protocol.v1.TraceMessageRequest;
import io.millrace.requests.inspection.InspectionApi;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.share.ShareBackend;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;

/**
 * The operations that show where a message is in its delivery ({@code trace.proto}). Thread-safe.
 *
 * <p>Both operations can fail with {@code NOT_AUTHORIZED}, {@code SESSION_EXPIRED}, {@code BROKER_NOT_READY},
 * {@code OVERLOADED} or {@code REQUEST_TIMED_OUT}. A malformed field causes {@code INVALID_REQUEST}.
 */
public final class TraceApi {
    /** The highest limit of {@link #listShareMessages}. */
    private static final int MESSAGES_MAX = 500;

    private static final int MESSAGES_DEFAULT = 100;
    private static final int TRACES_IN_FLIGHT_MAX = 8;

    private final ShareBackend backend;
    private final PerOwner<GroupCoordinatorClient> groups;
    private final InspectionApi inspection;
    private final Capacity traces = new Capacity("message_traces", TRACES_IN_FLIGHT_MAX);

    public TraceApi(ShareBackend backend, PerOwner<GroupCoordinatorClient> groups, InspectionApi inspection) {
        this.backend = backend;
        this.groups = groups;
        this.inspection = inspection;
    }

    /**
     * Finds a message by offset, key or id, and describes its replicas, its transaction and its state in each group.
     * Requires {@code READ} on the topic. A missing message is not an error, and an unavailable coordinator or replica
     * causes only a warning.
     *
     * <p>Fails with {@code UNKNOWN_TOPIC}, {@code UNKNOWN_PARTITION}, {@code QUOTA_EXCEEDED}, or the errors of a fetch,
     * such as {@code NO_LEADER}. {@code OFFSET_OUT_OF_RANGE} means that records were deleted during the call.
     */
    public CompletionStage<MessageTrace> traceMessage(TraceMessageRequest request, RequestContext caller) {
        backend.access().require(caller, Operation.READ, Resource.topic(request.getTopic()));
        check(
                request.hasOffset()
                        || request.hasKey()
                        || !request.getMessageId().isEmpty(),
                "selector",
                "must be an offset, a key or a message id");
        check(!request.hasOffset() || request.hasPartition(), "partition", "is required with an offset");
        check(request.getOffset() >= 0, "offset", "must not be negative");
        TopicMetadata topic = backend.topics().readableTopic(request.getTopic());
        Bytes key = ByteStrings.toBytes(request.getKey());
        int partition = request.hasKey() && !request.hasPartition()
                ? KeyPartitioner.forKey(key, topic.partitionCount())
                : request.getPartition();
        PartitionTarget target = backend.topics().partition(topic, partition);
        Owner owner = backend.access().owner(caller);
        TraceContext context = TraceContext.open(backend, caller);
        traces.acquire(owner, 1);
        CompletionStage<MessageTrace> started = request.hasMessageId()
                ? byId(request, topic, context)
                : trace(
                        target,
                        context,
                        (tracer, log) ->
                                request.hasKey() ? tracer.byKey(key, log) : tracer.byOffset(request.getOffset(), log));
        return started.whenComplete((trace, thrown) -> traces.add(owner, -1))
                .thenApply(trace -> trace); // a listener may cancel this stage, which must not skip the release
    }

    private CompletionStage<MessageTrace> trace(
            PartitionTarget target,
            TraceContext context,
            BiFunction<MessageTracer, PartitionReply.Offsets, CompletionStage<MessageTrace>> find) {
        var tracer =
                new MessageTracer(context, groups.as(backend.access().owner(context.caller())), inspection, target);
        return backend.reader(context.caller()).offsets(target.key()).thenCompose(log -> find.apply(tracer, log));
    }

    private CompletionStage<MessageTrace> byId(TraceMessageRequest request, TopicMetadata topic, TraceContext context) {
        String id = request.getMessageId();
        int first = request.getPartition();
        var search = new TopicSearch<MessagePosition>(context, topic, 1, partition -> (batch, record, matches) -> {
            if (!batch.isControl() && id.equals(MessageIds.of(record.toRecord(), topic.id(), partition))) {
                matches.put(
                        id,
                        MessagePosition.newBuilder()
                                .setPartition(partition)
                                .setOffset(record.offset())
                                .build());
            }
        });
        return search.run(first, request.hasPartition() ? first + 1 : topic.partitionCount())
                .thenCompose(result -> {
                    MessagePosition found = result.matches().get(id);
                    PartitionTarget target =
                            backend.topics().partition(topic, found == null ? first : found.getPartition());
                    return trace(
                            target,
                            context,
                            (tracer, log) -> found == null
                                    ? tracer.withoutRecord(id, result.gaveUp())
                                    : tracer.byOffset(found.getOffset(), log));
                });
    }

    /**
     * Lists the unfinished messages of a share group, in the topics that the caller may describe. Requires
     * {@code DESCRIBE} on the group. Fails with {@code UNKNOWN_GROUP} or {@code COORDINATOR_UNAVAILABLE}.
     */
    public CompletionStage<ListShareMessagesResponse> listShareMessages(
            ListShareMessagesRequest request, RequestContext caller) {
        String group = request.getGroup();
        backend.requireGroup(caller, Operation.DESCRIBE, group);
        check(Integer.toUnsignedLong(request.getLimit()) <= MESSAGES_MAX, "limit", "must be at most " + MESSAGES_MAX);
        int limit = request.getLimit() == 0 ? MESSAGES_DEFAULT : request.getLimit();
        var list = ShareCommand.ListMessages.newBuilder().setLimit(limit);
        return backend.coordinators(caller)
                .send(command(group).setListMessages(list), backend.deadline(caller))
                .thenApplyAsync(reply -> toResponse(reply.getMessagesListed(), caller), backend.executor());
    }

    private ListShareMessagesResponse toResponse(ShareReply.MessagesListed listed, RequestContext caller) {
        var response = ListShareMessagesResponse.newBuilder().setTruncated(listed.getTruncated());
        for (ShareReply.UnfinishedMessage message : listed.getMessagesList()) {
            backend.topics()
                    .topicWithId(message.getTopicId())
                    .map(TopicMetadata::name)
                    .filter(backend.access().visibleTopics(caller))
                    .ifPresent(topic -> response.addMessages(ShareGroupTracer.unfinished(topic, message.getMessage())));
        }
        return response.build();
    }

    /** Returns the limit on traces in progress. */
    public Capacity capacity() {
        return traces;
    }
}
