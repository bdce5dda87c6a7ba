package io.millrace.partition.replica.replay;

import io.millrace.partition.producer.ProducerState.LogUpdate;
import io.millrace.raft.model.Entry;
import java.util.List;

/**
 * The producer state updates found in a range of the log.
 *
 * @param lastIndex the last index of the range
 * @param sizeBytes the payload bytes that were read
 */
record ReplayedEntries(List<LogUpdate> writes, long lastIndex, long sizeBytes) {
    static ReplayedEntries of(List<Entry> entries) {
        if (entries.isEmpty()) {
            throw new IllegalArgumentException("Log read returned no entries for a non-empty range");
        }
        return new ReplayedEntries(
                LoggedWrites.extract(entries),
                entries.get(entries.size() - 1).index(),
                entries.stream().mapToLong(entry -> entry.payload().sizeBytes()).sum());
    }
}
