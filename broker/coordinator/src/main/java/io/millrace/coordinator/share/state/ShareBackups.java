package io.millrace.coordinator.share.state;

import static io.millrace.coordinator.share.state.ShareMessages.rejected;
import static io.millrace.coordinator.share.state.ShareMessages.reply;

import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.SharePortableState;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.format.StoredShareMessages;
import io.millrace.node.error.RequestError;
import io.millrace.protocol.v1.ImportStateResponse;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** The export and import of a share group's state, in pages. {@code backup.proto} describes how they are combined. */
public final class ShareBackups {
    public static final int MESSAGES_MAX = 1_000;

    private ShareBackups() {}

    static ShareReply export(ShareGroupState state, ShareCommand.Export request) {
        long after = request.getAfterSequence();
        var exported = ShareReply.Exported.newBuilder().setPageEnd(after).setGroupEnd(state.lastSequence());
        var page = SharePortableState.newBuilder()
                .putAllSettings(state.header.getOverridesMap())
                .addAllCursors(state.cursors.values());
        state.messages.stream()
                .dropWhile(message -> message.sequence() <= after)
                .limit(MESSAGES_MAX)
                .forEach(message -> {
                    page.addMessages(message.stored.toBuilder().setDelivery(portableDelivery(message)));
                    exported.setPageEnd(message.sequence());
                });
        return reply().setExported(exported.setState(page)).build();
    }

    /** Undoes a lease or a write in flight, because neither can end in another cluster. */
    private static StoredDelivery.Builder portableDelivery(TrackedMessage message) {
        return switch (message.status()) {
            case LEASED -> message.next(Status.AVAILABLE).setCount(message.delivery.getCount() - 1);
            case DELAYED -> message.delivery.toBuilder();
            case FAILED, WRITING -> message.next(Status.FAILED).setReason(message.delivery.getReason());
            case AVAILABLE, FINISHED, UNRECOGNIZED -> message.next(Status.AVAILABLE);
        };
    }

    /**
     * Adds the messages and cursors of the topics in which the group has no start offsets yet. It also replaces the
     * settings of a Kafka group that has none at all, because Kafka's defaults would discard the failed messages.
     */
    static ShareReply restore(ShareGroupState state, SharePortableState backup, ShareLimits limits) {
        Set<Long> consumed = state.cursors.values().stream()
                .filter(it -> it.getPosition() != ShareEffect.UNDECIDED)
                .map(StoredCursor::getTopicId)
                .collect(Collectors.toSet());
        List<StoredCursor> newCursors = backup.getCursorsList().stream()
                .filter(it -> !consumed.contains(it.getTopicId()))
                .toList();
        Map<MessageLocation, StoredShareMessage> newMessages = new LinkedHashMap<>();
        backup.getMessagesList().stream()
                .filter(it -> !consumed.contains(it.getTopicId()))
                .forEach(it -> newMessages.put(MessageLocation.of(it), it));
        // A page can be repeated, and must not add its messages twice.
        state.messages.forEach(tracked -> newMessages.remove(tracked.location()));
        long addedCursors = newCursors.stream()
                .filter(it -> !state.cursors.containsKey(ShareGroupState.keyOf(it)))
                .count();
        // Each topic can have a redrive cursor in addition to those of its partitions.
        if (state.cursors.size() + addedCursors > 2L * limits.partitionsMax()
                || state.messages.size() + newMessages.size() > limits.groupTrackedMax()) {
            return rejected(new RequestError.PolicyViolation("the share group would have more than "
                    + limits.partitionsMax() + " partitions or " + limits.groupTrackedMax() + " unfinished messages"));
        }
        if (state.settings.kafkaDefaults() && consumed.isEmpty() && state.messages.isEmpty()) {
            state.write(state.header.toBuilder()
                    .clearSettingsOnly()
                    .clearLeftByDelete()
                    .clearOverrides()
                    .putAllOverrides(new TreeMap<>(backup.getSettingsMap())));
        }
        StoredShareMessages.Builder added = StoredShareMessages.newBuilder();
        long sequence = state.lastSequence();
        for (StoredShareMessage message : newMessages.values()) {
            added.addMessages(message.toBuilder().setSequence(++sequence));
        }
        state.write(ShareGroupState.newRecord().setMessages(added));
        newCursors.forEach(cursor -> state.write(cursor.toBuilder()));
        boolean keptExisting = !backup.getSettingsMap().equals(state.header.getOverridesMap())
                || backup.getCursorsList().stream()
                        .anyMatch(it -> !it.equals(state.cursors.get(ShareGroupState.keyOf(it))));
        return reply().setImported(ImportStateResponse.newBuilder().setKeptExisting(keptExisting))
                .build();
    }
}
