package io.millrace.partition.replica;

import io.millrace.partition.raft.Entry;
import io.millrace.partition.raft.EntryType;
import io.millrace.partition.state.WriteHistory.Logged;
import java.util.List;

/**
 * The producer state and truncation decisions found in a range of the log.
 *
 * @param truncations the decisions to truncate the log prefix
 * @param lastIndex the last index of the range
 * @param sizeBytes the payload bytes that were read
 */
record HistoryInLog(List<Logged> writes, List<Entry> trims, long lastIndex, long sizeBytes) {
    static HistoryInLog of(List<Entry> entries) {
        if (entries.isEmpty()) {
            throw new IllegalArgumentException("Log read returned no entries for a non-empty range");
        }
        return new HistoryInLog(
                LoggedWrites.in(entries),
                entries.stream().filter(entry -> entry.type() == EntryType.TRIM).toList(),
                entries.get(entries.size() - 1).index(),
                entries.stream().mapToLong(entry -> entry.payload().sizeBytes()).sum());
    }
}
