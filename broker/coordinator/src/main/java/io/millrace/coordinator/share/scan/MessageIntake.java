package io.millrace.coordinator.share.scan;

import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredLaneChunk.Kind;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.format.StoredShareMessages;
import io.millrace.coordinator.share.lane.Lane;
import io.millrace.coordinator.share.lane.LaneTable;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.state.MessageRange;
import io.millrace.coordinator.share.state.RangeEncoding;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The placement of the messages of one scan. Each is tracked, or waits in a lane.
 *
 * <pre>
 *  cursor ──▶ lane of its level ──▶ lane of its flow ──▶ lane of its record key ──▶ tracked
 * </pre>
 *
 * <p>The unsorted lane that an {@link Eviction} leaves takes the place of the cursor until it is empty.
 *
 * <p>A message skips the stages that it does not need. With key order, if a lane at some stage holds an earlier message
 * of the same record key, the message joins that lane, even if it belongs to another level or flow. Lanes are first in,
 * first out, so the messages of a key are tracked in their order.
 *
 * <p>Each placement changes the state at once, because the next one depends on it. {@link #finish} logs them together.
 */
final class MessageIntake {
    private static final List<Kind> STAGES = List.of(Kind.LEVEL, Kind.FLOW, Kind.KEY);

    private final MemoryBudget budget;

    private final ShareGroupState state;
    private final long nowMillis;
    private final StoredShareMessages.Builder trackedRecord = StoredShareMessages.newBuilder();
    private final LaneTable.Appender appender;
    /** The latest tracked messages, which become one range. */
    private final List<StoredShareMessage> openRange = new ArrayList<>();

    private long sequence;
    private int redriven;

    MessageIntake(ShareGroupState state, ShareContext context) {
        this.state = state;
        this.nowMillis = context.nowMillis();
        this.budget = new MemoryBudget(state, context);
        this.appender = state.lanes.new Appender(nowMillis);
        this.sequence = state.lastSequence();
    }

    /**
     * Places a message, or returns false if the group has no memory for it.
     *
     * @param source the part of a lane that the message leaves, or null for a cursor
     */
    boolean add(StoredShareMessage found, Lane.@Nullable Chunk source) {
        StoredShareMessage message = withGroupFields(found, source);
        if (message.getDelivery().getStatus() == StoredDelivery.Status.FAILED) {
            // The filter has failed on it. A lane would forget that, and each dead letter needs a range of its own.
            endRange();
            return track(message);
        }
        boolean keyOrdered = state.settings().keyOrdered();
        int firstStage = source == null ? 0 : STAGES.indexOf(source.lane.id.kind()) + 1; // 0 for an unsorted lane
        boolean isNew = firstStage == 0;
        int endStage = keyOrdered ? STAGES.size() : state.settings().classifies() ? STAGES.indexOf(Kind.KEY) : 0;
        for (int i = firstStage; i < endStage && message.getDeadLetterTopicId() == 0; i++) {
            endRange();
            PartitionKey partition = new PartitionKey(message.getTopicId(), message.getPartition());
            Kind kind = STAGES.get(i);
            Lane holder = keyOrdered ? state.lanes.holding(partition, kind, message.getKeyHash()) : null;
            // Due retries have their own lane, so that they do not wait for the whole backlog of their flow.
            long retryAtMillis = kind == Kind.FLOW && message.hasDelivery() ? Lane.Id.DUE : 0;
            Lane.Id id = holder != null
                    ? holder.id
                    : new Lane.Id(
                            kind, message.getLevel(), message.getFairnessKey(), message.getKeyHash(), retryAtMillis);
            if (holder != null
                    || (budget.isInUse(kind) && state.lanes.find(partition, id) != null)
                    || budget.overflows(partition, id)) {
                if (isNew ? budget.cursorsMayFillLanes() : budget.allows(MemoryBudget.Use.DELIVERY)) {
                    appender.add(partition, id, message, keyOrdered);
                    return true;
                } else if (holder != null || (isNew && state.lanes.hasReadable(partition, nowMillis))) {
                    // There is no memory for the lane. Going on would overtake an earlier message of the key, or take
                    // the memory that the partition's lanes need to drain.
                    return false;
                }
            }
        }
        return track(message);
    }

    /**
     * Adds what the log does not have to a scanned message: its sequence, the start of its time to live, and the level,
     * fairness key and delivery state that its lane has stored.
     */
    private StoredShareMessage withGroupFields(StoredShareMessage found, Lane.@Nullable Chunk source) {
        // A redrive restarts the time to live, or the message would fail again at once. A producer's timestamp in the
        // future does not extend it.
        boolean startsNow = found.getDeadLetterTopicId() != 0 || found.getTimestampMillis() < 0;
        var message = found.toBuilder()
                .setSequence(sequence + 1)
                .setTimestampMillis(startsNow ? nowMillis : Math.min(nowMillis, found.getTimestampMillis()));
        if (source != null) {
            Lane.Id lane = source.lane.id;
            if (lane.kind() == Kind.LEVEL || lane.kind() == Kind.FLOW) {
                message.setLevel(lane.level());
            }
            if (lane.kind() == Kind.FLOW) {
                message.setFairnessKey(lane.fairnessKey());
            }
            if (source.header.hasDelivery()) {
                message.setDelivery(source.header.getDelivery());
            }
        }
        return message.build();
    }

    private boolean track(StoredShareMessage message) {
        if (!openRange.isEmpty() && !continuesRange(message)) {
            endRange();
        }
        if (isFull()) {
            return false;
        }
        sequence++;
        redriven += message.getDeadLetterTopicId() == 0 ? 0 : 1;
        openRange.add(message);

        return true;
    }

    private boolean continuesRange(StoredShareMessage message) {
        StoredShareMessage first = openRange.get(0);
        return openRange.size() < MessageRange.SIZE_MAX
                && !state.settings().keyOrdered()
                && state.settings().ttlMillis() == 0
                && message.getDeadLetterTopicId() == 0
                && message.getPartition() == first.getPartition()
                && message.getLevel() == first.getLevel()
                && message.getFairnessKey().equals(first.getFairnessKey())
                && message.getDelivery().equals(first.getDelivery());
    }

    private void endRange() {
        if (!openRange.isEmpty()) {
            MessageRange added = new MessageRange(openRange, openRange.get(0).getDelivery());
            state.add(added);
            RangeEncoding.add(added, trackedRecord);
            openRange.clear();
        }
    }

    /** Returns whether no further message can be tracked. */
    boolean isFull() {
        return budget.capacity() <= openRange.size();
    }

    /** Logs all placements. The caller must not change the group's state in any other way before this call. */
    void finish() {
        endRange();
        if (trackedRecord.getMessagesCount() + trackedRecord.getRangesCount() > 0) {
            state.log(ShareGroupState.newRecord().setMessages(trackedRecord).build());
        }
        appender.finish()
                .ifPresent(added ->
                        state.log(ShareGroupState.newRecord().setLanes(added).build()));
        state.count(ShareEffect.Outcome.REDRIVEN, redriven);
    }
}
