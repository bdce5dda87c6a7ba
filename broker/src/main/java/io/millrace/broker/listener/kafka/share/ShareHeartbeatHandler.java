package io.millrace.broker.listener.kafka.share;

import io.millrace.broker.listener.kafka.group.GroupCalls;
import io.millrace.broker.listener.kafka.request.ConnectionState;
import io.millrace.broker.listener.kafka.request.KafkaCalls;
import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.broker.listener.kafka.request.TopicIds;
import io.millrace.errors.RequestError;
import io.millrace.requests.Apis;
import io.millrace.requests.group.GroupRequestValidator;
import io.millrace.requests.memory.StateAllowance;
import io.millrace.requests.share.ShareSubscriber;
import io.millrace.shaded.kafka.common.message.ShareGroupHeartbeatRequestData;
import io.millrace.shaded.kafka.common.message.ShareGroupHeartbeatResponseData;
import io.millrace.shaded.kafka.common.message.ShareGroupHeartbeatResponseData.Assignment;
import io.millrace.shaded.kafka.common.message.ShareGroupHeartbeatResponseData.TopicPartitions;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The handler of ShareGroupHeartbeat. Every member is assigned all partitions of its topics, so there are no rebalances
 * and the member epoch is constant. Thread-safe.
 */
final class ShareHeartbeatHandler {
    static final int MEMBER_EPOCH = 1;

    private static final int LEAVE_EPOCH = -1;

    /** The last successful heartbeat of a connection. Later heartbeats omit the topics and the rack unless they change. */
    private record LastHeartbeat(ShareSubscriber subscriber, String rack, Map<Long, Integer> partitionCounts) {}

    /** The memory of a connection's last subscription. */
    private record SubscriptionMemory(StateAllowance allowance) implements ConnectionState.CloseListener {
        @Override
        public void onClosed() {
            allowance.close();
        }
    }

    private final Apis apis;
    private final TopicIds ids;

    ShareHeartbeatHandler(Apis apis) {
        this.apis = apis;
        this.ids = new TopicIds(apis.clusterId());
    }

    CompletionStage<ShareGroupHeartbeatResponseData> heartbeat(
            ShareGroupHeartbeatRequestData data, KafkaRequest request) {
        return KafkaCalls.call(
                request,
                () -> data.memberEpoch() == LEAVE_EPOCH ? leave(data, request) : renew(data, request),
                response -> response.errorCode() == 0 ? response.setMemberId(data.memberId()) : response,
                error -> new ShareGroupHeartbeatResponseData()
                        .setErrorCode(
                                error instanceof RequestError.InvalidRequest
                                        ? Errors.INVALID_REQUEST.code()
                                        : GroupCalls.code(error))
                        .setErrorMessage(KafkaErrors.message(error)));
    }

    /** The member keeps its leases, because its last acknowledgements may arrive later, on another connection. */
    private CompletionStage<ShareGroupHeartbeatResponseData> leave(
            ShareGroupHeartbeatRequestData data, KafkaRequest request) {
        replaceSubscription(0, request);
        return apis.queues()
                .shares()
                .leave(data.groupId(), data.memberId(), true, request.context())
                .thenApply(done -> new ShareGroupHeartbeatResponseData().setMemberEpoch(LEAVE_EPOCH));
    }

    private CompletionStage<ShareGroupHeartbeatResponseData> renew(
            ShareGroupHeartbeatRequestData data, KafkaRequest request) {
        apis.queues().shares().requireMember(data.groupId(), data.memberId(), request.context());
        boolean hasTopics = data.subscribedTopicNames() != null
                && !data.subscribedTopicNames().isEmpty();
        if (data.memberEpoch() < (hasTopics ? 0 : 1)) {
            throw new RequestError.InvalidRequest("member_epoch", "must be -1, positive, or 0 with topics")
                    .asException();
        } else if (data.memberEpoch() > MEMBER_EPOCH) {
            return CompletableFuture.completedFuture(
                    new ShareGroupHeartbeatResponseData().setErrorCode(Errors.FENCED_MEMBER_EPOCH.code()));
        }
        LastHeartbeat last = Optional.ofNullable(request.connectionState().get(LastHeartbeat.class))
                .filter(known -> known.subscriber().group().equals(data.groupId())
                        && known.subscriber().memberId().equals(data.memberId()))
                .orElse(null);
        String rack = Objects.requireNonNullElse(data.rackId(), last == null ? "" : last.rack());
        if (data.subscribedTopicNames() != null) {
            List<String> topics = GroupRequestValidator.subscribable(data.subscribedTopicNames());
            replaceSubscription(StateAllowance.heapBytesOf(topics), request);
            return subscribe(
                    new ShareSubscriber(data.groupId(), data.memberId(), request.clientId(), topics),
                    rack,
                    null,
                    request);
        }
        // Only the connection remembers the topics. After a reconnect, the error makes the member join and send them.
        if (last == null) {
            return CompletableFuture.completedFuture(new ShareGroupHeartbeatResponseData()
                    .setErrorCode(Errors.UNKNOWN_MEMBER_ID.code())
                    .setErrorMessage("The member has not sent its topics on this connection. Join again."));
        }
        return subscribe(last.subscriber(), rack, last.partitionCounts(), request);
    }

    /** Forgets the connection's subscription, and charges the next one. If that does not fit, nothing changes. */
    private static void replaceSubscription(long bytes, KafkaRequest request) {
        SubscriptionMemory memory = request.connectionState().get(SubscriptionMemory.class);
        if (memory == null) {
            memory = new SubscriptionMemory(request.responseMemory().newAllowance());
            request.connectionState().put(memory);
        }
        memory.allowance().resize(bytes);
        request.connectionState().remove(LastHeartbeat.class);
    }

    /** Returns the assignment unless it equals {@code assigned}, which the member already has. */
    private CompletionStage<ShareGroupHeartbeatResponseData> subscribe(
            ShareSubscriber subscriber, String rack, @Nullable Map<Long, Integer> assigned, KafkaRequest request) {

        return apis.queues()
                .shares()
                .kafkaHeartbeat(subscriber, rack, request.context())
                .thenApply(intervalMillis -> {
                    Map<Long, Integer> partitionCounts = new TreeMap<>();
                    subscriber
                            .topics()
                            .forEach(name -> apis.metadata()
                                    .topic(name, request.context())
                                    .ifPresent(topic -> partitionCounts.put(
                                            topic.id(), topic.partitions().size())));
                    request.connectionState().put(new LastHeartbeat(subscriber, rack, partitionCounts));
                    return new ShareGroupHeartbeatResponseData()
                            .setMemberEpoch(MEMBER_EPOCH)
                            .setHeartbeatIntervalMs(intervalMillis)
                            .setAssignment(partitionCounts.equals(assigned) ? null : assignment(partitionCounts));
                });
    }

    private Assignment assignment(Map<Long, Integer> partitionCounts) {
        Assignment assignment = new Assignment();
        partitionCounts.forEach((topicId, count) -> assignment
                .topicPartitions()
                .add(new TopicPartitions()
                        .setTopicId(ids.toUuid(topicId))
                        .setPartitions(IntStream.range(0, count).boxed().toList())));
        return assignment;
    }
}
