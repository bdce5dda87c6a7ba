package io.millrace.raft.log;

import java.util.ArrayDeque;
import java.util.OptionalLong;

/**
 * The mapping from log indexes to record offsets: the next offset after each uncommitted entry, and the high watermark.
 *
 * <p>It tracks entries from the last resolved commit on. After a restart, an unknown part of the log is committed and
 * the offsets of earlier entries are unknown. Methods then report that, and the caller looks the offset up in the log
 * and passes it to {@link #resolve}.
 */
public final class LogOffsets {
    /** The offset that follows the entry at {@code index}. */
    private record Mark(long index, long nextOffset) {}

    /** Ordered by index, with at most one gap, after the first mark. The last mark is the end of the log. */
    private final ArrayDeque<Mark> marks = new ArrayDeque<>();

    private long commitIndex;
    private long highWatermark;

    /**
     * Creates the offsets for a log that was just opened.
     *
     * @param lastIndex the last index in the log
     * @param nextOffset the offset after that entry
     * @param startOffset the log start offset, which is a lower bound for the high watermark
     */
    public LogOffsets(long lastIndex, long nextOffset, long startOffset) {
        marks.add(new Mark(lastIndex, nextOffset));
        highWatermark = startOffset;
    }

    /** Returns the offset after the last record in the log, committed or not. */
    public long logEndOffset() {
        return marks.getLast().nextOffset();
    }

    /** Returns the offset after the last record known to be committed. */
    public long highWatermark() {
        return highWatermark;
    }

    /** Returns the last resolved commit index. All records below the high watermark are at or before it. */
    public long commitIndex() {
        return commitIndex;
    }

    public void onAppended(long index, long nextOffset) {
        Mark last = marks.getLast();
        if (index <= last.index() || nextOffset < last.nextOffset()) {
            throw new IllegalStateException(
                    "broken invariant: entry " + index + " up to offset " + nextOffset + " after " + last);
        }
        marks.add(new Mark(index, nextOffset));
    }

    /**
     * Removes this entry and all later ones.
     *
     * @return whether the log end offset is still known; if not, the caller must pass the offset after entry
     *     {@code fromIndex - 1} to {@link #resolve}
     */
    public boolean onTruncated(long fromIndex) {
        if (fromIndex <= commitIndex) {
            throw new IllegalStateException(
                    "broken invariant: truncation at index " + fromIndex + " with commit index " + commitIndex);
        }
        while (!marks.isEmpty() && marks.getLast().index() >= fromIndex) {
            marks.removeLast();
        }
        return !marks.isEmpty() && marks.getLast().index() == fromIndex - 1;
    }

    /**
     * Advances the commit index.
     *
     * @return the new high watermark, or empty if the offset after this entry is unknown; the caller must then pass it
     *     to {@link #resolve} and retry
     */
    public OptionalLong onCommitted(long index) {
        while (marks.size() > 1 && second().index() <= index) {
            marks.removeFirst();
        }
        Mark at = marks.getFirst();
        if (index > commitIndex && at.index() != index) {
            return OptionalLong.empty();
        }
        if (index > commitIndex) {
            commitIndex = index;
            highWatermark = Math.max(highWatermark, at.nextOffset());
        }
        return OptionalLong.of(highWatermark);
    }

    /**
     * Supplies the offset after the entry at {@code index}, which {@link #onCommitted} or {@link #onTruncated} could not
     * resolve.
     */
    public void resolve(long index, long nextOffset) {
        Mark found = new Mark(index, nextOffset);
        if (marks.isEmpty() || index > marks.getLast().index()) {
            marks.addLast(found);
        } else {
            if (marks.getFirst().index() < index) {
                marks.removeFirst(); // an older commit; the entries between it and this one were never tracked
            }
            marks.addFirst(found);
        }
    }

    private Mark second() {
        var iterator = marks.iterator();
        iterator.next();
        return iterator.next();
    }
}
