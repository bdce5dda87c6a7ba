package io.millrace.coordinator.group.state;

import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.format.EncodedError;
import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.StoredMarker;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.errors.ApiError;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.HeartbeatResponse;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Short forms of the group coordinator's messages, for tests. */
public final class GroupFixtures {
    private GroupFixtures() {}

    public static GroupCommand leave(String group, String member, boolean retain) {
        return GroupCommand.newBuilder()
                .setLeave(GroupCommand.Leave.newBuilder()
                        .setGroup(group)
                        .setMemberId(member)
                        .setRetainAssignment(retain))
                .build();
    }

    public static GroupCommand classic(String group, ClassicCommand command) {
        return GroupCommand.newBuilder()
                .setClassic(GroupCommand.Classic.newBuilder().setGroup(group).setCommand(command))
                .build();
    }

    public static GroupCommand endTransaction(String group, long producerId, long number, boolean commit) {
        return GroupCommand.newBuilder()
                .setEndTransaction(GroupCommand.EndTransaction.newBuilder()
                        .setGroup(group)
                        .setProducerId(producerId)
                        .setTransactionNumber(number)
                        .setCommit(commit))
                .build();
    }

    public static GroupCommand describe(String group) {
        return GroupCommand.newBuilder().setDescribe(group).build();
    }

    public static GroupCommand delete(String group) {
        return GroupCommand.newBuilder().setDelete(group).build();
    }

    public static GroupCommand fetchOffsets(String group, String member, long epoch, boolean stable) {
        return GroupCommand.newBuilder()
                .setFetchOffsets(GroupCommand.FetchOffsets.newBuilder()
                        .setGroup(group)
                        .setMemberId(member)
                        .setEpoch(epoch)
                        .setRequireStable(stable))
                .build();
    }

    public static GroupCommand fetchOffsets(String group, String member, long epoch) {
        return fetchOffsets(group, member, epoch, false);
    }

    public static GroupCommand listGroups() {
        return GroupCommand.newBuilder()
                .setListGroups(StoredMarker.getDefaultInstance())
                .build();
    }

    public static GroupCommand listPending() {
        return GroupCommand.newBuilder()
                .setListPending(StoredMarker.getDefaultInstance())
                .build();
    }

    public static GroupCommand heartbeat(
            String group, String member, long epoch, Optional<MemberSettings> settings, Set<PartitionKey> owned) {
        var heartbeat = GroupCommand.Heartbeat.newBuilder()
                .setGroup(group)
                .setMemberId(member)
                .setEpoch(epoch)
                .addAllOwned(GroupMessages.refs(owned));
        settings.ifPresent(it -> heartbeat.setSettings(it.toStored()));
        return GroupCommand.newBuilder().setHeartbeat(heartbeat).build();
    }

    public static GroupCommand.ConsumerHeartbeat settingsChanges(
            String instanceId, Optional<Long> rebalanceMillis, Optional<Set<String>> topics, Optional<String> pattern) {
        var changes = GroupCommand.ConsumerHeartbeat.newBuilder().setInstanceId(instanceId);
        rebalanceMillis.ifPresent(changes::setRebalanceTimeoutMillis);
        topics.ifPresent(names -> changes.getTopicsBuilder().addAllNames(names));
        pattern.ifPresent(changes::setPattern);
        return changes.build();
    }

    public static GroupCommand consumerHeartbeat(
            String group,
            String member,
            long epoch,
            String clientId,
            MemberSettings.Subscriber client,
            long sessionMillis,
            GroupCommand.ConsumerHeartbeat changes,
            Optional<Set<PartitionKey>> owned) {
        var heartbeat = changes.toBuilder()
                .setGroup(group)
                .setMemberId(member)
                .setEpoch(epoch)
                .setClientId(clientId)
                .setClient(client.toStored())
                .setSessionTimeoutMillis(sessionMillis);
        owned.ifPresent(keys -> heartbeat.getOwnedBuilder().addAllPartitions(GroupMessages.refs(keys)));
        return GroupCommand.newBuilder().setConsumerHeartbeat(heartbeat).build();
    }

    public static GroupCommand commit(
            String group, String member, long epoch, List<GroupCommand.PartitionOffset> offsets, boolean rewind) {
        return GroupCommand.newBuilder()
                .setCommit(GroupCommand.Commit.newBuilder()
                        .setGroup(group)
                        .setMemberId(member)
                        .setEpoch(epoch)
                        .addAllOffsets(offsets)
                        .setAllowRewind(rewind))
                .build();
    }

    public static GroupCommand kafkaCommit(GroupCommand commit, String instanceId) {
        return GroupCommand.newBuilder()
                .setKafkaCommit(GroupCommand.KafkaCommit.newBuilder()
                        .setCommit(commit.getCommit())
                        .setInstanceId(instanceId))
                .build();
    }

    public static GroupCommand transactionalCommit(
            GroupCommand commit, Optional<String> kafkaInstanceId, long producerId, long number, boolean forAnyMember) {
        var request = GroupCommand.TransactionalCommit.newBuilder()
                .setCommit(commit.getCommit())
                .setProducerId(producerId)
                .setTransactionNumber(number)
                .setForAnyMember(forAnyMember);
        kafkaInstanceId.ifPresent(request::setKafkaInstanceId);
        return GroupCommand.newBuilder().setTransactionalCommit(request).build();
    }

    /** Returns the content of a reply. Unlike a getter, it fails if the reply has another type. */
    public static <T> T expect(com.google.protobuf.Message reply, Class<T> type) {
        return type.cast(reply.getAllFields().values().iterator().next());
    }

    public static List<PartitionKey> assignment(HeartbeatResponse assigned) {
        return assigned.getAssignmentList().stream()
                .flatMap(topic ->
                        topic.getPartitionsList().stream().map(number -> new PartitionKey(topic.getTopicId(), number)))
                .toList();
    }

    public static Optional<Long> offsetOf(GroupReply.CommitOutcome outcome) {
        return outcome.hasOffset() ? Optional.of(outcome.getOffset()) : Optional.empty();
    }

    public static Optional<ApiError> errorOf(GroupReply.CommitOutcome outcome) {
        return outcome.hasError() ? Optional.of(CommonMessages.decode(outcome.getError())) : Optional.empty();
    }

    public static ApiError errorOf(GroupReply reply) {
        return CommonMessages.decode(expect(reply, EncodedError.class));
    }
}
