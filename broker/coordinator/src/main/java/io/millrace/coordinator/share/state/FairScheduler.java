package io.millrace.coordinator.share.state;

import io.millrace.coordinator.share.state.FlowIndex.Flow;
import io.millrace.coordinator.share.state.FlowIndex.Level;
import io.millrace.coordinator.share.state.FlowIndex.ReadAhead;
import io.millrace.protocol.PartitionKey;
import java.util.Comparator;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The choice of messages for one request: the highest level, then its least served flow, then that flow's oldest
 * deliverable messages. A flow's virtual time counts what it has been served (Goyal et al., "Start-time fair queueing",
 * 1996). A retry takes the same path. If it needs a small delivery, its flow also pays for the room that stays unused.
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

        @Nullable ReadAhead next() {
            for (Flow flow : passed == null ? level.ready : level.ready.tailSet(passed, false)) {
                if (flow.virtualTime > virtualTimeMax) {
                    break;
                }
                ReadAhead oldest = oldest(flow, reachable);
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
    private boolean neglectsOlder(ReadAhead next) {
        long dueTime = next.flow.virtualTime - partitionLagMax(next.flow);
        for (ReadAhead other : next.flow
                .oldestFirst
                .headMap(next.deliverable.first().sequence())
                .values()) {
            if (other.virtualTime < dueTime && servedElsewhere.test(other.partition)) {
                return true;
            }
        }
        return false;
    }

    private long partitionLagMax(Flow flow) {
        return (long) LAG_REQUESTS_MAX * messagesMax * flow.partitions.size();
    }

    private static @Nullable ReadAhead oldest(Flow flow, Predicate<PartitionKey> wanted) {
        for (ReadAhead source : flow.oldestFirst.values()) {
            if (wanted.test(source.partition)) {
                return source;
            }
        }
        return null;
    }

    /**
     * Returns the retry that must be delivered alone, if it is the turn of its level and its flow. Such deliveries
     * alternate with normal ones, so that they hold up neither their own flow nor the credit of lower levels.
     */
    @Nullable MessageRange nextIsolated() {
        Predicate<PartitionKey> anywhere = reachable.or(servedElsewhere);
        if (index.hasJustIsolated
                && index.levels.stream().anyMatch(level -> level.credit >= 1 && firstReady(level, anywhere) != null)) {
            return null;
        }
        boolean isTop = true;
        for (int number = Classification.LEVELS - 1;
                number >= strictLevel.orElse(0) && index.isolatedCount() > 0;
                number--) {
            Level level = index.levels.get(number);
            Flow first = firstReady(level, anywhere);
            for (Flow flow : isTop || level.credit >= 1 ? level.readyToIsolate : Set.<Flow>of()) {
                // A flow that has shared the latest request with others can be ahead of them by half of it.
                if (first != null
                        && (index.hasJustIsolated || flow.virtualTime > first.virtualTime + messagesMax / 2)) {
                    break;
                }
                Optional<MessageRange> oldest = flow.isolated.entrySet().stream()
                        .filter(it -> reachable.test(it.getKey()))
                        .map(it -> it.getValue().first())
                        .min(Comparator.naturalOrder());
                if (oldest.isPresent()) {
                    return oldest.get();
                }
            }
            isTop &= first == null;
        }
        return null;
    }

    private static @Nullable Flow firstReady(Level level, Predicate<PartitionKey> wanted) {
        return level.ready.stream()
                .filter(flow -> oldest(flow, wanted) != null)
                .findFirst()
                .orElse(null);
    }

    /** Puts the result of {@link #nextIsolated} into an empty batch, and charges a whole request for it. */
    void fillWithIsolated(LeaseBatch batch) {
        MessageRange retry = nextIsolated();
        if (retry != null && batch.add(retry, 1) != null) {
            ReadAhead source = FlowIndex.readAheadOf(retry);
            Level level = index.levels.get(source.flow.level);
            charge(source, messagesMax);
            index.hasJustIsolated = true;
            if (level.credit >= 1) {
                level.credit -= messagesMax;
            } else if (strictLevel.isEmpty()) {
                creditLevelsBelow(source.flow.level, messagesMax);
            }
        }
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
        index.hasJustIsolated &= batch.isEmpty();
        // The transitions count the leases again.
        batch.chosen.forEach(message -> index.countLease(message, -1));
        batch.duplicates.forEach(message -> index.countLease(message, -1));
    }

    /** Divides the credit between the waiting levels, in proportion to their number plus one. */
    private void creditLevelsBelow(int top, int served) {
        int[] waiting = IntStream.range(0, top)
                .filter(number -> index.levels.get(number).deliverable > 0
                        || !index.levels.get(number).readyToIsolate.isEmpty())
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
            ReadAhead source = walk.next();
            if (source == null) {
                break;
            }
            int quantum = Math.max(1, countMax / Math.min(FLOWS_PER_REQUEST, level.ready.size()));
            int roomBefore = batch.room();
            take(source, Math.min(quantum, countMax - served), batch);
            charge(source, roomBefore - batch.room());
            served += roomBefore - batch.room();
        }
        return served;
    }

    private void charge(ReadAhead source, int deliveries) {
        Flow flow = source.flow;
        Level level = index.levels.get(flow.level);
        long start = Math.max(flow.virtualTime, level.virtualTime - (long) LAG_REQUESTS_MAX * messagesMax);
        level.virtualTime = Math.max(level.virtualTime, start);
        index.setVirtualTime(flow, start + deliveries);
        // A partition is entitled to half of an equal part.
        source.virtualTime = Math.min(
                start + deliveries,
                Math.max(source.virtualTime, start - partitionLagMax(flow)) + 2L * deliveries * flow.partitions.size());
    }

    private void take(ReadAhead source, int countMax, LeaseBatch batch) {
        for (int taken = 0; source.flow.isReady && !source.deliverable.isEmpty(); ) {
            MessageRange next = batch.isProbe ? source.deliverable.last() : source.deliverable.first();
            MessageRange added = batch.add(next, Math.min(countMax - taken, index.freeLeases(source.flow)));
            if (added == null) {
                return;
            }
            index.setDeliverable(added, false);
            index.countLease(added, 1);
            taken += added.size();
        }
    }
}
