package io.millrace.coordinator.share.lease;

import io.millrace.coordinator.share.protocol.Classification;
import io.millrace.coordinator.share.state.DeliveryQueue;
import io.millrace.coordinator.share.state.FlowIndex;
import io.millrace.coordinator.share.state.FlowIndex.Flow;
import io.millrace.coordinator.share.state.FlowIndex.Level;
import io.millrace.coordinator.share.state.FlowIndex.ReadAhead;
import io.millrace.coordinator.share.state.MessageRange;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Queue;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The choice of messages for one request: the highest level, then its least served flow, then that flow's oldest
 * deliverable messages. A flow's <i>virtual time</i> counts the deliveries that it has had, and the flow with the
 * lowest one is served next (Goyal et al., "Start-time fair queueing", 1996).
 *
 * <p>Within a flow, the retries and the deliverable messages take turns (see {@link DeliveryQueue}), so a job that
 * always fails cannot starve the others. Some retries limit the size of the response that contains them (see
 * {@link LeaseBatch}). Their flow is then also charged for the messages that the request could otherwise have taken.
 *
 * <p>A Kafka consumer sends each broker a request for the partitions that this broker leads. If every request were
 * filled, a flow's share would depend on where its partitions are. A request therefore <i>yields</i> if the next flow
 * has messages only on another broker: it serves its own flows until they are one request ahead of that flow, and it
 * serves lower levels only from their credit.
 */
final class FairScheduler {
    /** The lower levels together earn one delivery for this many of a higher level. */
    private static final double DELIVERIES_PER_CREDIT = 9;

    /** A request is divided between this many flows, if they have enough messages. Each may need its own read. */
    private static final int FLOWS_PER_REQUEST = 16;

    /**
     * A flow that could not be served for a while is behind the others, and is served first until it has caught up. It
     * may catch up by at most this many full requests, so that it does not stop the others for long.
     */
    private static final int LAG_REQUESTS_MAX = 4;

    private final FlowIndex index;
    private final int messagesMax;
    private final Predicate<PartitionKey> reachable;
    private final Predicate<PartitionKey> servedElsewhere;
    private final Predicate<MessageRange> readable;
    private final OptionalInt strictLevel;

    /**
     * @param reachable whether the request can take another message from a partition
     * @param servedElsewhere whether the same consumer gets a partition's messages through requests to another broker
     * @param readable whether the request may take a message; see {@link ReadFailures}
     * @param strictLevel with strict priority, the lowest level that may be served
     */
    FairScheduler(
            FlowIndex index,
            int messagesMax,
            Predicate<PartitionKey> reachable,
            Predicate<PartitionKey> servedElsewhere,
            Predicate<MessageRange> readable,
            OptionalInt strictLevel) {
        this.index = index;
        this.messagesMax = messagesMax;
        this.reachable = reachable;
        this.servedElsewhere = servedElsewhere;
        this.readable = readable;
        this.strictLevel = strictLevel;
    }

    /** A walk over the ready flows of one level. It passes an unreachable flow only once. */
    private final class Walk {
        final Level level;
        private @Nullable Flow passed;

        /**
         * The virtual time beyond which this request serves no flow. It is set when the walk passes a flow that the
         * consumer gets from another broker.
         */
        private long virtualTimeMax = Long.MAX_VALUE;

        Walk(int number) {
            this.level = index.levels.get(number);
        }

        /** Returns whether the walk has passed a flow that the consumer gets from another broker. */
        boolean yields() {
            return virtualTimeMax != Long.MAX_VALUE;
        }

        /** Returns the queue to serve next, or null if the request may take no more from this level. */
        @Nullable DeliveryQueue next() {
            for (Flow flow : passed == null ? level.ready : level.ready.tailSet(passed, false)) {
                if (flow.virtualTime() > virtualTimeMax) {
                    break;
                }
                DeliveryQueue due = dueQueue(flow, reachable);
                if (due != null && !neglectsAnother(due)) {
                    return due;
                } else if (!yields() && dueQueue(flow, servedElsewhere) != null) {
                    virtualTimeMax = flow.virtualTime() + messagesMax;
                }
                passed = flow;
            }
            return null;
        }
    }

    /**
     * Returns whether the flow must skip this request. That is the case if it has older messages, or messages of the
     * other kind, in a partition on another broker that has had too few of the flow's deliveries. Without this rule,
     * the flow could get its whole share from this broker, and those messages would never be delivered. A partition
     * gives way only to one that is further behind, so two partitions never wait for each other.
     */
    private boolean neglectsAnother(DeliveryQueue next) {
        Flow flow = next.source.flow;
        long dueTime = Math.min(next.source.virtualTime(), flow.virtualTime() - partitionLagMax(flow));
        return hasNeglected(next.ahead(), dueTime) || hasNeglected(next.ofOtherKind(), dueTime);
    }

