package io.millrace.coordinator.share.scan;

import io.millrace.common.memory.MemoryPool;
import io.millrace.coordinator.format.StoredLaneChunk.Kind;
import io.millrace.coordinator.share.lane.Lane;
import io.millrace.coordinator.share.protocol.Classification;
import io.millrace.coordinator.share.protocol.ShareLimits;
import io.millrace.coordinator.share.state.FlowIndex;
import io.millrace.coordinator.share.state.GroupMemory;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.protocol.PartitionKey;

/**
 * The division of a group's memory during one event. All amounts are in tracked messages, and a lane counts as the
 * number of tracked messages that take the same heap.
 *
 * <p><b>Each {@link Use} leaves a tenth of the group's limit free for every more important use.</b> As a group fills,
 * it therefore first stops opening a lane for each flow, and then stops scanning. It still delivers what it has
 * scanned.
 *
 * <p>The other sizes are derived from {@link #readAhead}. The group tracks about that many deliverable messages,
 * divided equally between its levels, and then between the flows of each level. The part of a flow is its
 * <i>target</i>, and does not depend on the number of its partitions. The group also tracks about as many messages that
 * wait for a retry or for their record key. All further messages go to lanes.
 */
public final class MemoryBudget {
    private static final int PARTS = 10;
    /** While memory is plentiful, a lane for fewer messages of a record key would save too little. */
    private static final int KEY_MESSAGES_MIN = 16;

    /** The cost of the lane of a record key, rounded up. */
    private static final int LANE_COST = 4;

    /** A group gets the full read-ahead if it has this fraction of the largest limit, and less in proportion. */
    private static final int FULL_READ_AHEAD_DIVISOR = 4;

    /** The messages of one record key that fill a response of SQS. */
    private static final int KEY_RUN_MESSAGES = 10;

    /**
     * If the read-ahead were divided equally, each partition would have {@link #partitionReadAhead}. A partition keeps
     * at least this fraction of that, even if its flows have reached their targets in other partitions.
     */
    private static final int PARTITION_MIN_DIVISOR = 4;

    /**
     * The least that a rescan takes from a lane if the lanes of its flow take turns. Each turn may create a {@link
     * FlowIndex.ReadAhead}, which costs as much as a message, so a turn takes several messages.
     */
    private static final int TURN_MESSAGES_MIN = 4;

    /**
     * The partitions from which a flow takes its read-ahead at one time. Each refill of a lane has a fixed cost, so it is
     * cheaper to take ten messages from a few lanes than one or two from each.
     */
    private static final int FLOW_PARTITIONS_MAX = 8;

    /** The cost of the first tracked message of a flow. */
    private static final int FIRST_MESSAGE_COST = 1 + FlowIndex.READ_AHEAD_COST + FlowIndex.FLOW_COST;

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

    /** Whether a lane should be read now. */
    private enum Need {
        /** The lane must not be read, however few tracked messages are ahead of it. */
        BLOCKED,
        /** The lane should be read if {@link MemoryBudget#trackedAhead} is below its {@link MemoryBudget#target}. */
        UP_TO_TARGET,
        /** The lane should be read, however many tracked messages are ahead of it. */
        UNCONDITIONAL
    }

    private final ShareGroupState state;

    private final long nowMillis;

    /** The messages that the group may track. It is at least {@link #trackedMin}, so any group can open lanes. */
    final int limit;

    /** The messages that this group and others could still take. */
    final long free;

    /** The largest {@link #readAhead} for the group's limit. */
    final int readAheadMax;

    /**
     * The number of deliverable messages that the group tries to track. <b>It is what the consumers hold, have recently
     * finished, and will ask for next.</b> A group with priorities or fairness keys tracks {@link #readAheadMax},
     * because any request must be able to choose between all flows.
     */
    final int readAhead;

    /**
     * The number of messages that the group may track even if its coordinator's limit is used up. It is lower when
     * memory is short.
     */
    final int trackedMin;

