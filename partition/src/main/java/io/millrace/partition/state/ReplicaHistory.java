package io.millrace.partition.state;

import io.millrace.partition.state.WriteHistory.Logged;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;

/**
 * Loads a replica's {@link WriteHistory} after a start and then keeps it in step with the log.
 *
 * <p>It is not known how much of the log on disk is committed, and the rest may be truncated. Existing entries are
 * therefore replayed only once they are known to be committed. New entries are buffered until the replay has reached
 * the end of the existing log.
 *
 * <pre>
 * from a snapshot    replayed once committed      on disk, may be truncated   appended since the start
 * ─────────────────┬────────────────────────────┬───────────────────────────┬─────────────────▶
 *                                            applied                  lastIndexOnDisk   buffered
 * </pre>
 *
 * <p>A leader's own first entry follows all existing entries, so loading can finish once that entry is committed.
 */
public final class ReplicaHistory {
    /** An inclusive range of entries to replay. */
    public record Range(long first, long last) {}

    private final ArrayDeque<Logged> waiting = new ArrayDeque<>();
    private WriteHistory history = new WriteHistory(Optional.empty());
    private boolean restored;
    private boolean complete;
    private long applied;
    private long lastFound;
    private long committed;

    /** @param lastIndexOnDisk the last index of the log when it was opened */
    public ReplicaHistory(long lastFound) {
        this.lastFound = lastFound;
    }

    /**
     * Sets the starting point: the state as of a committed entry, or an empty state at index 0.
     *
     * @param index at most the last index on disk
     */
    public void restored(WriteHistory from, long index) {
        history = from;
        applied = index;
        committed = Math.max(committed, index);
        restored = true;
        completeIfPossible();
    }

    /** Returns the last index of the log when it was opened, lowered by any later truncation. */
    public long lastFound() {
        return lastFound;
    }

    /** Returns whether the state reflects the whole log. */
    public boolean isComplete() {
        return complete;
    }

    /** Returns whether the state reflects all committed entries, so that it no longer needs any of them. */
    public boolean hasAllCommitted() {
        return complete || (restored && toRead().isEmpty());
    }

    /** @throws IllegalStateException unless {@link #isComplete()} */
    public WriteHistory complete() {
        if (!complete) {
            throw new IllegalStateException("Producer state is not fully loaded");
        }
        return history;
    }

    /** Returns the committed entries on disk that still need to be replayed, or empty if there are none right now. */
    public Optional<Range> toRead() {
        long last = Math.min(committed, lastFound);
        return restored && !complete && applied < last ? Optional.of(new Range(applied + 1, last)) : Optional.empty();
    }

    /**
     * Applies the range returned by {@link #toRead()}, or a prefix of it.
     *
     * @param updates the updates from these entries, in order
     * @param last the last index that was read
     */
    public void read(List<Logged> found, long last) {
        if (last <= applied || last > Math.min(committed, lastFound)) {
            throw new IllegalStateException("broken invariant: read up to entry " + last + ", applied " + applied + ", committed " + committed + ", on disk " + lastFound);
        }
        found.forEach(history::appended);
        history.committed(last);
        applied = last;
        completeIfPossible();
    }

    public void appended(Logged logged) {
        if (complete) {
            history.appended(logged);
        } else {
            waiting.add(logged);
        }
    }

    /** Rolls back the entries from {@code fromIndex} on. */
    public void truncated(long fromIndex) {
        if (complete) {
            history.truncated(fromIndex);
            return;
        }
        while (!waiting.isEmpty() && waiting.getLast().index() >= fromIndex) {
            waiting.removeLast();
        }
        lastFound = Math.min(lastFound, fromIndex - 1);
        completeIfPossible();
    }

    /** Discards proposed writes that did not reach the log and never will. */
    public void abandonProposed() {
        history.abandonProposed();
    }

    public void committed(long index) {
        committed = Math.max(committed, index);
        if (complete) {
            history.committed(committed);
        }
    }

    /**
     * Returns the highest index known to be committed. After a restart it can exceed Raft's commit index, because
     * snapshots cover only committed entries.
     */
    public long committedIndex() {
        return committed;
    }

    private void completeIfPossible() {
        if (restored && !complete && applied >= lastFound) {
            complete = true;
            waiting.forEach(history::appended);
            waiting.clear();
            history.committed(committed);
        }
    }
}
