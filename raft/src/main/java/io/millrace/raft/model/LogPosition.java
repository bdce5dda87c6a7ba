package io.millrace.raft.model;

/** The index and term of an entry in the replicated log. {@link #ZERO} is the position before the very first entry. */
public record LogPosition(long index, long term) {
    public static final LogPosition ZERO = new LogPosition(0, 0);

    /** Compares logs as in Raft §5.4.1: the later term is more up to date, and within a term the higher index. */
    public boolean isAtLeastAsUpToDateAs(LogPosition other) {
        return term > other.term || (term == other.term && index >= other.index);
    }
}
