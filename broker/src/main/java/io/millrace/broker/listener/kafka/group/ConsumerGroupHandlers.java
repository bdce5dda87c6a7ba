package io.millrace.broker.listener.kafka.group;

import io.millrace.broker.listener.kafka.request.ClientSoftware;
import io.millrace.broker.listener.kafka.request.KafkaCalls;
import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.broker.listener.kafka.request.KafkaHandlers;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.broker.listener.kafka.request.TopicIds;
import io.millrace.errors.ApiError;
import io.millrace.errors.GroupError;
import io.millrace.errors.RequestError;
import io.millrace.protocol.v1.TopicPartitions;
import io.millrace.requests.Apis;
import io.millrace.requests.group.ConsumerGroupApi;
import io.millrace.requests.group.GroupRequestValidator;
import io.millrace.requests.request.AccessControl;
import io.millrace.shaded.kafka.common.Uuid;
import io.millrace.shaded.kafka.common.message.ConsumerGroupDescribeRequestData;
import io.millrace.shaded.kafka.common.message.ConsumerGroupDescribeResponseData;
import io.millrace.shaded.kafka.common.message.ConsumerGroupDescribeResponseData.DescribedGroup;
import io.millrace.shaded.kafka.common.message.ConsumerGroupHeartbeatRequestData;
import io.millrace.shaded.kafka.common.message.ConsumerGroupHeartbeatResponseData;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;

/** The handlers of ConsumerGroupHeartbeat and ConsumerGroupDescribe (KIP-848). Thread-safe. */
public final class ConsumerGroupHandlers {
    private static final int LEAVE_EPOCH = -1;

    /** The epoch with which a static member leaves temporarily, so that its next instance can take its place. */
    private static final int STATIC_LEAVE_EPOCH = -2;

    private static final int UNCHANGED_TIMEOUT = -1;
    private static final byte CLASSIC_MEMBER_TYPE = 0;
    private static final byte CONSUMER_MEMBER_TYPE = 1;
    private static final int DESCRIBED_GROUPS_MAX = 10_000;

    /** The clients that do not use the heartbeat interval as a timeout. librdkafka does, under many names. */
    private static final Set<String> HAVE_REQUEST_TIMEOUT = Set.of("apache-kafka-java", "kgo");

    private final ConsumerGroupApi groups;
    private final AccessControl access;
    private final TopicIds topicIds;

    private ConsumerGroupHandlers(Apis apis) {
        this.groups = apis.consumerGroups();
        this.access = apis.access();
        this.topicIds = new TopicIds(apis.clusterId());
    }

    public static void register(KafkaHandlers handlers, Apis apis) {
        ConsumerGroupHandlers groups = new ConsumerGroupHandlers(apis);
        handlers.add(
                ApiKeys.CONSUMER_GROUP_HEARTBEAT, 0, 1, ConsumerGroupHeartbeatRequestData.class, groups::heartbeat);
        handlers.add(ApiKeys.CONSUMER_GROUP_DESCRIBE, 0, 1, ConsumerGroupDescribeRequestData.class, groups::describe);
    }

    private CompletionStage<ConsumerGroupHeartbeatResponseData> heartbeat(
            ConsumerGroupHeartbeatRequestData data, KafkaRequest request) {
        boolean leaves = data.memberEpoch() == LEAVE_EPOCH || data.memberEpoch() == STATIC_LEAVE_EPOCH;
        return KafkaCalls.call(
                request,
                () -> leaves ? leave(data, request) : renew(data, request),
                response -> response,
                error -> new ConsumerGroupHeartbeatResponseData()
                        .setErrorCode(heartbeatError(error, data))
                        .setErrorMessage(KafkaErrors.message(error)));
    }

