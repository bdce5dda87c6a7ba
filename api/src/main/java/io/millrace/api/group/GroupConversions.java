package io.millrace.api.group;

import io.millrace.api.request.RequestContext;
import io.millrace.coordinator.group.GroupCoordinatorClient;
import io.millrace.coordinator.group.state.GroupReply;
import io.millrace.coordinator.group.state.Member;
import io.millrace.coordinator.group.state.MemberSettings;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.CommittedOffset;
import io.millrace.protocol.v1.DescribeGroupResponse;
import io.millrace.protocol.v1.GroupMember;
import io.millrace.protocol.v1.GroupPartition;
import io.millrace.protocol.v1.GroupState;
import io.millrace.protocol.v1.GroupSummary;
import io.millrace.protocol.v1.HeartbeatResponse;
import io.millrace.protocol.v1.ListGroupsResponse;
import io.millrace.protocol.v1.OffsetReset;
import io.millrace.protocol.v1.ResetOffsetsRequest;
import io.millrace.protocol.v1.TopicPartitions;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/** Conversions from group state to protobuf messages. */
final class GroupConversions {
    private GroupConversions() {}

    static HeartbeatResponse heartbeat(GroupReply.Assigned assigned) {
        return HeartbeatResponse.newBuilder()
                .setMemberEpoch(assigned.memberEpoch())
                .addAllAssignment(partitions(assigned.assignment(), assigned.topicNames()))
                .setHeartbeatIntervalMillis((int) assigned.heartbeatIntervalMillis())
                .setSessionTimeoutMillis((int) assigned.sessionTimeoutMillis())
                .setRebalanceTimeoutMillis((int) assigned.rebalanceTimeoutMillis())
                .build();
    }

    static MemberSettings.Subscriber subscriber(RequestContext caller) {
        return new MemberSettings.Subscriber(
                caller.principal().name(),
                caller.connection().remoteAddress().getAddress().getHostAddress());
    }

    static Map<String, Object> auditDetails(ResetOffsetsRequest request) {
        return Map.of(
                "to",
                switch (request.getToCase()) {
                    case OFFSET -> "offset " + request.getOffset();
                    case TIMESTAMP_MILLIS -> "timestamp " + request.getTimestampMillis();
                    default -> request.getToCase().name().toLowerCase(Locale.ROOT);
                },
                "partitions",
                request.getPartitionsList().stream()
                        .map(of -> of.getTopic() + " " + of.getPartitionsList())
                        .toList());
    }

    static List<TopicPartitions> partitions(Collection<PartitionKey> partitions, SortedMap<Long, String> names) {
        SortedMap<Long, TopicPartitions.Builder> byTopic = new TreeMap<>();
        for (PartitionKey partition : partitions) {
            byTopic.computeIfAbsent(
                            partition.topicId(),
                            id -> TopicPartitions.newBuilder().setTopicId(id).setTopic(names.getOrDefault(id, "")))
                    .addPartitions(partition.partition());
        }
        return byTopic.values().stream().map(TopicPartitions.Builder::build).toList();
    }

    static CommittedOffset offset(GroupReply.OffsetEntry offset, SortedMap<Long, String> names) {
        PartitionKey partition = offset.partition();
        return CommittedOffset.newBuilder()
                .setTopic(names.getOrDefault(partition.topicId(), ""))
                .setTopicId(partition.topicId())
                .setPartition(partition.partition())
                .setOffset(offset.committed().offset())
                .setMetadata(offset.committed().metadata())
                .build();
    }

    static ListGroupsResponse list(List<GroupCoordinatorClient.CoordinatorGroups> coordinators) {
        List<GroupSummary> groups = new ArrayList<>();
        for (GroupCoordinatorClient.CoordinatorGroups coordinator : coordinators) {
            for (GroupReply.Summary group : coordinator.groups()) {
                groups.add(GroupSummary.newBuilder()
                        .setGroup(group.group())
                        .setState(state(group.state()))
                        .setMembers(group.members())
                        .setProtocol(group.protocol())
                        .setCoordinatorPartition(coordinator.partition())
                        .build());
            }
        }
        groups.sort(Comparator.comparing(GroupSummary::getGroup));
        return ListGroupsResponse.newBuilder().addAllGroups(groups).build();
    }

    static DescribeGroupResponse description(GroupCoordinatorClient.Description description, int coordinatorPartition) {
        GroupReply.Described group = description.group();
        DescribeGroupResponse.Builder builder = DescribeGroupResponse.newBuilder()
                .setGroup(group.group())
                .setState(state(group.state()))
                .setEpoch(group.epoch())
                .setProtocol(group.protocol())
                .setAssignor(group.assignor())
                .setCoordinatorPartition(coordinatorPartition);
        group.members().forEach((id, member) -> builder.addMembers(member(id, member, group.topicNames())));
        description.partitions().forEach(partition -> builder.addPartitions(partition(partition)));
        return builder.build();
    }

    private static GroupMember member(String id, Member member, SortedMap<Long, String> names) {
        MemberSettings membership = member.settings();
        return GroupMember.newBuilder()
                .setMemberId(id)
                .setMemberEpoch(member.epoch())
                .setSubscription(io.millrace.protocol.v1.MemberSubscription.newBuilder()
                        .addAllTopics(membership.topics())
                        .setPattern(membership.pattern())
                        .setInstanceId(membership.instanceId())
                        .setRack(membership.rack())
                        .setAssignor(membership.assignor())
                        .setSessionTimeoutMillis((int) membership.sessionTimeoutMillis())
                        .setRebalanceTimeoutMillis((int) membership.rebalanceTimeoutMillis()))
                .addAllAssignment(partitions(member.ownedSince().keySet(), names))
                .addAllRevoking(partitions(member.revokingSince().keySet(), names))
                .setTemporarilyLeft(member.temporarilyLeft())
                .build();
    }

    private static GroupPartition partition(GroupCoordinatorClient.ConsumedPartition partition) {
        GroupPartition.Builder builder = GroupPartition.newBuilder()
                .setTopic(partition.topic())
                .setTopicId(partition.partition().topicId())
                .setPartition(partition.partition().partition());
        partition.owner().ifPresent(builder::setMemberId);
        partition.committed().ifPresent(committed -> builder.setCommittedOffset(committed.offset())
                .setMetadata(committed.metadata()));
        partition.range().ifPresent(range -> builder.setEarliestOffset(range.earliest())
                .setLatestOffset(range.latest()));
        partition.lag().ifPresent(builder::setLag);
        return builder.build();
    }

    static OffsetReset reset(GroupCoordinatorClient.Reset reset) {
        OffsetReset.Builder builder = OffsetReset.newBuilder()
                .setTopic(reset.partition().topic())
                .setPartition(reset.partition().partition())
                .setAfter(reset.after());
        reset.before().ifPresent(builder::setBefore);
        return builder.build();
    }

    private static GroupState state(GroupReply.State state) {
        return switch (state) {
            case EMPTY -> GroupState.GROUP_STATE_EMPTY;
            case REBALANCING -> GroupState.GROUP_STATE_REBALANCING;
            case STABLE -> GroupState.GROUP_STATE_STABLE;
        };
    }
}
