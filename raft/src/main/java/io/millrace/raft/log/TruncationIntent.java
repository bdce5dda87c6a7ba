package io.millrace.raft.log;

import io.millrace.raft.log.segment.SegmentHeader;
import io.millrace.raft.log.segment.SegmentIndex;
import io.millrace.raft.log.storage.Storage;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * The intent to truncate durable entries from a given index on. Without it, a crash during truncation could look like
 * corruption. A file system zeroes the rest of a truncated block and may persist those zeros before the new file size.
 * The zeros are then followed by old frames that claim a durable entry at that position.
 */
record TruncationIntent(long index) {
    private static final String FILE = "truncate.intent";

    /** @param files the names of the files in the directory */
    static Optional<TruncationIntent> readPending(Storage storage, List<String> files) throws IOException {
        if (!files.contains(FILE)) {
            return Optional.empty();
        }
        return IntentFile.read(storage, FILE, 1).map(values -> new TruncationIntent(values[0]));
    }

    void persist(Storage storage) throws IOException {
        IntentFile.write(storage, FILE, index);
    }

    /**
     * Removes the segments that start after the truncation index, and the index file of the segment that contains it.
     * That index file covers truncated frames and must not reappear after new frames are written.
     */
    void removeFiles(Storage storage) throws IOException {
        String shortened = "";
        for (String name : storage.list().stream().sorted().toList()) {
            if (!SegmentHeader.isFileName(name)) {
                continue;
            }
            if (name.compareTo(SegmentHeader.fileName(index)) <= 0) {
                shortened = name;
            } else {
                storage.delete(name);
                storage.delete(SegmentIndex.fileNameFor(name));
            }
        }
        if (!shortened.isEmpty()) {
            storage.delete(SegmentIndex.fileNameFor(shortened));
        }
        storage.syncDirectory();
    }

    /** Removes the intent file. Call this after the segment has been truncated and flushed. */
    static void complete(Storage storage) throws IOException {
        IntentFile.remove(storage, FILE);
    }
}
