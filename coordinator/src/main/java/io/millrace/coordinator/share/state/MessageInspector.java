package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.share.state.ShareReply.Stage;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;

/** The read-only queries about the messages of one group. They take linear time in the number of tracked messages. */
final class MessageInspector {
    private final ShareGroupState state;
    private final UnaryOperator<String> clientIds;

    /** @param clientIds maps a member id to the consumer's name, or to an empty string */
    MessageInspector(ShareGroupState state, UnaryOperator<String> clientIds) {
        this.state = state;
        this.clientIds = clientIds;
    }

    /** Returns empty if the group does not consume the partition. */
    Optional<ShareReply.GroupTrace> trace(PartitionKey partition, long offset) {
        StoredCursor cursor = state.cursors.get(partition);
        if (cursor == null) {
            return Optional.empty();
        }
        StoredCursor redrive = state.cursors.getOrDefault(
                new PartitionKey(partition.topicId(), ScanPlanner.REDRIVE_PARTITION),
                StoredCursor.getDefaultInstance());
        return Optional.of(new ShareReply.GroupTrace(
                state.name,
                state.damaged,
                state.header.getPaused(),
                cursor.getPosition() > offset,
                state.settings.filter(),
                state.settings.readCommitted(),
                !state.settings.deadLetters(),
                cursor.getDeadLettered(),
                ShareReply.RedriveProgress.of(redrive),
                state.messages.values().stream()
                        .filter(message -> message.stored.getOffset() == offset
                                && message.partition().equals(partition))
                        .findFirst()
                        .map(this::describe)));
    }

    /** Lists the blocked messages last, because one failing key can have thousands of them. */
    ShareReply list(int limit) {
        List<TrackedMessage> active = new ArrayList<>();
        List<TrackedMessage> blocked = new ArrayList<>();
        for (TrackedMessage message : state.messages.values()) {
            Stage stage = stageOf(message);
            List<TrackedMessage> list = stage == Stage.BLOCKED ? blocked : active;
            if (stage != Stage.AVAILABLE && list.size() <= limit) {
                list.add(message);
            }
        }
        active.addAll(blocked);
        return new ShareReply.MessagesListed(
                active.stream().limit(limit).map(this::describe).toList(), active.size() > limit);
    }

    private Stage stageOf(TrackedMessage message) {
        return switch (message.status()) {
            case LEASED -> Stage.LEASED;
            case DELAYED -> Stage.RETRYING;
            case FAILED, WRITING -> Stage.DEAD_LETTERING;
            default -> state.index().oldestWithKeyOf(message).equals(message) ? Stage.AVAILABLE : Stage.BLOCKED;
        };
    }

    private ShareReply.UnfinishedMessage describe(TrackedMessage message) {
        TrackedMessage oldest = state.index().oldestWithKeyOf(message); // building the index also sets dueMillis
        Stage stage = stageOf(message);
        return new ShareReply.UnfinishedMessage(
                message.location(),
                stage,
                message.delivery.getCount(),
                ShareContext.memberIdOf(message.delivery.getMemberId()),
                clientIds.apply(message.delivery.getMemberId()),
                stage == Stage.LEASED ? message.dueMillis : message.delivery.getRetryAtMillis(),
                stage == Stage.BLOCKED ? Optional.of(oldest.location()) : Optional.empty(),
                message.delivery.getReason());
    }
}