    private boolean hasNeglected(Collection<DeliveryQueue> queues, long dueTime) {
        for (DeliveryQueue queue : queues) {
            if (queue.source.virtualTime() < dueTime && servedElsewhere.test(queue.source.partition)) {
                return true;
            }
        }
        return false;
    }

    private long partitionLagMax(Flow flow) {
        return (long) LAG_REQUESTS_MAX * messagesMax * flow.partitions.size();
    }

    /**
     * Returns the queue with the flow's next retry or the one with its oldest deliverable message, whichever is due.
     */
    private @Nullable DeliveryQueue dueQueue(Flow flow, Predicate<PartitionKey> wanted) {
        DeliveryQueue retries = first(flow.retries.values(), wanted);
        DeliveryQueue oldest = first(flow.oldestFirst.values(), wanted);
        return retries == null || (oldest != null && oldest.isDueBefore(retries)) ? oldest : retries;
    }

    private @Nullable DeliveryQueue first(Collection<DeliveryQueue> queues, Predicate<PartitionKey> wanted) {
        for (DeliveryQueue queue : queues) {
            if (wanted.test(queue.source.partition) && readable.test(queue.first())) {
                return queue;
            }
        }
        return null;
    }

    /**
     * Returns a retry that must be delivered alone, or null if it is not the turn of any such retry's level and flow.
     * While other messages of the level are deliverable, isolated deliveries alternate with normal ones. Otherwise,
     * many isolated retries would hold up the other messages of their flow, and the lower levels that have credit.
     */
    @Nullable MessageRange nextIsolated() {
        Predicate<PartitionKey> anywhere = reachable.or(servedElsewhere);
        if (index.hasJustIsolated()
                && index.levels.stream()
                        .anyMatch(level -> level.credit() >= 1 && firstReady(level, anywhere) != null)) {
            return null;
        }
        boolean isTop = true;
        for (int number = Classification.LEVELS - 1;
                number >= strictLevel.orElse(0) && index.isolatedCount() > 0;
                number--) {
            Level level = index.levels.get(number);
            Flow first = firstReady(level, anywhere);
            for (Flow flow : isTop || level.credit() >= 1 ? level.readyToIsolate : Set.<Flow>of()) {
                // The flow need not be the least served one. When flows share a request, one of them can end up half a
                // request ahead of the others, so that lead is tolerated.
                if (first != null
                        && (index.hasJustIsolated() || flow.virtualTime() > first.virtualTime() + messagesMax / 2)) {
                    break;
                }
                Optional<MessageRange> oldest = flow.isolated.entrySet().stream()
                        .filter(it -> reachable.test(it.getKey()))
                        .map(it -> it.getValue().first())
                        .filter(readable)
                        .min(MessageRange.BY_PLACE);
                if (oldest.isPresent()) {
                    return oldest.get();
                }
            }
            isTop &= first == null;
        }
        return null;
    }

    private @Nullable Flow firstReady(Level level, Predicate<PartitionKey> wanted) {
        return level.ready.stream()
                .filter(flow -> dueQueue(flow, wanted) != null)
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
            index.setHasJustIsolated(true);
            if (level.credit() >= 1) {
                level.setCredit(level.credit() - messagesMax);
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
            if ((!yields || walk.level.credit() >= 1) && walk.next() != null) {
                return true;
            }
            yields |= walk.yields();
        }
        return false;
    }

    /** Moves messages from the index into an empty batch. The caller must then give each of them its next state. */
    void fill(LeaseBatch batch) {
        // First, the lower levels spend the credit that they have earned. The rest goes to the highest levels.
        for (int number = 0; number < Classification.LEVELS; number++) {
            Walk walk = new Walk(number);
            walk.level.setCredit(walk.level.credit() - serve(walk, (int) walk.level.credit(), batch));
        }
        boolean yields = false;
        for (int number = Classification.LEVELS - 1; number >= strictLevel.orElse(0) && !yields; number--) {
            Walk walk = new Walk(number);
            int served = serve(walk, messagesMax, batch);
            if (served > 0 && strictLevel.isEmpty()) {
                walk.level.setCredit(0);
                creditLevelsBelow(number, served);
            }
            yields = walk.yields();
        }
        index.setHasJustIsolated(index.hasJustIsolated() && batch.isEmpty());
        if (batch.acceptsKeyRuns() && !batch.isPoll()) {
            // A member handles different keys in parallel, so all of those have come first.
            addSuccessors(batch, batch.chosen);
        }
        // take() has counted these messages as leased, to enforce fairness.max.leases within the batch. Undo that,
        // because the caller's transition to LEASED counts them again.
        batch.chosen.forEach(message -> index.countLease(message, -1));
        batch.duplicates.forEach(message -> index.countLease(message, -1));
    }

