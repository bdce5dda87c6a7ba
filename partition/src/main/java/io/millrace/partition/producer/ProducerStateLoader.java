package io.millrace.partition.producer;

import io.millrace.partition.producer.ProducerState.LogUpdate;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Loads a replica's {@link ProducerState} after a start and then keeps it in step with the log.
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
public final class ProducerStateLoader {
    /** An inclusive range of entries to replay. */
    public record Range(long first, long last) {}

    private final ArrayDeque<LogUpdate> buffered = new ArrayDeque<>();
    private ProducerState state = new ProducerState(Optional.empty());
    private boolean restored;
    private boolean loaded;
    private long applied;
    private long lastIndexOnDisk;
    private long committed;

    /** @param lastIndexOnDisk the last index of the log when it was opened */
    public ProducerStateLoader(long lastIndexOnDisk) {
        this.lastIndexOnDisk = lastIndexOnDisk;
    }

    /**
     * Sets the starting point: the state as of a committed entry, or an empty state at index 0.
     *
     * @param index at most the last index on disk
     */
    public void restore(ProducerState from, long index) {
        state = from;
        applied = index;
        committed = Math.max(committed, index);
        restored = true;
        maybeFinishLoading();
    }

    /** Returns the last index of the log when it was opened, lowered by any later truncation. */
    public long lastIndexOnDisk() {
        return lastIndexOnDisk;
    }

    /** Returns whether the state reflects the whole log. */
    public boolean isLoaded() {
        return loaded;
    }

    /** Returns whether the state reflects all committed entries, so that it no longer needs any of them. */
    public boolean hasAllCommitted() {
        return loaded || (restored && nextReplayRange().isEmpty());
    }

    /** Returns the log start offset as of the committed entries that have been replayed. */
    public long logStartOffset() {
        return state.logStartOffset();
    }

    /** Returns the seal as of the committed entries that have been replayed. */
    public Seal seal() {
        return state.seal();
    }

    /** Returns the manifest pointer as of the committed entries that have been replayed, or null if there is none. */
    public @Nullable ManifestPointer manifest() {
        return state.manifest();
    }

    /** Returns the transactions of the committed entries, or empty until {@link #hasAllCommitted()}. */
    public Optional<TransactionIndex> transactions() {
        return hasAllCommitted() ? Optional.of(state.transactions()) : Optional.empty();
    }

    /** Returns the {@link ProducerState#retryBytes} of what has been loaded so far. */
    public long retryBytes() {
        return state.retryBytes();
    }

    /** Returns the {@link TransactionIndex#heapBytes} of what has been loaded so far. */
    public long transactionBytes() {
        return state.transactions().heapBytes();
    }

    /** @throws IllegalStateException unless {@link #isLoaded()} */
    public ProducerState loadedState() {
        if (!loaded) {
            throw new IllegalStateException("Producer state is not fully loaded");
        }
        return state;
    }

    /** Returns the committed entries on disk that still need to be replayed, or empty if there are none right now. */
    public Optional<Range> nextReplayRange() {
        long last = Math.min(committed, lastIndexOnDisk);
        return restored && !loaded && applied < last ? Optional.of(new Range(applied + 1, last)) : Optional.empty();
    }

    /**
     * Applies the range returned by {@link #nextReplayRange()}, or a prefix of it.
     *
     * @param updates the updates from these entries, in order
     * @param last the last index that was read
     */
    public void replay(List<LogUpdate> updates, long last) {
        if (last <= applied || last > Math.min(committed, lastIndexOnDisk)) {
            throw new IllegalStateException("broken invariant: read up to entry " + last + ", applied " + applied
                    + ", committed " + committed + ", on disk " + lastIndexOnDisk);
        }
        for (LogUpdate update : updates) {
            state.onAppended(update);
            state.onCommitted(update.index()); // Otherwise undo records would keep every producer of the range.
        }
        state.onCommitted(last);
        applied = last;
        maybeFinishLoading();
    }

    /**
     * Drops the buffered entries, which are then replayed like the earlier ones. This bounds the memory of a replica
     * that has to wait before {@link #restore}.
     */
    public void replayBufferedLater() {
        if (!restored && !buffered.isEmpty()) {
            lastIndexOnDisk = buffered.getLast().index();
            buffered.clear();
        }
    }

    public void onAppended(LogUpdate update) {
        if (loaded) {
            state.onAppended(update);
        } else {
            buffered.add(update);
        }
    }

    /** Rolls back the entries from {@code fromIndex} on. */
    public void onTruncated(long fromIndex) {
        if (loaded) {
            state.onTruncated(fromIndex);
            return;
        }
        while (!buffered.isEmpty() && buffered.getLast().index() >= fromIndex) {
            buffered.removeLast();
        }
        lastIndexOnDisk = Math.min(lastIndexOnDisk, fromIndex - 1);
        maybeFinishLoading();
    }

    /** Discards proposed writes that did not reach the log and never will. */
    public void abandonProposed() {
        state.abandonProposed();
    }

    public void onCommitted(long index) {
        committed = Math.max(committed, index);
        if (loaded) {
            state.onCommitted(committed);
        }
    }

    /**
     * Returns the highest index known to be committed. After a restart it can exceed Raft's commit index, because
     * snapshots cover only committed entries.
     */
    public long committedIndex() {
        return committed;
    }

    private void maybeFinishLoading() {
        if (restored && !loaded && applied >= lastIndexOnDisk) {
            loaded = true;
            buffered.forEach(state::onAppended);
            buffered.clear();
            state.onCommitted(committed);
        }
    }
}
