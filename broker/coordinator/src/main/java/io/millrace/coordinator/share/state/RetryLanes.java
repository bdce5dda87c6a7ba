package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.format.StoredLaneChunk.Kind;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.share.lane.Lane;
import io.millrace.coordinator.share.lane.LaneTable;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The move of retries from the tracked messages into lanes, once a read-ahead of them waits. A lane has the retries of
 * one level that are due at about the same time, whatever their tenants are. When it is due, {@link LanePlanner} reads
 * it like any other lane of that level.
 */
final class RetryLanes {
    /** A retry is at most this fraction of its backoff late. */
    private static final int LATENESS_DIVISOR = 16;
    /** A chunk for fewer messages would save nothing. */
    private static final int CHUNK_MESSAGES_MIN = 4;
    /** Keeps the records of one event small. */
    private static final int MESSAGES_MAX = 20_000;

    private record Destination(PartitionKey partition, Lane.Id lane, StoredDelivery delivery) {}

    private final ShareGroupState state;
    private final ShareContext context;

    /** How many retries the latest move has left, so that it is not repeated for the same ones. */
    private int remaining;

    RetryLanes(ShareGroupState state, ShareContext context) {
        this.state = state;
        this.context = context;
    }

    void moveIfNeeded() {
        int delayed = state.index().delayedCount;
        remaining = Math.min(remaining, delayed);
        if (delayed > remaining && delayed - remaining >= new MemoryBudget(state, context).readAhead) {
            int moved = move();
            remaining = moved >= MESSAGES_MAX ? 0 : delayed - moved;
        }
    }

    private int move() {
        Map<Destination, List<MessageRange>> byDestination = state.ranges.stream()
                .filter(this::canMove)
                .collect(Collectors.groupingBy(this::destinationOf, LinkedHashMap::new, Collectors.toList()));
        byDestination.values().removeIf(ranges -> MessageRange.countMessages(ranges) < CHUNK_MESSAGES_MIN);
        LaneTable.Appender lanes = state.lanes.new Appender(context.nowMillis);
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
                    .forEach(message -> lanes.add(
                            to.partition(),
                            to.lane(),
                            message.toBuilder().setDelivery(to.delivery()).build(),
                            state.settings.keyOrdered()));
            if (!ranges.isEmpty()) {
                state.untrack(ranges);
            }
        }
        lanes.finish()
                .ifPresent(added ->
                        state.log(ShareGroupState.newRecord().setLanes(added).build()));
        return moved;
    }

    /**
     * With key order, later messages of a key join the lane that holds it. Those that the group already has would overtake
     * the retry, so it stays tracked if there are any.
     */
    private boolean canMove(MessageRange range) {
        long keyHash = range.stored.getKeyHash();
        return range.status() == Status.DELAYED
                && range.dueMillis == range.retryAtMillis // Its time to live does not end first.
                && !range.location().redriven()
                && state.index().countWithKey(keyHash) <= 1
                && Stream.of(Kind.LEVEL, Kind.FLOW, Kind.KEY)
                        .allMatch(kind -> state.lanes.holding(range.partition(), kind, keyHash) == null);
    }

    private Destination destinationOf(MessageRange range) {
        long step = Long.highestOneBit(Math.max(
                1,
                Math.max(range.delivery.getLeaseMillis(), range.retryAtMillis - context.nowMillis) / LATENESS_DIVISOR));
        long retryAtMillis = (range.retryAtMillis / step + 1) * step;
        return new Destination(
                range.partition(),
                new Lane.Id(Kind.LEVEL, range.stored.getLevel(), "", 0, retryAtMillis),
                range.next(Status.AVAILABLE).build());
    }
}
