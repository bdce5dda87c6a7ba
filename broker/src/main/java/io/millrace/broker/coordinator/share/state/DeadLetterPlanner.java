package io.millrace.broker.coordinator.share.state;

import io.millrace.broker.coordinator.format.StoredDelivery.Status;
import io.millrace.broker.coordinator.transfer.model.WriteId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeMap;

/**
 * The writes of one group to its dead-letter topics, one at a time per topic. The messages and the number of a write
 * are committed before it starts. The next coordinator repeats exactly that write, and the partition deduplicates it.
 */
final class DeadLetterPlanner {
    /** An upper bound on the size of the headers that a dead letter gains. */
    private static final int HEADER_BYTES = 2_048;

    /** The approximate size of those headers without the group and the reason. */
    private static final int FIXED_HEADER_BYTES = 128;

    private final ShareGroupState state;
    private final ShareContext context;
    private final Map<Long, Long> topicsByEffect = new HashMap<>();

    DeadLetterPlanner(ShareGroupState state, ShareContext context) {
        this.state = state;
        this.context = context;
    }

    void startWrites() {
        MessageIndex index = state.index();
        new TreeMap<>(index.failedByTopic).forEach((topicId, failed) -> {
            if (!index.writingByTopic.containsKey(topicId)) {
                commitIntent(failed);
            }
        });
        index.writingByTopic.forEach((topicId, writing) -> {
            if (!topicsByEffect.containsValue(topicId)) {
                topicsByEffect.put(++context.lastEffectId, topicId);
                context.effects.add(new ShareEffect.WriteDeadLetters(
                        state.name,
                        context.lastEffectId,
                        topicId,
                        new WriteId(
                                state.header.getWriter(),
                                writing.first().delivery.getWriteNumber()),
                        writing.stream().map(DeadLetterPlanner::describe).toList(),
                        state.consumer(),
                        writing.stream().mapToLong(this::chargedBytes).sum()));
            }
        });
    }

    private static ShareEffect.FailedMessage describe(TrackedMessage message) {
        return new ShareEffect.FailedMessage(
                message.location(), Math.max(0, message.delivery.getCount() - 1), message.delivery.getReason());
    }

    private long chargedBytes(TrackedMessage message) {
        return (long) message.stored.getSizeBytes()
                + FIXED_HEADER_BYTES
                + state.name.length()
                + message.delivery.getReasonBytes().size();
    }

    void cancel(long effectId) {
        topicsByEffect.remove(effectId);
    }

    private void commitIntent(NavigableSet<TrackedMessage> failed) {
        List<TrackedMessage> batch = new ArrayList<>();
        long bytes = 0;
        for (TrackedMessage message : failed) {
            bytes += message.stored.getSizeBytes() + HEADER_BYTES;
            if (bytes > WriteId.BATCH_BYTES_MAX && !batch.isEmpty()) {
                break;
            }
            batch.add(message);
        }
        long number = state.header.getWriteNumber() + 1;
        state.write(state.header.toBuilder().setWriteNumber(number));
        state.transition(batch, message -> message.delivery.toBuilder()
                .setStatus(Status.WRITING)
                .setWriteNumber(number));
    }

    void onWritten(ShareCommand.DeadLettersWritten result) {
        Long topicId = topicsByEffect.remove(result.effectId());
        NavigableSet<TrackedMessage> writing =
                topicId == null ? null : state.index().writingByTopic.get(topicId);
        if (writing != null) {
            List<TrackedMessage> lost = new ArrayList<>();
            List<TrackedMessage> written = new ArrayList<>();
            writing.forEach(message -> (result.lost().contains(message.location()) ? lost : written).add(message));
            state.finish(lost, ShareEffect.Outcome.LOST);
            state.finish(written, ShareEffect.Outcome.DEAD_LETTERED);
        }
    }
}
