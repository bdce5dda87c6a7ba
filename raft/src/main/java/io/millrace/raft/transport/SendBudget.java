package io.millrace.raft.transport;

import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The memory limit for all {@link SendQueue}s of a broker (docs/dev/membership.md#peer-connections). Thread-safe.
 *
 * <p>Each {@link Priority} may fill the budget to a higher level than the one before, so stalled peers leave space for
 * healthy ones, and records leave space for the metadata group. The last eighth is divided equally among the subqueues.
 * An empty subqueue accepts a frame of any size, so the budget can be exceeded by one frame per subqueue.
 */
final class SendBudget {
    enum Priority {
        /** Records for a subqueue that has not been empty for a whole tick. */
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
    private final AtomicInteger subqueues = new AtomicInteger();

    SendBudget(long bytesMax) {
        this.eighthBytes = bytesMax / 8;
    }

    /** Returns whether a subqueue that holds this many bytes may accept another frame. */
    boolean admits(Priority priority, long subqueueBytes) {
        return subqueueBytes * subqueues.get() <= eighthBytes || usedBytes.get() < priority.eighths * eighthBytes;
    }

    void addSubqueues(int delta) {
        subqueues.addAndGet(delta);
    }

    void addBytes(long delta) {
        usedBytes.addAndGet(delta);
    }

    long bytes() {
        return usedBytes.get();
    }
}