    public MemoryBudget(ShareGroupState state, ShareContext context) {
        this.state = state;
        this.nowMillis = context.nowMillis();
        ShareLimits limits = context.limits;
        // The group may use nine tenths of what it has and what is spare, so that the next group with a backlog
        // finds some memory too. The limit never falls below what the group has already reserved.
        long spare = state.memory.spareMessages();
        long byHeap = Math.max(state.reserved(), MemoryPool.fairShare(state.reserved() + spare, 0));
        long unreserved = context.tracked.available(state.owner());
        long byCount = Math.min(state.memory.messagesMax(), state.reserved() + unreserved);
        this.free = Math.min(spare, unreserved);
        this.trackedMin = (int)
                Math.min(limits.groupTrackedMin(), Math.max(GroupMemory.MESSAGES_MIN, state.trackedCount() + spare));
        this.limit = (int) Math.max(trackedMin, Math.min(byHeap, byCount));
        long byLimit = (long) FULL_READ_AHEAD_DIVISOR * limits.readAhead() * limit / limits.groupTrackedMax();
        this.readAheadMax = (int) Math.max(trackedMin, Math.min(limits.readAhead(), byLimit));
        long consumed = state.index().leaseCount() + state.demand.recentlyFinished() + state.demand.nextRequests();
        int runMessages = state.settings().keyOrdered() ? KEY_RUN_MESSAGES : 1; // The keys of a log are interleaved.
        this.readAhead = state.settings().classifies()
                ? readAheadMax
                : Math.clamp(consumed * runMessages, trackedMin, readAheadMax);
    }

    /** Returns whether a partition may be read. With a time to live, messages must expire even without consumers. */
    boolean isWanted(PartitionKey partition) {
        return state.settings().ttlMillis() > 0 || state.demand.includes(partition.topicId());
    }

    /** Returns whether a partition should read on from its unsorted lane, or else from its cursor. */
    boolean needsNewMessages(PartitionKey partition) {
        boolean isLow = hasFewDeliverable(partition);
        return isWanted(partition)
                && (cursorsMayFillLanes()
                        ? isLow || (state.settings().classifies() && state.demand.includes(partition.topicId()))
                        : isLow && !state.lanes.hasReadable(partition, nowMillis));
    }

    /** The cursor and the lanes of retries continue at the same point, so that neither keeps the other waiting. */
    private boolean hasFewDeliverable(PartitionKey partition) {
        // With key order, the messages behind the oldest one of their key are read ahead too. If the group has fewer
        // keys than its read-ahead has messages, it would otherwise scan the whole log for more keys.
        long wanted = state.settings().keyOrdered() && state.waitingCount() >= readAhead
                ? Math.min(partitionReadAhead(), Math.ceilDiv(state.demand.nextRequests(), state.cursors.size()))
                : partitionReadAhead();
        return state.index().flows.deliverableCount(partition) < wanted;
    }

    /** Returns how many messages a scan for new ones asks for, if they can all be tracked. */
    int scanSize() {
        return Math.max(2 * partitionReadAhead(), trackedMin);
    }

    /** Returns how many deliverable messages the group has at most, right after a scan of each partition. */
    long scanResultsMax() {
        return readAhead + (long) scanSize() * state.cursors.size();
    }

    private int availableFor(Use use) {
        int needed = use == Use.FAIRNESS ? neededByFlowLanes() : 0;
        return limit - state.cost() - needed - limit / PARTS * use.partsLeftFree;
    }

    /**
     * Returns the memory that the existing lanes of flows will need at their next rescans: one message for each flow,
     * plus {@link #FIRST_MESSAGE_COST} for each flow that has no tracked message. New lanes must leave this memory
     * free. Otherwise, those rescans would take it from the part that is kept for scanning.
     */
    private int neededByFlowLanes() {
        int flows = state.lanes.idCount(Kind.FLOW);
        return flows
                + FIRST_MESSAGE_COST * Math.max(0, flows - state.index().flows.flowCount());
    }

    boolean allows(Use use) {
        return availableFor(use) > 0;
    }

    /**
     * Returns how much of the coordinator's limit on tracked messages the group must reserve. A group with lanes
     * or key order reserves 25 % more than it uses. Fairness stops at 80 % of the group's limit and scanning at 90 %, so
     * the group would lose both if other groups took this headroom.
     */
    public int reservation() {
        int cost = state.cost();
        long withFreeParts = (long) cost * PARTS / (PARTS - Use.FAIRNESS.partsLeftFree);
        boolean needsLanes = state.lanes.laneCount() > 0 || state.settings().keyOrdered();
        return needsLanes ? Math.max(cost, (int) Math.min(limit, withFreeParts)) : cost;
    }

