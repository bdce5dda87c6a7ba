package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.StoredLaneChunk.Kind;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.format.StoredShareMessages;
import io.millrace.coordinator.share.lane.Lane;
import io.millrace.coordinator.share.lane.LaneTable;
import io.millrace.protocol.PartitionKey;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The placement of the messages of one scan. Each is tracked, or waits in a lane.
 *
 * <pre>
 *  cursor ──▶ lane of its level ──▶ lane of its flow ──▶ lane of its record key ──▶ tracked
 * </pre>
 *
 * <p>A message skips the stages that it does not need. With key order, it never skips one that holds its record key,
 * but joins the same lane. Lanes are first in, first out, so the messages of a key are tracked in their order.
 *
 * <p>Each placement changes the state at once, because the next one depends on it. {@link #finish} logs them together.
 */
final class MessageIntake {
    private static final List<Kind> STAGES = List.of(Kind.LEVEL, Kind.FLOW, Kind.KEY);

    final ShareWindow window;

    private final ShareGroupState state;
    private final long nowMillis;
    private final StoredShareMessages.Builder tracked = StoredShareMessages.newBuilder();
    private final LaneTable.Appender lanes;
    private long sequence;
    private int redriven;

    MessageIntake(ShareGroupState state, ShareContext context) {
        this.state = state;
        this.nowMillis = context.nowMillis;
        this.window = new ShareWindow(state, context);
        this.lanes = state.lanes.new Appender();
        this.sequence = state.lastSequence();
    }

    /**
     * Places a message, or returns false if the group has no memory for it.
     *
     * @param source the lane that the message leaves, or null for a cursor
     */
    boolean add(StoredShareMessage found, @Nullable Lane source) {
        StoredShareMessage message = complete(found, source);
        boolean keyOrdered = state.settings.keyOrdered();
        if (message.getDeadLetterTopicId() != 0 || (!keyOrdered && state.index().flows == null)) {
            return track(message);
        }
        PartitionKey partition = new PartitionKey(message.getTopicId(), message.getPartition());
        for (int i = source == null ? 0 : STAGES.indexOf(source.id.kind()) + 1; i < STAGES.size(); i++) {
            Kind kind = STAGES.get(i);
            Lane holder = keyOrdered ? state.lanes.holding(partition, kind, message.getKeyHash()) : null;
            Lane.Id id = holder != null
                    ? holder.id
                    : new Lane.Id(kind, message.getLevel(), message.getFairnessKey(), message.getKeyHash());
            if (holder != null
                    || (window.isInUse(kind) && state.lanes.find(partition, id) != null)
                    || window.overflows(partition, id)) {
                if (source == null ? window.cursorsMayFillLanes() : window.free() > 0) {
                    lanes.add(partition, id, message, keyOrdered);
                    return true;
                } else if (holder != null
                        || (source == null && !state.lanes.of(partition).isEmpty())) {
                    return false;
                }
            }
        }
        return track(message);
    }

    private StoredShareMessage complete(StoredShareMessage found, @Nullable Lane source) {
        // A redrive restarts the time to live, or the message would fail again at once. A producer's timestamp in the
        // future does not extend it.
        boolean startsNow = found.getDeadLetterTopicId() != 0 || found.getTimestampMillis() < 0;
        var message = found.toBuilder()
                .setSequence(sequence + 1)
                .setTimestampMillis(startsNow ? nowMillis : Math.min(nowMillis, found.getTimestampMillis()));
        if (source != null && source.id.kind() != Kind.KEY) {
            message.setLevel(source.id.level());
        }
        if (source != null && source.id.kind() == Kind.FLOW) {
            message.setFairnessKey(source.id.fairnessKey());
        }
        return message.build();
    }

    private boolean track(StoredShareMessage message) {
        if (window.capacity() <= 0) {
            return false;
        }
        sequence++;
        redriven += message.getDeadLetterTopicId() == 0 ? 0 : 1;
        state.applyMessage(message);
        tracked.addMessages(message);
        return true;
    }

    /** Must precede any other change of the state. */
    void finish() {
        if (tracked.getMessagesCount() > 0) {
            state.log(ShareGroupState.newRecord().setMessages(tracked).build());
        }
        lanes.finish()
                .ifPresent(added ->
                        state.log(ShareGroupState.newRecord().setLanes(added).build()));
        state.count(ShareEffect.Outcome.REDRIVEN, redriven);
    }
}
