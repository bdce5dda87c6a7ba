package io.millrace.node.lifecycle;

import io.millrace.raft.log.storage.DiskSpace;

/**
 * The settings and the state of this broker, as far as the lifecycle depends on them.
 *
 * @param slots how many replicas may run at once, without the internal ones
 * @param idleMillis how long a partition must be unused before it passivates by itself, or {@link #NEVER_IDLE}
 * @param diskFailing whether the disk's own probe fails
 * @param mayStart whether the shard that hosts the replicas runs
 * @param stopping whether the broker is shutting down
 */
record BrokerConditions(
        int slots, long idleMillis, DiskSpace space, boolean diskFailing, boolean mayStart, boolean stopping) {
    /** Adding this to a time does not overflow. */
    static final long NEVER_IDLE = Long.MAX_VALUE / 2;

    BrokerConditions withSlots(int count) {
        return new BrokerConditions(count, idleMillis, space, diskFailing, mayStart, stopping);
    }

    Fitness fitness() {
        if (!space.followersAcceptRecords()) {
            return Fitness.CANNOT_APPEND;
        }
        return space.leadersAcceptRecords() && !stopping ? Fitness.CAN_LEAD : Fitness.CAN_FOLLOW;
    }

    boolean diskWorks() {
        return space.hasReserve() && !diskFailing;
    }
}
