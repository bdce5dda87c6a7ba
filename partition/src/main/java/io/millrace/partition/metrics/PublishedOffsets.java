package io.millrace.partition.metrics;

import io.millrace.common.dispatch.TaskBatch;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The offsets of a serving leader, which a fetch can read and watch without a message to the replica. The replica
 * publishes each change before it acknowledges it, so a fetch sees every earlier acknowledged write. Thread-safe.
 */
public final class PublishedOffsets {
    /** The offsets at one instant. The entries up to the commit index end at the high watermark. */
    public record Offsets(long term, long commitIndex, long logStartOffset, long highWatermark, long lastStableOffset) {
        /** Returns whether a fetch may start at the offset. */
        public boolean contains(long offset) {
            return offset >= logStartOffset && offset <= highWatermark;
        }
    }

    private volatile @Nullable Offsets current;

    /** Guarded by this. It has at most two elements for each client connection. */
    private final Set<Runnable> watchers = new LinkedHashSet<>();

    /** Returns null unless the replica is a serving leader. */
    public @Nullable Offsets current() {
        return current;
    }

    /** Replaces the offsets. If they have changed, it runs and removes all watchers. */
    public void publish(@Nullable Offsets offsets) {
        List<Runnable> notified;
        synchronized (this) {
            if (Objects.equals(offsets, current)) {
                return;
            }
            current = offsets;
            if (watchers.isEmpty()) {
                return;
            }
            notified = List.copyOf(watchers);
            watchers.clear();
        }
        notified.forEach(TaskBatch::afterwards); // A fetch then finds all partitions that committed together.
    }

    /**
     * Adds a watcher, or returns false if the offsets have already changed.
     *
     * @param watcher runs once on the replica's thread, so it must be fast and must not throw
     */
    public synchronized boolean watch(Offsets seen, Runnable watcher) {
        boolean isCurrent = seen.equals(current);
        if (isCurrent) {
            watchers.add(watcher);
        }
        return isCurrent;
    }

    public synchronized void unwatch(Runnable watcher) {
        watchers.remove(watcher);
    }
}
