package io.millrace.node.config;

import io.millrace.raft.log.storage.DiskSpace;

/**
 * The disk space to keep free. With less than the reserve free, the state is {@link DiskSpace#LOW}; with less than half
 * of it, {@link DiskSpace#EXHAUSTED}; and with less than a sixteenth, {@link DiskSpace#FULL}. Leaving the first two
 * states takes an additional eighth of the reserve, so that the state does not flap around a threshold.
 *
 * @param bytes the size of the reserve; if 0, space is always ample
 */
public record DiskReserve(long bytes) {
    public DiskReserve {
        if (bytes < 0) {
            throw new IllegalArgumentException("the reserve must not be negative: " + bytes + " bytes");
        }
    }

    /** Returns the part of the reserve that only the journal and the cluster metadata may use. */
    public long floorBytes() {
        return bytes / 16;
    }

    /** Returns the space that compaction may use. It stays above the floor, so that groups and queues can continue. */
    public long compactionBytes(long freeBytes) {
        return freeBytes - 2 * floorBytes();
    }

    public DiskSpace nextState(DiskSpace before, long freeBytes) {
        long hysteresis = bytes / 8;
        if (freeBytes < floorBytes()) {
            return DiskSpace.FULL;
        } else if (freeBytes < bytes / 2 + (before.followersAcceptRecords() ? 0 : hysteresis)) {
            return DiskSpace.EXHAUSTED;
        }
        return freeBytes < bytes + (before == DiskSpace.NORMAL ? 0 : hysteresis) ? DiskSpace.LOW : DiskSpace.NORMAL;
    }
}
