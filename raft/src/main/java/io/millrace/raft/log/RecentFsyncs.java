package io.millrace.raft.log;

import java.util.ArrayDeque;
import java.util.Optional;

/** The times of a log's latest fsyncs, for tracing. Thread-safe. */
public final class RecentFsyncs {
    private static final int FSYNCS_MAX = 16;

    /** An fsync that made a range of entries durable. Times are those of {@link System#nanoTime}. */
    public record Fsync(long firstIndex, long lastIndex, long startNanos, long durationNanos) {}

    private final ArrayDeque<Fsync> latestFirst = new ArrayDeque<>();

    /** Records an fsync of all entries up to an index. */
    public synchronized void add(long lastIndex, long startNanos, long durationNanos) {
        long firstIndex = latestFirst.isEmpty() ? 0 : latestFirst.getFirst().lastIndex() + 1;
        if (latestFirst.size() == FSYNCS_MAX) {
            latestFirst.removeLast();
        }
        latestFirst.addFirst(new Fsync(firstIndex, lastIndex, startNanos, durationNanos));
    }

    /**
     * Returns the fsync that made an entry durable, or empty if it has not finished or is no longer recent.
     *
     * @param proposedNanos excludes the fsync of a truncated entry that had the same index
     */
    public synchronized Optional<Fsync> of(long index, long proposedNanos) {
        return latestFirst.stream()
                .filter(fsync -> fsync.firstIndex() <= index && index <= fsync.lastIndex())
                .filter(fsync -> fsync.startNanos() - proposedNanos >= 0)
                .findFirst();
    }
}
