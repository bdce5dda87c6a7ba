package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.StoredLaneChunk.Kind;
import io.millrace.coordinator.share.lane.Lane;
import io.millrace.protocol.PartitionKey;

/**
 * The division of a group's memory during one event. The unit is one tracked message, and lanes count too.
 *
 * <p>A lane's <em>stock</em> is its read-ahead: the tracked messages of the same level, flow or record key.
 *
 * <p>From four fifths of the limit, the flows of a level share one lane, whose runs are long. From eight ninths, cursors
 * add nothing to lanes. The rest is for the messages that leave them.
 */
final class ShareWindow {
    /** A lane for fewer messages of a record key would save nothing. */
    private static final int KEY_MESSAGES_MIN = 16;

    private final ShareGroupState state;
    private final ShareLimits limits;
    private final boolean opensLanes;
    private final int limit;

    ShareWindow(ShareGroupState state, ShareContext context) {
        this.state = state;
        this.limits = context.limits;
        this.opensLanes = context.lanesEnabled;
        this.limit =
                (int) Math.min(limits.groupTrackedMax(), state.reserved + context.tracked.available(state.owner()));
    }

    /** Returns what the group must reserve. Without its free fifth, other groups could stop its cursors. */
    int reservation() {
        int cost = state.cost();
        return state.lanes.laneCount() == 0 ? cost : Math.max(cost, Math.min(limit, cost + cost / 4));
    }

    int free() {
        return limit - state.cost();
    }

    /** Returns how many more messages the group may track. Because of the minimum, full lanes can still drain. */
    int capacity() {
        return Math.max(limits.groupTrackedMin() - state.messages.size(), free());
    }

    boolean cursorsMayFillLanes() {
        return opensLanes && 9L * free() > limit;
    }

    /**
     * Returns how many deliverable messages the group tries to keep for each partition. A stopped group keeps them too,
     * so each takes only a small part of what the others have left.
     */
    int partitionStock() {
        int total = Math.min(limits.readAhead(), Math.max(limits.groupTrackedMin(), limit / 15));
        return Math.max(1, total / Math.max(1, state.cursors.size()));
    }

    /** Returns whether a message must open a lane, because enough messages like it are tracked. */
    boolean overflows(PartitionKey partition, Lane.Id id) {
        FlowIndex flows = state.index().flows;
        if (!opensLanes || !isInUse(id.kind())) {
            return false;
        } else if (flows == null || id.kind() == Kind.KEY) {
            return state.messages.size() >= Math.min(2 * limits.readAhead(), limit / 4)
                    && state.index().countWithKey(id.keyHash()) >= Math.min(KEY_MESSAGES_MIN, limits.readAhead() / 4);
        } else if (id.kind() == Kind.LEVEL) {
            return 5L * free() < limit && flows.deliverableCount(partition, id.level()) >= levelStock();
        }
        // Earlier flows have filled larger stocks, and cannot give them back.
        return stock(partition, id) >= (flows.levels.get(id.level()).deliverable < 2 * readAhead() ? target(id) : 1);
    }

    /** Returns false for the lanes that are left from earlier settings. They only drain. */
    boolean isInUse(Kind kind) {
        return kind == Kind.KEY ? state.settings.keyOrdered() : state.index().flows != null;
    }

    /** Returns the stock below which a lane is read again. */
    int target(Lane.Id id) {
        FlowIndex flows = state.index().flows;
        if (id.kind() == Kind.LEVEL || !isInUse(id.kind())) {
            return partitionStock();
        }
        int parts =
                Math.max(state.lanes.laneCount(id.level()), flows == null ? 0 : flows.levels.get(id.level()).stocks);
        return Math.max(1, readAhead() / Math.max(1, parts));
    }

    /** Returns the number of tracked messages that precede those of a lane, or a huge number if it must wait. */
    int stock(PartitionKey partition, Lane.Id id) {
        FlowIndex flows = state.index().flows;
        if (!isInUse(id.kind())) {
            return state.index().deliverableCount(partition);
        } else if (flows == null || id.kind() == Kind.KEY) {
            return state.index().countWithKey(id.keyHash());
        } else if (id.kind() == Kind.LEVEL) {
            return 4L * free() > limit || flows.deliverableCount(partition, id.level()) < levelStock()
                    ? 0
                    : Integer.MAX_VALUE;
        }
        FlowIndex.Flow flow = flows.flow(id.level(), id.fairnessKey());
        FlowIndex.Stock stock = flow == null ? null : flow.stocks.get(partition);
        if (stock == null) {
            return 0;
        }
        // A flow whose messages all wait for retries must leave memory for the others.
        return stock.flow.tracked >= capacity() ? Integer.MAX_VALUE : stock.deliverable.size();
    }

    private int levelStock() {
        return Math.max(1, partitionStock() / Classification.LEVELS);
    }

    /**
     * Returns the stocks of one level. Each has its own, because one urgent flow is consumed faster than many others.
     * Other groups may have left so little memory that the usual stocks would fill it.
     */
    private int readAhead() {
        FlowIndex flows = state.index().flows;
        return Math.min(limits.readAhead(), limit / 8) / Math.max(1, flows == null ? 0 : flows.levelCount());
    }
}