    /**
     * Returns how many more messages the group may track, which can be negative. The group may always track
     * {@link #trackedMin} messages, so it can still drain its lanes if they have used up its limit.
     */
    public int capacity() {
        return Math.max(trackedMin - state.trackedCount(), availableFor(Use.DELIVERY));
    }

    /**
     * Returns whether a scan could take enough messages. A nearly full group would otherwise read a whole batch for each
     * message that it finishes. Without a deliverable message, it does not wait, because its keys may stay blocked.
     */
    boolean isWorthReading() {
        return capacity() * 2 >= trackedMin || (state.index().flows.deliverableCount() == 0 && cursorsMayFillLanes());
    }

    boolean cursorsMayFillLanes() {
        return allows(Use.SCANNING);
    }

    /**
     * Returns whether the group is so short of memory that priorities, fairness or independent keys may stop working: a
     * message that should be delivered next may wait unseen behind others. Only reports use it. It takes linear time in
     * the number of flows.
     */
    public boolean isFull() {
        return state.settings().classifies()
                ? state.cost() > 0
                        && (!allows(Use.FAIRNESS) || state.index().flows.all().anyMatch(this::hasTooManyWaiting))
                : !allows(Use.SCANNING) && state.waitingCount() + state.lanes.laneCount() > 0;
    }

    /** Returns the read-ahead divided equally between the partitions. */
    int partitionReadAhead() {
        return Math.max(1, readAhead / Math.max(1, state.cursors.size()));
    }

    /**
     * Returns whether a message should open the lane with this id, instead of going on to the next stage. For a flow or
     * a record key, that is the case if enough of its messages are tracked. The lane of a level opens if there is no
     * memory for more flows.
     */
    boolean overflows(PartitionKey partition, Lane.Id id) {
        if (!isInUse(id.kind())) {
            return false;
        } else if (id.kind() == Kind.KEY) {
            // If the cursor stops at the read-ahead, its last scans add twice as much. That is no reason for lanes.
            boolean hasEnoughWaiting =
                    state.waitingCount() >= (state.settings().classifies() ? readAhead : 3 * readAhead);
            int keptMax = hasEnoughWaiting ? Math.min(KEY_MESSAGES_MIN, readAhead) : Integer.MAX_VALUE;
            return trackedAhead(partition, id) >= Math.min(keptMax, keyMessagesMax());
        }
        return switch (need(partition, id)) {
            case BLOCKED -> true;
            case UP_TO_TARGET -> hasEnoughTracked(partition, id);
            case UNCONDITIONAL -> false;
        };
    }

    /**
     * Returns the most messages that one record key may have tracked. Any key can become blocked, and its messages then
     * stay. It gets only a part of what scanning has left, so the cursor can still continue to the other keys.
     */
    private int keyMessagesMax() {
        return Math.max(LANE_COST, availableFor(Use.SCANNING) / PARTS);
    }

    /** Returns whether a flow needs no further tracked message in a partition. */
    private boolean hasEnoughTracked(PartitionKey partition, Lane.Id id) {
        // The first flows of a level got large read-aheads, because there were few flows then. Tracked messages do not
        // return to lanes, so once the level has twice its part, each further flow tracks only one message.
        int levelAhead = state.index().flows.levels.get(id.level()).deliverable();
        boolean isLevelFull = levelAhead >= 2 * levelReadAhead();
        int ahead = trackedAhead(partition, id);
        if (ahead >= (isLevelFull ? 1 : target(id))) {
            return true;
        }
        // This is the flow's first deliverable message in this partition. Each partition of a flow costs memory, so the
        // message is tracked only if the partition is short of messages, or if the flow has too few in its other
        // partitions. Once the level has its read-ahead, one message elsewhere is enough for the flow.
        return ahead == 0
                && flowAhead(id) >= (levelAhead >= levelReadAhead() ? 1 : flowTarget(id))
                && partitionShortage(partition) == 0;
    }