    private CompletionStage<ConsumerGroupHeartbeatResponseData> leave(
            ConsumerGroupHeartbeatRequestData data, KafkaRequest request) {
        boolean temporarily = data.memberEpoch() == STATIC_LEAVE_EPOCH;
        GroupRequestValidator.check(!temporarily || data.instanceId() != null, "instance_id", "is required");
        return groups.leave(data.groupId(), data.memberId(), temporarily, request.context())
                .thenApply(done -> new ConsumerGroupHeartbeatResponseData()
                        .setMemberId(data.memberId())
                        .setMemberEpoch(data.memberEpoch()));
    }

    private CompletionStage<ConsumerGroupHeartbeatResponseData> renew(
            ConsumerGroupHeartbeatRequestData data, KafkaRequest request) {
        GroupRequestValidator.check(!"".equals(data.instanceId()), "instance_id", "must not be empty");
        // From version 1 on, the consumer generates its id (KIP-1082).
        boolean needsId = request.version() == 0
                && data.memberEpoch() == 0
                && data.memberId().isEmpty();
        String memberId = needsId ? Uuid.randomUuid().toString() : data.memberId();
        // A null field is unchanged since the last heartbeat, so it must stay distinct from an empty one.
        var heartbeat = new ConsumerGroupApi.Heartbeat(
                data.groupId(),
                memberId,
                data.memberEpoch(),
                request.clientId(),
                GroupCalls.orEmpty(data.instanceId()),
                Optional.ofNullable(data.rackId()),
                Optional.of((long) data.rebalanceTimeoutMs()).filter(millis -> millis != UNCHANGED_TIMEOUT),
                Optional.ofNullable(data.subscribedTopicNames()),
                Optional.ofNullable(data.subscribedTopicRegex()),
                Optional.ofNullable(data.serverAssignor()),
                Optional.ofNullable(data.topicPartitions()).map(this::byTopicId),
                Optional.ofNullable(request.connectionState().get(ClientSoftware.class))
                        .filter(software -> HAVE_REQUEST_TIMEOUT.contains(software.name()))
                        .isPresent());
        return groups.heartbeat(heartbeat, request.context())
                .thenApply(renewal -> new ConsumerGroupHeartbeatResponseData()
                        .setMemberId(memberId)
                        .setMemberEpoch(renewal.epoch())
                        .setHeartbeatIntervalMs(renewal.heartbeatIntervalMillis())
                        .setAssignment(
                                renewal.assignment().map(this::assignment).orElse(null)));
    }

    /** Omits the topics of other clusters, which cannot have been assigned. */
    private Map<Long, List<Integer>> byTopicId(List<ConsumerGroupHeartbeatRequestData.TopicPartitions> owned) {
        Map<Long, List<Integer>> byId = new HashMap<>();
        owned.forEach(topic -> topicIds.toTopicId(topic.topicId())
                .ifPresent(id ->
                        byId.computeIfAbsent(id, absent -> new ArrayList<>()).addAll(topic.partitions())));
        return byId;
    }

    private ConsumerGroupHeartbeatResponseData.Assignment assignment(List<TopicPartitions> topics) {
        return new ConsumerGroupHeartbeatResponseData.Assignment()
                .setTopicPartitions(topics.stream()
                        .map(topic -> new ConsumerGroupHeartbeatResponseData.TopicPartitions()
                                .setTopicId(topicIds.toUuid(topic.getTopicId()))
                                .setPartitions(topic.getPartitionsList()))
                        .toList());
    }

    /**
     * A member that joins with an instance id in use gets UNRELEASED_INSTANCE_ID. With a later epoch, the same conflict
     * means that another instance has replaced the sender. A wrong epoch fences the member here, whereas the offset
     * APIs report it as stale.
     */
    private static short heartbeatError(ApiError error, ConsumerGroupHeartbeatRequestData data) {
        return switch (error) {
            case GroupError.InstanceIdInUse _ when data.memberEpoch() != 0 -> Errors.FENCED_INSTANCE_ID.code();
            case GroupError.FencedMemberEpoch _ -> Errors.FENCED_MEMBER_EPOCH.code();
            case RequestError.InvalidRequest invalid -> {
                Errors code = switch (invalid.field()) {
                    case "assignor" -> Errors.UNSUPPORTED_ASSIGNOR;
                    case "pattern" -> Errors.INVALID_REGULAR_EXPRESSION;
                    case ConsumerGroupApi.PROTOCOL_FIELD -> Errors.GROUP_ID_NOT_FOUND;
                    default -> Errors.INVALID_REQUEST;
                };
                yield code.code();
            }
            default -> GroupCalls.code(error);
        };
    }