    /** Fills the rest of a batch with the messages that follow some chosen ones, one for each key in turn. */
    private void addSuccessors(LeaseBatch batch, List<MessageRange> firsts) {
        record OpenRun(List<MessageRange> messages, Iterator<MessageRange> later) {}

        Queue<OpenRun> open = new ArrayDeque<>();
        for (MessageRange first : batch.isFull() ? List.<MessageRange>of() : firsts) {
            if (KeyRuns.mayStartWith(first, batch.isPoll())) {
                open.add(new OpenRun(new ArrayList<>(List.of(first)), batch.laterWithKeyOf(first)));
            }
        }
        while (!open.isEmpty() && !batch.isFull()) {
            OpenRun run = open.remove();
            MessageRange next = run.later().hasNext() ? run.later().next() : null;
            if (next != null
                    && KeyRuns.mayFollow(run.messages().get(run.messages().size() - 1), next, batch.isPoll())
                    && readable.test(next)
                    && batch.addSuccessor(run.messages(), next)) {
                charge(FlowIndex.readAheadOf(next), 1);
                open.add(run);
            }
        }
    }

    /**
     * Gives the lower levels their credit for the deliveries of a higher one. The levels with waiting messages share it
     * by weight: level 0 has the weight 1, level 1 has the weight 2, and so on.
     */
    private void creditLevelsBelow(int top, int served) {
        int[] waiting = IntStream.range(0, top)
                .filter(number -> index.levels.get(number).hasMessages())
                .toArray();
        int weights = IntStream.of(waiting).sum() + waiting.length;
        for (int number : waiting) {
            Level level = index.levels.get(number);
            level.setCredit(Math.min(
                    messagesMax + 1, level.credit() + served / DELIVERIES_PER_CREDIT * (number + 1) / weights));
        }
    }

    /** Adds messages of one level to the batch, and returns how much of the batch's room they have used. */
    private int serve(Walk walk, int countMax, LeaseBatch batch) {
        Level level = walk.level;
        int served = 0;
        // The worker of a poll handles its messages one after another, and holds their keys meanwhile. As in SQS, it
        // therefore gets all that fits of one key before it gets another, which leaves the other keys to other workers.
        boolean fillsByKey = batch.isPoll() && batch.acceptsKeyRuns();
        while (served < countMax && batch.roomForKeys() > 0) {
            DeliveryQueue queue = walk.next();
            if (queue == null) {
                break;
            }
            int quantum = fillsByKey ? 1 : Math.max(1, countMax / Math.min(FLOWS_PER_REQUEST, level.ready.size()));
            int roomBefore = batch.room();
            int chosenBefore = batch.chosen.size();
            take(queue, Math.min(Math.min(quantum, countMax - served), batch.roomForKeys()), batch);
            charge(queue.source, roomBefore - batch.room());
            if (fillsByKey) {
                addSuccessors(batch, batch.chosen.subList(chosenBefore, batch.chosen.size()));
            }
            queue.endTurn(roomBefore - batch.room());
            served += roomBefore - batch.room();
        }
        return served;
    }

    private void charge(ReadAhead source, int deliveries) {
        Flow flow = source.flow;
        Level level = index.levels.get(flow.level);
        long start = Math.max(flow.virtualTime(), level.virtualTime() - (long) LAG_REQUESTS_MAX * messagesMax);
        level.setVirtualTime(Math.max(level.virtualTime(), start));
        index.setVirtualTime(flow, start + deliveries);
        // Each of a flow's n partitions should get at least 1/(2n) of the flow's deliveries. One delivery from a
        // partition therefore covers 2n steps of the flow's virtual time.
        source.setVirtualTime(Math.min(
                start + deliveries,
                Math.max(source.virtualTime(), start - partitionLagMax(flow))
                        + 2L * deliveries * flow.partitions.size()));
    }

    private void take(DeliveryQueue queue, int countMax, LeaseBatch batch) {
        Flow flow = queue.source.flow;
        for (int taken = 0; flow.isReady() && !queue.isEmpty(); ) {
            MessageRange next = batch.isProbe ? queue.last() : queue.first();
            MessageRange added = batch.add(next, Math.min(countMax - taken, index.freeLeases(flow)));
            if (added == null) {
                return;
            }
            index.setQueued(added, false);
            index.countLease(added, 1);
            taken += added.size();
        }
    }
}
