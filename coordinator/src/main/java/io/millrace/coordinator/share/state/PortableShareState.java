package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.format.StoredShareMessages;
import io.millrace.node.error.ApiError;
import io.millrace.protocol.PartitionKey;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * A part of a share group's state that can move to another cluster. It has no members, leases or writes in flight.
 * {@code backup.proto} describes the fields.
 */
public record PortableShareState(Map<String, String> settings, List<Cursor> cursors, List<Unfinished> messages) {
    public static final int MESSAGES_MAX = 1_000;

    /** @param deadLetterTopicId 0 unless this is a redrive cursor */
    public record Cursor(
            PartitionKey key,
            long deadLetterTopicId,
            long position,
            long deadLettered,
            long redriveEnd,
            long resolvedEnd,
            List<Long> redrivenOffsets) {
        private static Cursor of(StoredCursor stored) {
            return new Cursor(
                    ShareGroupState.keyOf(stored),
                    stored.getDeadLetterTopicId(),
                    stored.getPosition(),
                    stored.getDeadLettered(),
                    stored.getEndOffset(),
                    stored.getResolvedOffset(),
                    stored.getRedrivenOffsetsList());
        }

        private StoredCursor.Builder toStored() {
            return StoredCursor.newBuilder()
                    .setTopicId(key.topicId())
                    .setPartition(key.partition())
                    .setDeadLetterTopicId(deadLetterTopicId)
                    .setPosition(position)
                    .setDeadLettered(deadLettered)
                    .setEndOffset(redriveEnd)
                    .setResolvedOffset(resolvedEnd)
                    .addAllRedrivenOffsets(redrivenOffsets);
        }
    }

    public record Unfinished(
            MessageLocation location,
            long keyHash,
            long timestampMillis,
            int sizeBytes,
            int deliveries,
            long retryAtMillis,
            Optional<String> failure) {
        private static Unfinished of(TrackedMessage message) {
            Status status = message.status();
            return new Unfinished(
                    message.location(),
                    message.stored.getKeyHash(),
                    message.stored.getTimestampMillis(),
                    message.stored.getSizeBytes(),
                    message.delivery.getCount() - (status == Status.LEASED ? 1 : 0),
                    status == Status.DELAYED ? message.delivery.getRetryAtMillis() : 0,
                    status == Status.FAILED || status == Status.WRITING
                            ? Optional.of(message.delivery.getReason())
                            : Optional.empty());
        }

        private StoredShareMessage.Builder toStored() {
            Status unlessFailed = retryAtMillis > 0 ? Status.DELAYED : Status.AVAILABLE;
            return StoredShareMessage.newBuilder()
                    .setTopicId(location.partition().topicId())
                    .setPartition(location.partition().partition())
                    .setOffset(location.offset())
                    .setDeadLetterTopicId(location.deadLetterTopicId())
                    .setDeadLetterOffset(location.deadLetterOffset())
                    .setKeyHash(keyHash)
                    .setTimestampMillis(timestampMillis)
                    .setSizeBytes(sizeBytes)
                    .setDelivery(StoredDelivery.newBuilder()
                            .setStatus(failure.isPresent() ? Status.FAILED : unlessFailed)
                            .setCount(deliveries)
                            .setRetryAtMillis(retryAtMillis)
                            .setReason(failure.orElse("")));
        }
    }

    static ShareReply export(ShareGroupState state, long afterSequence) {
        List<TrackedMessage> page = state.messages.tailMap(afterSequence, false).values().stream()
                .limit(MESSAGES_MAX)
                .toList();
        return new ShareReply.Exported(
                new PortableShareState(
                        state.header.getOverridesMap(),
                        state.cursors.values().stream().map(Cursor::of).toList(),
                        page.stream().map(Unfinished::of).toList()),
                page.isEmpty() ? afterSequence : page.get(page.size() - 1).sequence(),
                state.messages.isEmpty() ? 0 : state.messages.lastKey());
    }

    /**
     * Adds the messages and cursors of the topics in which the group has no start offsets yet. It also replaces the
     * settings of a Kafka group that has none at all, because Kafka's defaults would discard the failed messages.
     */
    ShareReply addTo(ShareGroupState state, ShareLimits limits) {
        Set<Long> consumed = state.cursors.values().stream()
                .filter(it -> it.getPosition() != ShareEffect.UNDECIDED)
                .map(StoredCursor::getTopicId)
                .collect(Collectors.toSet());
        List<Cursor> newCursors = cursors.stream()
                .filter(it -> !consumed.contains(it.key().topicId()))
                .toList();
        Map<MessageLocation, Unfinished> newMessages = new LinkedHashMap<>();
        messages.stream()
                .filter(it -> !consumed.contains(it.location().partition().topicId()))
                .forEach(it -> newMessages.put(it.location(), it));
        state.messages.values().forEach(tracked -> newMessages.remove(tracked.location()));
        long addedCursors = newCursors.stream()
                .filter(it -> !state.cursors.containsKey(it.key()))
                .count();
        // Each topic can have a redrive cursor in addition to those of its partitions.
        if (state.cursors.size() + addedCursors > 2L * limits.partitionsMax()
                || state.messages.size() + newMessages.size() > limits.groupTrackedMax()) {
            return new ShareReply.Rejected(new ApiError.PolicyViolation("the share group would have more than "
                    + limits.partitionsMax() + " partitions or " + limits.groupTrackedMax() + " unfinished messages"));
        }
        if (state.settings.kafkaDefaults() && consumed.isEmpty() && state.messages.isEmpty()) {
            state.write(state.header.toBuilder()
                    .clearSettingsOnly()
                    .clearLeftByDelete()
                    .clearOverrides()
                    .putAllOverrides(new TreeMap<>(settings)));
        }
        StoredShareMessages.Builder added = StoredShareMessages.newBuilder();
        long sequence = state.messages.isEmpty() ? 0 : state.messages.lastKey();
        for (Unfinished message : newMessages.values()) {
            added.addMessages(message.toStored().setSequence(++sequence));
        }
        state.write(ShareGroupState.newRecord().setMessages(added));
        newCursors.forEach(cursor -> state.write(cursor.toStored()));
        return new ShareReply.Imported(!settings.equals(state.header.getOverridesMap())
                || cursors.stream().anyMatch(it -> !it.toStored().build().equals(state.cursors.get(it.key()))));
    }
}