    /**
     * Returns whether the current settings put new messages into lanes of this kind. Lanes of other kinds can still
     * exist, because they are left from earlier settings or hold retries.
     */
    boolean isInUse(Kind kind) {
        return kind == Kind.KEY
                ? state.settings().keyOrdered()
                : state.settings().classifies();
    }

    /** Returns the read-ahead of a flow or of a record key, in all partitions together. */
    int flowTarget(Lane.Id id) {
        int flows = Math.max(
                state.lanes.idCount(id.level()),
                state.index().flows.levels.get(id.level()).flows());
        int target = Math.max(1, levelReadAhead() / Math.max(1, flows));
        if (id.kind() != Kind.KEY) {
            return target;
        }
        // A response takes several messages of a key, and each refill of a lane reads at least a batch. A refill tracks
        // twice the target, so the runs take at most half of the limit.
        int run = Math.min(KEY_RUN_MESSAGES, limit / 4 / Math.max(1, flows));
        return Math.min(Math.max(target, run), keyMessagesMax() / 2);
    }

    /**
     * Returns how many tracked messages should be ahead of one lane. A flow's target is divided between its
     * partitions, so the result is below 1 if the flow has more partitions than its target has messages.
     */
    double target(Lane.Id id) {
        if (id.isCommon() || !isInUse(id.kind())) {
            return partitionReadAhead();
        } else if (id.kind() == Kind.KEY) {
            return flowTarget(id);
        }
        FlowIndex.Flow flow = state.index().flows.flow(id.level(), id.fairnessKey());
        int partitions = Math.max(state.lanes.partitionCount(id), flow == null ? 1 : flow.partitions.size());
        return (double) flowTarget(id) / partitions;
    }

    /** Returns whether a flow has so many partitions that only some of its lanes are refilled in a round. */
    boolean takesTurns(Lane.Id id) {
        return id.kind() == Kind.FLOW && isInUse(id.kind()) && 2 * target(id) < turnMessages(id);
    }

    /** Returns how many messages a lane gets in its turn. */
    int turnMessages(Lane.Id id) {
        return Math.max(TURN_MESSAGES_MIN, 2 * flowTarget(id) / FLOW_PARTITIONS_MAX);
    }

    /** Like {@link #trackedAhead}, for a flow or a record key in all partitions together. */
    int flowAhead(Lane.Id id) {
        if (id.kind() == Kind.KEY) {
            return state.index().countWithKey(id.keyHash());
        }
        FlowIndex.Flow flow = state.index().flows.flow(id.level(), id.fairnessKey());
        return flow == null ? 0 : flow.deliverable();
    }

    /** Returns whether an id belongs to a flow that must get no new tracked messages in any partition. */
    boolean isFlowBlocked(Lane.Id id) {
        if (id.kind() == Kind.KEY) {
            return false;
        }
        FlowIndex.Flow flow = state.index().flows.flow(id.level(), id.fairnessKey());
        return flow != null && hasTooManyWaiting(flow);
    }

    /**
     * Returns how many messages a partition should take from its lanes even if their flows have enough. A consumer may
     * reach only some partitions, and the read-ahead of a flow may lie in the others.
     */
    int partitionShortage(PartitionKey partition) {
        // With unused lanes, the minimum is the whole read-ahead, so that they are read before the cursor continues.
        int min = Math.max(1, partitionReadAhead() / (hasUnusedLanes() ? 1 : PARTITION_MIN_DIVISOR));
        int deliverable = state.index().flows.deliverableCount(partition);
        return deliverable < min ? 2 * min - deliverable : 0;
    }

    /**
     * Returns whether the group has lanes that are not {@link #isInUse in use}. They take no part in rounds, so only a
     * shortage in their partition causes their rescans.
     */
    boolean hasUnusedLanes() {
        return (!isInUse(Kind.FLOW) && state.lanes.idCount(Kind.FLOW) > 0)
                || (!isInUse(Kind.KEY) && state.lanes.idCount(Kind.KEY) > 0);
    }

