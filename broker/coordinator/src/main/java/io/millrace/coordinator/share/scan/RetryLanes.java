package io.millrace.coordinator.share.scan;

import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.format.StoredLaneChunk.Kind;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.share.lane.Lane;
import io.millrace.coordinator.share.lane.LaneTable;
import io.millrace.coordinator.share.state.MessageRange;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The move of waiting retries from the tracked messages into lanes, which frees their memory. It runs when as many
 * retries have accumulated as the group's read-ahead may have messages. A lane has the retries of one level that are
 * due at about the same time, whatever their fairness keys are. When it is due, {@link LanePlanner} reads it like any
 * other lane of that level.
 */
public final class RetryLanes {
    /** Due times are rounded up, so that retries share lanes. That adds at most this fraction of the backoff. */
    private static final int LATENESS_DIVISOR = 16;
    /** A chunk for fewer messages would save nothing. */
    private static final int CHUNK_MESSAGES_MIN = 4;
    /** Keeps the records of one event small. */
    private static final int MESSAGES_MAX = 20_000;

    private record Destination(PartitionKey partition, Lane.Id lane, StoredDelivery delivery) {}

    private final ShareGroupState state;
    private final ShareContext context;

    /**
     * How many retries the latest move had to leave tracked. They do not count toward the next move, because each event
     * would otherwise try to move them again.
     */
    private int unmovedCount;

    public RetryLanes(ShareGroupState state, ShareContext context) {
        this.state = state;
        this.context = context;
    }

    /**
     * Moves the retries that wait for their backoff or their turn. A lane refuses the late acknowledgement of a poll,
     * so due retries that accept one move only when they take a quarter of the group's limit, before they could stop
     * scans.
     */
    public void moveIfNeeded() {
        int due = state.index().flows.retryCount();
        int waiting = state.index().delayedCount() + due;
        unmovedCount = Math.min(unmovedCount, waiting);
        if (waiting == unmovedCount) {
            return;
        }
        MemoryBudget budget = new MemoryBudget(state, context);
        if (waiting - unmovedCount >= budget.readAheadMax) {
            boolean isCrowded = due >= budget.limit / 4;
            int moved = move(range -> range.status() == Status.DELAYED
                    || (range.isRetry() && (isCrowded || !range.acceptsLateAcknowledgement())));
            unmovedCount = moved >= MESSAGES_MAX ? 0 : Math.max(0, waiting - moved);
        }
    }

    /**
     * Also moves the retries that are due, to give back memory. Those that a poll may still acknowledge stay, because a
     * lane would refuse that acknowledgement, and the job would run again.
     */
    void moveAll() {
        move(range -> !range.acceptsLateAcknowledgement());
    }

    private int move(Predicate<MessageRange> isSelected) {
        Map<Destination, List<MessageRange>> byDestination = state.ranges.stream()
                .filter(isSelected.and(this::canMove))
                .collect(Collectors.groupingBy(this::destinationOf, LinkedHashMap::new, Collectors.toList()));
        byDestination.values().removeIf(ranges -> MessageRange.countMessages(ranges) < CHUNK_MESSAGES_MIN);
        LaneTable.Appender appender = state.lanes.new Appender(context.nowMillis());
        int moved = 0;
        for (Map.Entry<Destination, List<MessageRange>> group : byDestination.entrySet()) {
            Destination to = group.getKey();
            List<MessageRange> ranges = new ArrayList<>();
            for (MessageRange range : group.getValue()) {
                // The check is repeated, because another key with the same fingerprint may have moved to another lane.
                if (moved < MESSAGES_MAX && canMove(range)) {
                    ranges.add(range);
                    moved += range.size();
                }
            }
            ranges.stream()
                    .flatMap(range -> range.messages.stream())
                    .sorted(Comparator.comparingLong(StoredShareMessage::getOffset))
                    .forEach(message -> appender.add(
                            to.partition(),
                            to.lane(),
                            message.toBuilder().setDelivery(to.delivery()).build(),
                            state.settings().keyOrdered()));
            if (!ranges.isEmpty()) {
                state.untrack(ranges);
            }
        }
        appender.finish()
                .ifPresent(added ->
                        state.log(ShareGroupState.newRecord().setLanes(added).build()));
        return moved;
    }

    /**
     * Returns whether a range is a waiting retry that may move to a lane. With key order, the retry must be the only
     * message of its key that the group has. Messages that are scanned later join its lane and stay behind it, but
     * those that are already tracked or in another lane would overtake it.
     */
    private boolean canMove(MessageRange range) {
        long keyHash = range.stored.getKeyHash();
        boolean isRetry = range.status() == Status.DELAYED
                ? range.dueMillis() == range.retryAtMillis() // Its time to live does not end first.
                : range.status() == Status.AVAILABLE && range.delivery().getCount() > 0;
        return isRetry
                && !range.location().redriven()
                && state.index().countWithKey(keyHash) <= 1
                && Stream.of(Kind.LEVEL, Kind.FLOW, Kind.KEY)
                        .allMatch(kind -> state.lanes.holding(range.partition(), kind, keyHash) == null);
    }

    private Destination destinationOf(MessageRange range) {
        long step = Long.highestOneBit(Math.max(
                1, Math.max(range.delayMillis(), range.retryAtMillis() - context.nowMillis()) / LATENESS_DIVISOR));
        long retryAtMillis = range.status() == Status.DELAYED ? (range.retryAtMillis() / step + 1) * step : Lane.Id.DUE;
        return new Destination(
                range.partition(),
                new Lane.Id(Kind.LEVEL, range.stored.getLevel(), "", 0, retryAtMillis),
                // Retries with different times of their first poll could not share a chunk.
                range.next(Status.AVAILABLE).clearFirstPollMillis().build());
    }
}
