package io.millrace.raft.model;

import java.util.ArrayList;
import java.util.List;

/**
 * The index and term structure of a log: where each term starts, and where the log starts and ends. This is all that
 * Raft needs to know, and it takes a few numbers per term. It corresponds to Kafka's leader epoch cache (KIP-101).
 */
public final class TermHistory {
    private LogPosition start;
    /**
     * Strictly increasing in both term and index. Every element is after {@link #start} and not after the last index.
     */
    private final ArrayList<TermStart> starts;

    private long lastIndex;

    /**
     * Creates the history of a log.
     *
     * @param start the position before the first entry
     * @param starts the start of each term in the log, in order
     * @param lastIndex the last index, or {@code start.index()} if the log is empty
     */
    public TermHistory(LogPosition start, List<TermStart> starts, long lastIndex) {
        this.start = start;
        this.starts = new ArrayList<>(starts);
        this.lastIndex = lastIndex;
        LogPosition before = start;
        for (TermStart next : starts) {
            boolean isIncreasing = next.term() > before.term()
                    || (next.term() == before.term() && before.equals(start)); // the log starts in the middle of a term
            Invariant.check(
                    isIncreasing && next.firstIndex() > before.index() && next.firstIndex() <= lastIndex,
                    "term starts must be increasing and within the log: %s after %s, last index %s",
                    next,
                    before,
                    lastIndex);
            before = new LogPosition(next.firstIndex(), next.term());
        }
        Invariant.check(
                starts.isEmpty() ? lastIndex == start.index() : starts.get(0).firstIndex() == start.index() + 1,
                "the first term must start at the first entry: start %s, terms %s, last index %s",
                start,
                starts,
                lastIndex);
    }

    public static TermHistory empty() {
        return new TermHistory(LogPosition.ZERO, List.of(), 0);
    }

    public LogPosition start() {
        return start;
    }

    public long lastIndex() {
        return lastIndex;
    }

    public LogPosition last() {
        return new LogPosition(lastIndex, termAt(lastIndex));
    }

    /** Returns whether the log contains exactly this position. The start position counts as contained. */
    public boolean contains(LogPosition position) {
        return position.index() >= start.index()
                && position.index() <= lastIndex
                && termAt(position.index()) == position.term();
    }

    /** Returns the term at an index, which must be between {@code start().index()} and {@link #lastIndex()}. */
    public long termAt(long index) {
        Invariant.check(
                index >= start.index() && index <= lastIndex,
                "index %s is outside the log range %s to %s",
                index,
                start.index(),
                lastIndex);
        if (index == start.index()) {
            return start.term();
        }
        for (int i = starts.size() - 1; i >= 0; i--) { // search backwards, because most lookups are in the last term
            if (starts.get(i).firstIndex() <= index) {
                return starts.get(i).term();
            }
        }
        throw new IllegalStateException("unreachable: the first term starts at the first entry");
    }

    /** Returns the last position at or before {@code index} whose term is not later than {@code term}. */
    public LogPosition lastAtMost(long index, long term) {
        long at = Math.min(index, lastIndex);
        for (int i = starts.size() - 1; i >= 0; i--) {
            TermStart run = starts.get(i);
            if (run.firstIndex() > at) {
                continue;
            }
            if (run.term() <= term) {
                return new LogPosition(at, run.term());
            }
            at = run.firstIndex() - 1;
        }
        return start;
    }

    public void append(Entry entry) {
        Invariant.check(entry.index() == lastIndex + 1, "entry %s does not follow %s", entry.index(), lastIndex);
        long lastTerm =
                starts.isEmpty() ? start.term() : starts.get(starts.size() - 1).term();
        Invariant.check(
                entry.term() >= lastTerm, "term %s is lower than the preceding term %s", entry.term(), lastTerm);
        if (starts.isEmpty() || entry.term() > lastTerm) {
            starts.add(new TermStart(entry.term(), entry.index()));
        }
        lastIndex = entry.index();
    }

    public void truncateFrom(long index) {
        Invariant.check(
                index > start.index() && index <= lastIndex,
                "cannot truncate from index %s, which is not in the log",
                index);
        while (!starts.isEmpty() && starts.get(starts.size() - 1).firstIndex() >= index) {
            starts.remove(starts.size() - 1);
        }
        lastIndex = index - 1;
    }

    /** Removes all entries up to {@code position}, which must be in the log. */
    public void truncatePrefix(LogPosition position) {
        Invariant.check(contains(position), "cannot truncate the prefix to %s, which is not in the log", position);
        while (!starts.isEmpty() && nextStartAfterFirst() <= position.index() + 1) {
            starts.remove(0);
        }
        if (position.index() == lastIndex) {
            starts.clear();
        } else {
            starts.set(0, new TermStart(starts.get(0).term(), position.index() + 1));
        }
        start = position;
    }

    private long nextStartAfterFirst() {
        return starts.size() > 1 ? starts.get(1).firstIndex() : Long.MAX_VALUE;
    }

    /** Removes all entries. The next entry follows {@code position}. */
    public void restartAt(LogPosition position) {
        starts.clear();
        start = position;
        lastIndex = position.index();
    }
}
