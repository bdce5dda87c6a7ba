package io.millrace.requests.group;

import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.StoredMember;
import io.millrace.coordinator.format.StoredOffset;
import io.millrace.coordinator.group.GroupCoordinatorClient;
import io.millrace.coordinator.group.state.GroupMessages;
import io.millrace.coordinator.group.state.Member;
import io.millrace.coordinator.group.state.MemberSettings;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.CommittedOffset;
import io.millrace.protocol.v1.DescribeGroupResponse;
import io.millrace.protocol.v1.GroupMember;
import io.millrace.protocol.v1.OffsetReset;
import io.millrace.requests.request.RequestContext;
import java.util.Map;

/** Conversions from group state to protobuf messages. */
final class GroupConversions {
    private GroupConversions() {}

    static MemberSettings.Subscriber subscriber(RequestContext caller) {
        return new MemberSettings.Subscriber(caller.principal().name(), caller.host());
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

    static DescribeGroupResponse description(GroupCoordinatorClient.Description description, int coordinatorPartition) {
        GroupReply.Described group = description.group();
        DescribeGroupResponse.Builder builder = DescribeGroupResponse.newBuilder()
                .setGroup(group.getGroup())
                .setState(group.getState())
                .setEpoch(group.getEpoch())
                .setProtocol(group.getProtocol())
                .setAssignor(group.getAssignor())
                .setCoordinatorPartition(coordinatorPartition);
        group.getMembersList().forEach(member -> builder.addMembers(member(member, group.getTopicNamesMap())));
        return builder.addAllPartitions(description.partitions()).build();
    }

    private static GroupMember member(StoredMember stored, Map<Long, String> names) {
        Member member = Member.of(stored);
        return GroupMember.newBuilder()
                .setMemberId(stored.getMemberId())
                .setMemberEpoch(member.epoch())
                .setSubscription(io.millrace.protocol.v1.MemberSubscription.newBuilder()
                        .addAllTopics(stored.getTopicsList())
                        .setPattern(stored.getPattern())
                        .setInstanceId(stored.getInstanceId())
                        .setRack(stored.getRack())
                        .setAssignor(stored.getAssignor())
                        .setSessionTimeoutMillis((int) stored.getSessionTimeoutMillis())
                        .setRebalanceTimeoutMillis((int) stored.getRebalanceTimeoutMillis()))
                .addAllAssignment(GroupMessages.byTopic(member.ownedSince().keySet(), names))
                .addAllRevoking(GroupMessages.byTopic(member.revokingSince().keySet(), names))
                .setTemporarilyLeft(member.temporarilyLeft())
                .setClientId(member.clientId())
                .setClientHost(member.clientHost())
                .build();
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
