package io.millrace.node.config;

import io.millrace.raft.log.storage.DiskSpace;

/**
 * The disk space to keep free. With less than the reserve free, the state is {@link DiskSpace#LOW}; with less than half
 * of it, {@link DiskSpace#EXHAUSTED}. Leaving either state takes an additional eighth of the reserve, so that the state
 * does not flap around a threshold.
 *
 * @param bytes the size of the reserve; if 0, space is always ample
 */
public record DiskReserve(long bytes) {
    public DiskReserve {
        if (bytes < 0) {
            throw new IllegalArgumentException("the reserve must not be negative: " + bytes + " bytes");
        }
    }

    public DiskSpace nextState(DiskSpace before, long freeBytes) {
        long hysteresis = bytes / 8;
        long low = bytes + (before == DiskSpace.NORMAL ? 0 : hysteresis);
        long exhausted = bytes / 2 + (before == DiskSpace.EXHAUSTED ? hysteresis : 0);
        return freeBytes < exhausted ? DiskSpace.EXHAUSTED : freeBytes < low ? DiskSpace.LOW : DiskSpace.NORMAL;
    }
}
