package io.millrace.node.storage;

import io.millrace.raft.log.storage.DiskSpace;

/** The result of the latest disk space check. Thread-safe. */
public final class DiskReport {
    /**
     * The state of the disk.
     *
     * @param freeBytes the bytes available to this process; negative before the first check
     */
    public record State(DiskSpace space, long freeBytes) {
        public boolean isKnown() {
            return freeBytes >= 0;
        }
    }

    private volatile State state = new State(DiskSpace.NORMAL, -1);

    public State state() {
        return state;
    }

    public DiskSpace space() {
        return state.space();
    }

    void update(State now) {
        state = now;
    }
}
