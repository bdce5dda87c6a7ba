package io.millrace.coordinator.share.state;

import io.millrace.coordinator.share.state.FlowIndex.Flow;
import io.millrace.coordinator.share.state.FlowIndex.Level;
import io.millrace.coordinator.share.state.FlowIndex.Stock;
import io.millrace.protocol.PartitionKey;
import java.util.List;
import java.util.OptionalInt;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The choice of messages for one request, in a group with priorities or fairness keys. Levels are served from the top.
 * Within a level, the flow with the lowest virtual time goes first (Goyal et al., "Start-time fair queueing", 1996).
 *
 * <p>A Kafka consumer sends each broker a request for the partitions that it leads. If all of them were filled, a flow's
 * share would depend on where its partitions are. A request therefore yields to the flows that the others can reach.
 */
final class FairScheduler {
    /** The lower levels together earn one delivery for this many of a higher level. */
    private static final double DELIVERIES_PER_CREDIT = 9;

    /** A request is divided between this many flows, if they have enough messages. Each may need its own read. */
    private static final int FLOWS_PER_REQUEST = 16;

    /** A flow that could not be served makes up for at most this many requests. */
    private static final int LAG_REQUESTS_MAX = 4;

    private final FlowIndex index;
    private final int messagesMax;
    private final Predicate<PartitionKey> reachable;
    private final Predicate<PartitionKey> servedElsewhere;
    private final OptionalInt strictLevel;

    /**
     * @param reachable whether the request can take another message from a partition
     * @param servedElsewhere whether other requests of the same consumer can
     * @param strictLevel with strict priority, the lowest level that may be served
     */
    FairScheduler(
            FlowIndex index,
            int messagesMax,
            Predicate<PartitionKey> reachable,
            Predicate<PartitionKey> servedElsewhere,
            OptionalInt strictLevel) {
        this.index = index;
        this.messagesMax = messagesMax;
        this.reachable = reachable;
        this.servedElsewhere = servedElsewhere;
        this.strictLevel = strictLevel;
    }

    /** A walk over the ready flows of one level. It passes an unreachable flow only once. */
    private final class Walk {
        final Level level;
        private @Nullable Flow passed;

        /** How far the reachable flows may get ahead of one that is served elsewhere. */
        private long virtualTimeMax = Long.MAX_VALUE;

        Walk(int number) {
            this.level = index.levels.get(number);
        }

        boolean yields() {
            return virtualTimeMax != Long.MAX_VALUE;
        }

        @Nullable Stock next() {
            for (Flow flow : passed == null ? level.ready : level.ready.tailSet(passed, false)) {
                if (flow.virtualTime > virtualTimeMax) {
                    break;
                }
                Stock oldest = oldest(flow, reachable);
                if (oldest != null && !neglectsOlder(oldest)) {
                    return oldest;
                } else if (!yields() && oldest(flow, servedElsewhere) != null) {
                    virtualTimeMax = flow.virtualTime + messagesMax;
                }
                passed = flow;
            }
            return null;
        }
    }

    /** A flow could otherwise get its whole share from one broker, and never its older messages on a busier one. */
    private boolean neglectsOlder(Stock next) {
        long dueTime = next.flow.virtualTime - stockLagMax(next.flow);
        for (Stock other : next.flow.stocks.values()) {
            if (other.virtualTime < dueTime
                    && !other.deliverable.isEmpty()
                    && other.deliverable.first().compareTo(next.deliverable.first()) < 0
                    && servedElsewhere.test(other.partition)) {
                return true;
            }
        }
        return false;
    }

    private long stockLagMax(Flow flow) {
        return (long) LAG_REQUESTS_MAX * messagesMax * flow.stocks.size();
    }

    private static @Nullable Stock oldest(Flow flow, Predicate<PartitionKey> wanted) {
        Stock oldest = null;
        for (Stock stock : flow.stocks.values()) {
            if (!stock.deliverable.isEmpty()
                    && (oldest == null || stock.deliverable.first().compareTo(oldest.deliverable.first()) < 0)
                    && wanted.test(stock.partition)) {
                oldest = stock;
            }
        }
        return oldest;
    }

    /** Returns whether {@link #fill} would find a message. */
    boolean hasMessages() {
        boolean yields = false;
        for (int number = Classification.LEVELS - 1; number >= strictLevel.orElse(0); number--) {
            Walk walk = new Walk(number);
            if ((!yields || walk.level.credit >= 1) && walk.next() != null) {
                return true;
            }
            yields |= walk.yields();
        }
        return false;
    }

    /** Moves messages from the index into an empty batch. The caller must then give each of them its next state. */
    void fill(LeaseBatch batch) {
        for (int number = 0; number < Classification.LEVELS; number++) {
            Walk walk = new Walk(number);
            walk.level.credit -= serve(walk, (int) walk.level.credit, batch);
        }
        boolean yields = false;
        for (int number = Classification.LEVELS - 1; number >= strictLevel.orElse(0) && !yields; number--) {
            Walk walk = new Walk(number);
            int served = serve(walk, messagesMax, batch);
            if (served > 0 && strictLevel.isEmpty()) {
                walk.level.credit = 0;
                creditLevelsBelow(number, served);
            }
            yields = walk.yields();
        }
        // The transitions count the leases again.
        batch.chosen.forEach(message -> index.countLease(message, -1));
        batch.twins.forEach(message -> index.countLease(message, -1));
    }

    /** Divides the credit between the waiting levels, in proportion to their number plus one. */
    private void creditLevelsBelow(int top, int served) {
        int[] waiting = IntStream.range(0, top)
                .filter(number -> index.levels.get(number).deliverable > 0)
                .toArray();
        int weights = IntStream.of(waiting).sum() + waiting.length;
        for (int number : waiting) {
            Level level = index.levels.get(number);
            level.credit =
                    Math.min(messagesMax + 1, level.credit + served / DELIVERIES_PER_CREDIT * (number + 1) / weights);
        }
    }

    private int serve(Walk walk, int countMax, LeaseBatch batch) {
        Level level = walk.level;
        int served = 0;
        while (served < countMax && !batch.isFull()) {
            Stock stock = walk.next();
            if (stock == null) {
                break;
            }
            int quantum = Math.max(1, countMax / Math.min(FLOWS_PER_REQUEST, level.ready.size()));
            int taken = take(stock, Math.min(quantum, countMax - served), batch);
            long start = Math.max(stock.flow.virtualTime, level.virtualTime - (long) LAG_REQUESTS_MAX * messagesMax);
            level.virtualTime = Math.max(level.virtualTime, start);
            index.setVirtualTime(stock.flow, start + taken);
            // A partition is entitled to half of an equal part.
            stock.virtualTime = Math.min(
                    start + taken,
                    Math.max(stock.virtualTime, start - stockLagMax(stock.flow))
                            + 2L * taken * stock.flow.stocks.size());
            served += taken;
        }
        return served;
    }

    private int take(Stock stock, int countMax, LeaseBatch batch) {
        int limit = Math.min(countMax, batch.freeLeases(stock.partition));
        List<TrackedMessage> next = batch.isProbe
                ? List.of(stock.deliverable.last())
                : stock.deliverable.stream().limit(limit).toList();
        int taken = 0;
        for (; taken < next.size() && stock.flow.isReady; taken++) {
            TrackedMessage message = next.get(taken);
            if (!batch.add(message)) {
                break;
            }
            index.setDeliverable(message, false);
            index.countLease(message, 1);
        }
        return taken;
    }
}
