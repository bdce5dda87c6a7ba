package io.millrace.api.group;

import io.millrace.api.request.RequestContext;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.StoredOffset;
import io.millrace.coordinator.group.GroupCoordinatorClient;
import io.millrace.coordinator.group.state.GroupMessages;
import io.millrace.coordinator.group.state.Member;
import io.millrace.coordinator.group.state.MemberSettings;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.CommittedOffset;
import io.millrace.protocol.v1.DescribeGroupResponse;
import io.millrace.protocol.v1.GroupMember;
import io.millrace.protocol.v1.GroupPartition;
import io.millrace.protocol.v1.GroupSummary;
import io.millrace.protocol.v1.ListGroupsResponse;
import io.millrace.protocol.v1.OffsetReset;
import io.millrace.protocol.v1.ResetOffsetsRequest;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** Conversions from group state to protobuf messages. */
final class GroupConversions {
    private GroupConversions() {}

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

    static CommittedOffset offset(StoredOffset offset, Map<Long, String> names) {
        PartitionKey partition = GroupMessages.partitionOf(offset);
        return CommittedOffset.newBuilder()
                .setTopic(names.getOrDefault(partition.topicId(), ""))
                .setTopicId(partition.topicId())
                .setPartition(partition.partition())
                .setOffset(offset.getOffset())
                .setMetadata(offset.getMetadata())
                .build();
    }

    static ListGroupsResponse list(List<GroupCoordinatorClient.CoordinatorGroups> coordinators) {
        List<GroupSummary> groups = new ArrayList<>();
        for (GroupCoordinatorClient.CoordinatorGroups coordinator : coordinators) {
            for (GroupReply.Summary group : coordinator.groups()) {
                groups.add(GroupSummary.newBuilder()
                        .setGroup(group.getGroup())
                        .setState(group.getState())
                        .setMembers(group.getMembers())
                        .setProtocol(group.getProtocol())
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
                .setGroup(group.getGroup())
                .setState(group.getState())
                .setEpoch(group.getEpoch())
                .setProtocol(group.getProtocol())
                .setAssignor(group.getAssignor())
                .setCoordinatorPartition(coordinatorPartition);
        Member.byId(group.getMembersList())
                .forEach((id, member) -> builder.addMembers(member(id, member, group.getTopicNamesMap())));
        description.partitions().forEach(partition -> builder.addPartitions(partition(partition)));
        return builder.build();
    }

    private static GroupMember member(String id, Member member, Map<Long, String> names) {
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
                .addAllAssignment(GroupMessages.byTopic(member.ownedSince().keySet(), names))
                .addAllRevoking(GroupMessages.byTopic(member.revokingSince().keySet(), names))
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
}
