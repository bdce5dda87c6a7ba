package io.millrace.node.capacity;

import io.millrace.common.memory.HeapBudget;

/**
 * The part of {@link HeapBudget#COORDINATOR_STATE} that all schedulers may take together: five eighths of that budget
 * for pending messages, and one eighth for the histories of finished messages and requests. One broker may have to load
 * all schedulers.
 */
public final class SchedulerMemory {
    /** The heap of a pending message without a producer group. */
    public static final int MESSAGE_BYTES = 300;

    /** The heap of a finished message without a producer group. */
    public static final int FINISHED_BYTES = 180;

    /** The heap of a remembered request. */
    public static final int REQUEST_BYTES = 270;

    /** More messages would make a failover slow. */
    private static final int PENDING_DEFAULT_MAX = 1_200_000;

    private static final int HISTORY_MAX = 20_000;
    private static final int HISTORY_MIN = 100;

    private SchedulerMemory() {}

    public static long bytesMax() {
        return HeapBudget.COORDINATOR_STATE.bytes() / 4 * 3;
    }

    /** Returns the default of {@code scheduler.max-pending}. */
    public static long pendingDefault(long heapBytes) {
        long messages = HeapBudget.COORDINATOR_STATE.bytesOf(heapBytes) / 8 * 5 / MESSAGE_BYTES;
        return Math.min(PENDING_DEFAULT_MAX, messages - messages % 1_000);
    }

    /** Returns how many finished messages, and how many requests, each of the schedulers remembers. */
    public static int historyMax(long heapBytes, int schedulers) {
        long bytes = HeapBudget.COORDINATOR_STATE.bytesOf(heapBytes) / 8 / schedulers;
        return (int) Math.max(HISTORY_MIN, Math.min(HISTORY_MAX, bytes / (FINISHED_BYTES + REQUEST_BYTES)));
    }
}
