package io.millrace.raft.model;

/**
 * An entry of the replicated log. Its index and term identify it and, by the Log Matching Property (Raft §5.3), all
 * earlier entries.
 *
 * @param index the position in the log, starting at 1 and without gaps
 * @param term the term of the leader that created the entry
 */
public record Entry(long index, long term, EntryType type, Payload payload) {
    public Entry {
        if (index < 1 || term < 1) {
            throw new IllegalArgumentException("index and term must be at least 1, but are " + index + " and " + term);
        }
    }

    public LogPosition position() {
        return new LogPosition(index, term);
    }
}
