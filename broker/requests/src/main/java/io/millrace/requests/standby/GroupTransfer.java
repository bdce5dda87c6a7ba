package io.millrace.requests.standby;

import static io.millrace.requests.group.GroupRequestValidator.check;

import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.StoredOffset;
import io.millrace.coordinator.group.state.GroupMessages;
import io.millrace.coordinator.group.state.OffsetAndMetadata;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.GroupTimeouts;
import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.protocol.v1.StateEntry;
import io.millrace.protocol.v1.StateItem;
import io.millrace.requests.metadata.TopicLookup;
import java.util.concurrent.CompletionStage;
import java.util.stream.LongStream;

/** The copy of consumer groups. An item has an entry with the offsets, and one with the timeouts if any are set. */
record GroupTransfer(TopicLookup topics) implements ItemTransfer {

    @Override
    public StateItem.Kind kind() {
        return StateItem.Kind.GROUP;
    }

    @Override
    public CompletionStage<StateItem> read(FencedCalls calls, StateItem request) {
        String name = request.getName();
        var command = GroupCommand.newBuilder()
                .setFetchOffsets(GroupCommand.FetchOffsets.newBuilder().setGroup(name));
        return calls.send(name, command, GroupReply.parser())
                .thenApply(reply -> reply.hasRejected()
                        ? ItemTransfer.refused(reply.getRejected())
                        : itemOf(name, reply.getOffsets()));
    }

    @Override
    public CompletionStage<?> write(FencedCalls calls, StateItem request) {
        String name = request.getName();
        StateEntry entry = ItemTransfer.entryOf(request);
        check(
                request.getEntriesCount() == 0 || request.getRemovedOffsetsCount() == 0,
                "entries",
                "exclude removed_offsets");
        GroupCommand.Builder command = GroupCommand.newBuilder().setDelete(name);
        for (PartitionCommit offset : request.getRemovedOffsetsList()) {
            command.getDeleteOffsetsBuilder().setGroup(name).addPartitions(CommonMessages.encode(keyOf(offset)));
        }
        for (PartitionCommit offset : entry.getOffsets().getOffsetsList()) {
            var position = new OffsetAndMetadata(offset.getOffset(), offset.getMetadata());
            command.getCommitBuilder()
                    .setGroup(name)
                    .setAllowRewind(true)
                    .setIsCopy(true)
                    .addOffsets(GroupMessages.partitionOffset(keyOf(offset), offset.getTopic(), position));
        }
        if (entry.hasGroupTimeouts()) {
            GroupTimeouts timeouts = entry.getGroupTimeouts();
            check(
                    LongStream.of(timeouts.getSessionMillis(), timeouts.getHeartbeatMillis())
                            .allMatch(it -> it >= 0 && it < Integer.MAX_VALUE),
                    "timeouts",
                    "must be from 0 to 2^31 - 2 ms");
            // The original cluster has already compared the heartbeat interval with its default session timeout.
            command.getConfigureBuilder()
                    .setGroup(name)
                    .setSessionMillis(timeouts.getSessionMillis())
                    .setHeartbeatMillis(timeouts.getHeartbeatMillis())
                    .getDefaultsBuilder()
                    .setSessionMillis(Integer.MAX_VALUE);
        }
        return calls.send(name, command, GroupReply.parser(), GroupReply::getRejected);
    }

    private static StateItem itemOf(String name, GroupReply.Offsets group) {
        StateItem.Builder item = StateItem.newBuilder();
        var commit = item.addEntriesBuilder().getOffsetsBuilder().setGroup(name);
        for (StoredOffset offset : group.getOffsetsList()) {
            PartitionKey key = GroupMessages.partitionOf(offset);
            String topic = group.getTopicNamesOrDefault(key.topicId(), "");
            if (OffsetAndMetadata.of(offset).isPosition() && !topic.isEmpty()) {
                commit.addOffsetsBuilder()
                        .setTopic(topic)
                        .setPartition(key.partition())
                        .setOffset(offset.getOffset())
                        .setMetadata(offset.getMetadata());
            }
        }
        if (group.getTimeouts().getSerializedSize() > 0) {
            item.addEntriesBuilder()
                    .getGroupTimeoutsBuilder()
                    .setGroup(name)
                    .setSessionMillis(group.getTimeouts().getSessionMillis())
                    .setHeartbeatMillis(group.getTimeouts().getHeartbeatMillis());
        }
        return item.build();
    }

    private PartitionKey keyOf(PartitionCommit offset) {
        return topics.partition(topics.topic(offset.getTopic()), offset.getPartition())
                .key();
    }
}
