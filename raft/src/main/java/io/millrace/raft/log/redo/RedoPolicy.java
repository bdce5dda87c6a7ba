package io.millrace.raft.log.redo;

import java.util.concurrent.atomic.AtomicInteger;

/**
 * Decides whether small appends should share fsyncs. Sharing writes each byte twice, so it starts when several logs fsync
 * at once, and ends when the groups have only one record for a while. Thread-safe; a race only delays a decision.
 */
final class RedoPolicy {
    static final int CONCURRENT_FSYNCS_MIN = 3;
    static final int SINGLE_RECORD_GROUPS_MAX = 64;

    private final AtomicInteger fsyncs = new AtomicInteger();
    private final AtomicInteger groupsLeft = new AtomicInteger();

    boolean isSharing() {
        return groupsLeft.get() > 0;
    }

    void onFsyncStarted() {
        if (fsyncs.incrementAndGet() >= CONCURRENT_FSYNCS_MIN) {
            groupsLeft.set(SINGLE_RECORD_GROUPS_MAX);
        }
    }

    void onFsyncEnded() {
        fsyncs.decrementAndGet();
    }

    void onGroup(int records) {
        groupsLeft.updateAndGet(left -> records > 1 ? SINGLE_RECORD_GROUPS_MAX : Math.max(0, left - 1));
    }
}