    private CompletionStage<ConsumerGroupDescribeResponseData> describe(
            ConsumerGroupDescribeRequestData data, KafkaRequest request) {
        List<String> names = data.groupIds().stream().distinct().toList();
        if (names.size() > DESCRIBED_GROUPS_MAX) {
            throw new RequestError.InvalidRequest("group_ids", "must have at most " + DESCRIBED_GROUPS_MAX + " entries")
                    .asException();
        }
        return KafkaCalls.each(
                        request,
                        names.stream(),
                        (name, caller) -> KafkaCalls.call(
                                request,
                                () -> groups.describe(name, caller),
                                found -> found.map(state -> described(name, state, data, request))
                                        .orElseGet(() -> notFound(name)),
                                error -> new DescribedGroup()
                                        .setGroupId(name)
                                        .setErrorCode(GroupCalls.code(error))
                                        .setErrorMessage(KafkaErrors.message(error))))
                .thenApply(new ConsumerGroupDescribeResponseData()::setGroups);
    }

    /** The admin client reacts to this error by sending DescribeGroups. */
    private static DescribedGroup notFound(String name) {
        return new DescribedGroup()
                .setGroupId(name)
                .setErrorCode(Errors.GROUP_ID_NOT_FOUND.code())
                .setErrorMessage("The group is a classic group.");
    }

    private DescribedGroup described(
            String name,
            ConsumerGroupApi.ConsumerGroupState state,
            ConsumerGroupDescribeRequestData data,
            KafkaRequest request) {
        DescribedGroup group = new DescribedGroup()
                .setGroupId(name)
                .setGroupState(state.members().isEmpty() ? "Empty" : state.stable() ? "Stable" : "Reconciling")
                .setGroupEpoch(state.epoch())
                .setAssignmentEpoch(state.epoch())
                .setAssignorName(state.assignor())
                .setMembers(state.members().stream().map(this::member).toList());
        return data.includeAuthorizedOperations()
                ? group.setAuthorizedOperations(GroupCalls.authorizedOperations(access, name, request))
                : group;
    }

    private ConsumerGroupDescribeResponseData.Member member(ConsumerGroupApi.MemberState member) {
        return new ConsumerGroupDescribeResponseData.Member()
                .setMemberId(member.memberId())
                .setMemberEpoch(member.temporarilyLeft() ? STATIC_LEAVE_EPOCH : member.epoch())
                .setMemberType(member.classic() ? CLASSIC_MEMBER_TYPE : CONSUMER_MEMBER_TYPE)
                .setInstanceId(GroupCalls.orNull(member.instanceId()))
                .setRackId(GroupCalls.orNull(member.rack()))
                .setClientId(member.clientId())
                .setClientHost(member.clientHost().isEmpty() ? "" : "/" + member.clientHost())
                .setSubscribedTopicNames(member.topics())
                .setSubscribedTopicRegex(member.pattern())
                .setAssignment(described(member.assignment()))
                .setTargetAssignment(described(member.target()));
    }

    private ConsumerGroupDescribeResponseData.Assignment described(List<TopicPartitions> topics) {
        return new ConsumerGroupDescribeResponseData.Assignment()
                .setTopicPartitions(topics.stream()
                        .filter(topic -> !topic.getTopic().isEmpty())
                        .map(topic -> new ConsumerGroupDescribeResponseData.TopicPartitions()
                                .setTopicId(topicIds.toUuid(topic.getTopicId()))
                                .setTopicName(topic.getTopic())
                                .setPartitions(topic.getPartitionsList()))
                        .toList());
    }
}