    /**
     * Returns whether a lane is <i>low</i>, which means that a rescan should read it.
     *
     * @param targetFactor multiplies the lane's {@link #target}, to include lanes that will soon be low
     */
    boolean isLow(PartitionKey partition, Lane.Id id, double targetFactor) {
        return switch (need(partition, id)) {
            case BLOCKED -> false;
            case UP_TO_TARGET -> trackedAhead(partition, id) < targetFactor * target(id);
            case UNCONDITIONAL -> true;
        };
    }

    private Need need(PartitionKey partition, Lane.Id id) {
        if (id.kind() == Kind.UNSORTED) {
            return needsNewMessages(partition) ? Need.UNCONDITIONAL : Need.BLOCKED;
        } else if (!isInUse(id.kind())) {
            return id.isCommon() && !hasFewDeliverable(partition) ? Need.BLOCKED : Need.UP_TO_TARGET;
        } else if (id.kind() != Kind.LEVEL) {
            return isFlowBlocked(id) ? Need.BLOCKED : Need.UP_TO_TARGET;
        }
        // Reading the lane of a level distributes its messages to their flows. That happens if there is memory for
        // more flows, or if the level has almost no deliverable messages left in this partition.
        boolean distributes = allows(Use.FAIRNESS)
                || state.index().flows.deliverableCount(partition, id.level()) * Classification.LEVELS
                        < partitionReadAhead();
        return distributes ? Need.UNCONDITIONAL : Need.BLOCKED;
    }

    /**
     * Returns how many tracked messages are ahead of a lane whose need is {@link Need#UP_TO_TARGET}. For the lane
     * of a flow, it counts the flow's deliverable messages in the partition. For the lane of a record key, it counts
     * all tracked messages of the key. For a kind that is not in use, it counts the partition's deliverable messages.
     */
    private int trackedAhead(PartitionKey partition, Lane.Id id) {
        FlowIndex flows = state.index().flows;
        if (!isInUse(id.kind())) {
            return flows.deliverableCount(partition);
        } else if (id.kind() == Kind.KEY) {
            return state.index().countWithKey(id.keyHash());
        }
        FlowIndex.Flow flow = flows.flow(id.level(), id.fairnessKey());
        FlowIndex.ReadAhead tracked = flow == null ? null : flow.partitions.get(partition);
        return tracked == null ? 0 : tracked.deliverableCount();
    }

    /**
     * Returns whether a flow must get no new tracked messages, because too many of its tracked ones are waiting. Some
     * waiting messages cannot move to a lane, such as a retry with later messages of its record key, so one flow could
     * fill the group with them. A flow is therefore stopped when it has more of them than there is memory left. However
     * many flows reach that limit, some memory stays free for the others (Choudhury and Hahne, "Dynamic queue length
     * thresholds", 1998).
     */
    private boolean hasTooManyWaiting(FlowIndex.Flow flow) {
        int ownReadAhead =
                levelReadAhead() / state.index().flows.levels.get(flow.level).flows();
        return state.waitingCount() > 2 * readAheadMax
                && flow.waiting() > Math.max(ownReadAhead, availableFor(Use.FAIRNESS) - readAheadMax);
    }

    /**
     * Returns the read-ahead of one level. If all flows had equal parts, a single urgent flow beside many others would
     * get a tiny one, although it gets most deliveries.
     */
    private int levelReadAhead() {
        return readAhead / Math.max(1, state.index().flows.levelCount());
    }

    /**
     * Returns how many messages a rescan takes from a lane that is low.
     *
     * @param entriesInFlight the messages that rescans are already reading
     */
    int refill(PartitionKey partition, Lane.Id id, int entriesInFlight) {
        if (id.kind() == Kind.UNSORTED) {
            return scanSize();
        }
        int full = (int) Math.ceil(2 * target(id));
        if (id.kind() != Kind.LEVEL || !isInUse(id.kind())) {
            return takesTurns(id) ? turnMessages(id) : full - trackedAhead(partition, id);
        }
        // Each message in the lane of a level may belong to another flow. If all partitions took a whole read-ahead
        // at once, those flows would use the memory that scanning needs, and an urgent message would not be found.
        int affordable = availableFor(Use.FAIRNESS) / FIRST_MESSAGE_COST - entriesInFlight;
        return Math.min(full, Math.max(affordable, 1 + partitionReadAhead() / Classification.LEVELS));
    }
}
