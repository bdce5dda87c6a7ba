package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.StoredLaneChunk.Kind;
import io.millrace.coordinator.share.lane.Lane;
import io.millrace.protocol.PartitionKey;

/**
 * The division of a group's memory during one event. The unit is one tracked message, and lanes count by their size.
 *
 * <p>There is one rule: <b>each {@link Use} leaves a tenth of the limit free for every more important one.</b> A full
 * group therefore first stops separating tenants, and then stops scanning. It still delivers what it has scanned.
 *
 * <p>There is also one size, the {@link #readAhead}. The group tracks about that many deliverable messages, divided
 * equally between its levels, and then between their flows and partitions. It tracks as many waiting messages again.
 * All further messages go to lanes.
 */
final class MemoryBudget {
    private static final int PARTS = 10;
    /** A lane for fewer messages of a record key would save nothing. */
    private static final int KEY_MESSAGES_MIN = 16;

    /** What the group needs memory for, most important first. */
    enum Use {
        /** Taking messages from lanes, to deliver them. */
        DELIVERY(0),
        /** Scanning to the end of the log, so that an urgent message is found. */
        SCANNING(1),
        /** A read-ahead and a lane for each flow. Without it, the new messages of a level share one lane. */
        FAIRNESS(2);

        final int partsLeftFree;

        Use(int partsLeftFree) {
            this.partsLeftFree = partsLeftFree;
        }
    }

    private final ShareGroupState state;
    private final ShareLimits limits;
    private final int limit;

    /**
     * It shrinks with the limit. A stopped group keeps its read-ahead, so each takes only a small part of what is left.
     */
    final int readAhead;

    MemoryBudget(ShareGroupState state, ShareContext context) {
        this.state = state;
        this.limits = context.limits;
        this.limit =
                (int) Math.min(limits.groupTrackedMax(), state.reserved + context.tracked.available(state.owner()));
        this.readAhead = Math.max(
                limits.groupTrackedMin(), (int) ((long) limits.readAhead() * limit / limits.groupTrackedMax()));
    }

    private int availableFor(Use use) {
        return limit - state.cost() - limit / PARTS * use.partsLeftFree;
    }

    boolean allows(Use use) {
        return availableFor(use) > 0;
    }

    /**
     * Returns what the group must reserve. With lanes, that includes the free parts, which other groups must not take.
     */
    int reservation() {
        int cost = state.cost();
        long withFreeParts = (long) cost * PARTS / (PARTS - Use.FAIRNESS.partsLeftFree);
        return state.lanes.laneCount() == 0 ? cost : Math.max(cost, (int) Math.min(limit, withFreeParts));
    }

    /** Returns how many more messages the group may track. Because of the minimum, full lanes can still drain. */
    int capacity() {
        return Math.max(limits.groupTrackedMin() - state.trackedCount(), availableFor(Use.DELIVERY));
    }

    boolean cursorsMayFillLanes() {
        return allows(Use.SCANNING);
    }

    /** Returns whether a deliverable message may now be hidden behind others. It takes linear time in the flows. */
    boolean isFull() {
        return state.settings.classifies()
                ? state.cost() > 0
                        && (!allows(Use.FAIRNESS) || state.index().flows.all().anyMatch(this::holdsTooMuch))
                : !allows(Use.SCANNING) && state.waitingCount() + state.lanes.laneCount() > 0;
    }

    int partitionReadAhead() {
        return Math.max(1, readAhead / Math.max(1, state.cursors.size()));
    }

    /** Returns whether a message must open a lane, because enough messages like it are tracked. */
    boolean overflows(PartitionKey partition, Lane.Id id) {
        if (!isInUse(id.kind())) {
            return false;
        } else if (id.kind() == Kind.KEY) {
            return state.waitingCount() >= readAhead
                    && trackedAhead(partition, id) >= Math.min(KEY_MESSAGES_MIN, readAhead);
        }
        // The first flows of a level have had it to themselves, and cannot give their large read-aheads back.
        boolean isLevelFull = state.index().flows.levels.get(id.level()).deliverable >= 2 * levelReadAhead();
        return trackedAhead(partition, id) >= (isLevelFull ? 1 : target(id));
    }

    /** Returns false for a lane that is left from earlier settings, or that only holds retries. */
    boolean isInUse(Kind kind) {
        return kind == Kind.KEY ? state.settings.keyOrdered() : state.settings.classifies();
    }

    /** Returns a lane's part of the read-ahead. It is read again when {@link #trackedAhead} is lower. */
    int target(Lane.Id id) {
        if (id.kind() == Kind.LEVEL || !isInUse(id.kind())) {
            return partitionReadAhead();
        }
        int parts = Math.max(
                state.lanes.laneCount(id.level()), state.index().flows.levels.get(id.level()).readAheads);
        return Math.max(1, levelReadAhead() / Math.max(1, parts));
    }

    /** Returns the number of tracked messages that precede those of a lane, or a huge number if the lane must wait. */
    int trackedAhead(PartitionKey partition, Lane.Id id) {
        FlowIndex flows = state.index().flows;
        if (!isInUse(id.kind())) {
            return flows.deliverableCount(partition);
        } else if (id.kind() == Kind.KEY) {
            return state.index().countWithKey(id.keyHash());
        } else if (id.kind() == Kind.LEVEL) {
            // The lane of a level is sorted into flows if there is memory for that, or if the level has run out of
            // messages.
            return allows(Use.FAIRNESS)
                            || flows.deliverableCount(partition, id.level()) * Classification.LEVELS
                                    < partitionReadAhead()
                    ? 0
                    : Integer.MAX_VALUE;
        }
        FlowIndex.Flow flow = flows.flow(id.level(), id.fairnessKey());
        FlowIndex.ReadAhead tracked = flow == null ? null : flow.partitions.get(partition);
        return flow != null && holdsTooMuch(flow) ? Integer.MAX_VALUE : tracked == null ? 0 : tracked.deliverableCount;
    }

    /**
     * Some waiting messages cannot go to a lane, such as a retry with later messages of its record key. A flow gets no
     * new messages while it has more of them than there is memory left. However many flows do that, some memory stays
     * free for the others (Choudhury and Hahne, "Dynamic queue length thresholds", 1998).
     */
    private boolean holdsTooMuch(FlowIndex.Flow flow) {
        long ownReadAhead = (long) levelReadAhead()
                * flow.partitions.size()
                / state.index().flows.levels.get(flow.level).readAheads;
        return state.waitingCount() > 2 * readAhead
                && flow.waiting() > Math.max(ownReadAhead, availableFor(Use.FAIRNESS) - readAhead);
    }

    /** Each level has its own, because one urgent flow is consumed faster than many others. */
    private int levelReadAhead() {
        return readAhead / Math.max(1, state.index().flows.levelCount());
    }
}
