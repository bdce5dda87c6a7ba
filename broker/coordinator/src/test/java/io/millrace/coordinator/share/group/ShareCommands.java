package io.millrace.coordinator.share.group;

import static io.millrace.coordinator.share.protocol.ShareMessages.command;

import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareCommand.Action;
import io.millrace.coordinator.format.ShareCommand.LeaseAction;
import io.millrace.coordinator.format.ShareCommand.SubscribedTopic;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.node.security.RunAs;
import io.millrace.protocol.PartitionKey;
import java.util.List;
import java.util.Map;

/** Factories for the commands that tests send. */
public final class ShareCommands {

    private ShareCommands() {}

    public static SubscribedTopic subscribedTopic(String name, long id, int partitions) {
        return SubscribedTopic.newBuilder()
                .setName(name)
                .setId(id)
                .setPartitions(partitions)
                .build();
    }

    public static StoredShareMessage scannedMessage(MessageLocation at, long keyHash, long timestampMillis, int size) {
        return at.toStored()
                .setKeyHash(keyHash)
                .setTimestampMillis(timestampMillis)
                .setSizeBytes(size)
                .build();
    }

    public static ShareCommand.Builder heartbeat(
            String group, String member, List<SubscribedTopic> topics, RunAs runAs) {
        return command(group)
                .setNonce("n")
                .setHeartbeat(ShareCommand.Heartbeat.newBuilder()
                        .setMemberId(member)
                        .addAllTopics(topics)
                        .setRunAs(CommonMessages.encode(runAs)));
    }

    static ShareCommand.Builder leave(String group, String member) {
        return command(group).setLeave(ShareCommand.Leave.newBuilder().setMemberId(member));
    }

    public static ShareCommand.Builder endSession(String group, String member, long session, boolean disconnected) {
        return command(group)
                .setEndSession(ShareCommand.EndSession.newBuilder()
                        .setMemberId(member)
                        .setSessionId(session)
                        .setDisconnected(disconnected));
    }

    public static ShareCommand.Builder acquire(String group, String member, long topicId, int count, long session) {
        return command(group)
                .setAcquire(ShareCommand.Acquire.newBuilder()
                        .setMemberId(member)
                        .addTopicIds(topicId)
                        .setMessagesMax(count)
                        .setBytesMax(1_000)
                        .setSessionId(session));
    }

    /** Returns a poll that accepts key runs, and creates its group with SQS's defaults. */
    public static ShareCommand.Builder poll(String group, String member, SubscribedTopic topic, int count) {
        ShareCommand.Builder command =
                acquire(group, member, topic.getId(), count, 0).setNonce("n");
        command.getAcquireBuilder()
                .setAcceptsKeyRuns(true)
                .getPollBuilder()
                .setTopic(topic)
                .putNewGroupSettings("defaults", "sqs");
        return command;
    }

    public static LeaseAction.Builder leaseAction(PartitionKey partition, List<Long> offsets, Action action) {
        return LeaseAction.newBuilder()
                .setPartition(CommonMessages.encode(partition))
                .addAllOffsets(offsets)
                .setAction(action);
    }

    public static ShareCommand.Builder settle(String group, String member, LeaseAction.Builder action) {
        return command(group)
                .setSettle(ShareCommand.Settle.newBuilder().setMemberId(member).addActions(action));
    }

    public static ShareCommand.Builder alter(String group, Map<String, String> changes) {
        return command(group)
                .setNonce("n")
                .setAlter(ShareCommand.Alter.newBuilder().putAllChanges(changes));
    }

    public static ShareCommand.Builder describe(String group) {
        return command(group).setDescribe(ShareCommand.Describe.getDefaultInstance());
    }

    public static ShareCommand.Builder findReaders(PartitionKey partition) {
        ShareCommand.Builder command = ShareCommand.newBuilder();
        command.getFindReadersBuilder().addQueriesBuilder().setPartition(CommonMessages.encode(partition));
        return command;
    }

    public static ShareCommand.Builder findFinished(String group, PartitionKey partition) {
        ShareCommand.Builder command = ShareCommand.newBuilder();
        command.getFindFinishedBuilder()
                .addQueriesBuilder()
                .setGroup(group)
                .setPartition(CommonMessages.encode(partition));
        return command;
    }

    static ShareCommand.Builder delete(String group) {
        return command(group).setDelete(ShareCommand.Delete.getDefaultInstance());
    }

    public static ShareCommand.StartOffsets startOffsets(SubscribedTopic topic, Map<Integer, Long> offsets) {
        return ShareCommand.StartOffsets.newBuilder()
                .setTopic(topic)
                .putAllOffsets(offsets)
                .build();
    }

    public static ShareCommand.Builder reset(String group, List<ShareCommand.StartOffsets> starts, List<Long> removed) {
        return command(group)
                .setReset(ShareCommand.Reset.newBuilder().addAllStarts(starts).addAllRemovedTopicIds(removed));
    }

    public static ShareCommand.Builder purge(String group, SubscribedTopic topic, Map<Integer, Long> ends) {
        return command(group).setPurge(startOffsets(topic, ends));
    }

    static ShareCommand.Builder resolveDeadLetters(
            String group, long topicId, long deadLetterTopicId, long endOffset, boolean redrive) {
        return command(group)
                .setResolveDeadLetters(ShareCommand.ResolveDeadLetters.newBuilder()
                        .setTopicId(topicId)
                        .setDeadLetterTopicId(deadLetterTopicId)
                        .setEndOffset(endOffset)
                        .setRedrive(redrive));
    }
}
