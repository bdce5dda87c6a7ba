package io.millrace.coordinator.scheduler.state;

import io.millrace.coordinator.format.StoredSchedulerRecord.IndexEntry;
import io.millrace.coordinator.transfer.model.WriteId;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** The selection of entries within a limit on their number and size. */
final class Batches {
    static final int MESSAGES_MAX = 500;
    static final int DEAD_LETTERS_MAX = 16;

    /** Leaves 1 KiB for the headers of each dead letter. */
    private static final int BYTES_MAX = WriteId.BATCH_BYTES_MAX - (DEAD_LETTERS_MAX << 10);

    private Batches() {}

    /** Returns the longest prefix that satisfies the condition and the limits. The first entry may have any size. */
    static List<IndexEntry> prefix(Iterable<IndexEntry> entries, int countMax, Predicate<IndexEntry> condition) {
        List<IndexEntry> batch = new ArrayList<>();
        long bytes = 0;
        for (IndexEntry entry : entries) {
            bytes += entry.getSizeBytes();
            if (batch.size() == countMax || !condition.test(entry) || (bytes > BYTES_MAX && !batch.isEmpty())) {
                break;
            }
            batch.add(entry);
        }
        return batch;
    }

    static long sizeBytes(List<IndexEntry> entries) {
        return entries.stream().mapToLong(IndexEntry::getSizeBytes).sum();
    }
}
