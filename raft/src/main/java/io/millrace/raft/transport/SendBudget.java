package io.millrace.raft.transport;

import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The memory limit for all {@link SendQueue}s of a broker (docs/design/membership.md#peer-connections). Thread-safe.
 *
 * <p>Each {@link Priority} may fill the budget to a higher level than the one before, so stalled peers leave space for
 * healthy ones, and records leave space for the metadata group. The last eighth is divided equally among the lanes. An
 * empty lane accepts a frame of any size, so the budget can be exceeded by one frame per lane.
 */
final class SendBudget {
    enum Priority {
        /** Records for a lane that has not been empty for a whole tick. */
        BACKLOG(4),
        RECORDS(6),
        /** The metadata group, and actor messages, which are not retransmitted. */
        CONTROL(7);

        private final int eighths;

        Priority(int eighths) {
            this.eighths = eighths;
        }
    }

    private final long eighthBytes;
    private final AtomicLong usedBytes = new AtomicLong();
    private final AtomicInteger lanes = new AtomicInteger();

    SendBudget(long bytesMax) {
        this.eighthBytes = bytesMax / 8;
    }

    /** Returns whether a lane that holds this many bytes may accept another frame. */
    boolean admits(Priority priority, long laneBytes) {
        return laneBytes * lanes.get() <= eighthBytes || usedBytes.get() < priority.eighths * eighthBytes;
    }

    void addLanes(int delta) {
        lanes.addAndGet(delta);
    }

    void addBytes(long delta) {
        usedBytes.addAndGet(delta);
    }

    long bytes() {
        return usedBytes.get();
    }
}
