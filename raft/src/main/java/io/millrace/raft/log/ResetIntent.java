package io.millrace.raft.log;

import io.millrace.raft.log.segment.SegmentHeader;
import io.millrace.raft.log.segment.SegmentIndex;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.model.LogPosition;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** The intent to delete all entries and restart the log at a given position. */
record ResetIntent(LogPosition start, long nextOffset) {
    private static final String FILE = "reset.intent";

    /** The intent to delete the log entirely. */
    static final ResetIntent DELETION = new ResetIntent(LogPosition.ZERO, 0);

    boolean isDeletion() {
        return equals(DELETION);
    }

    /** @param files the names of the files in the directory */
    static Optional<ResetIntent> readPending(Storage storage, List<String> files) throws IOException {
        if (!files.contains(FILE)) {
            return Optional.empty();
        }
        return IntentFile.read(storage, FILE, 3)
                .map(values -> new ResetIntent(new LogPosition(values[0], values[1]), values[2]));
    }

    void persist(Storage storage) throws IOException {
        IntentFile.write(storage, FILE, start.index(), start.term(), nextOffset);
    }

    /** Removes all segments and indexes, including those left by an interrupted attempt. */
    static void removeFiles(Storage storage) throws IOException {
        for (String name : storage.list()) {
            if (SegmentHeader.isFileName(name) || SegmentIndex.isFileName(name)) {
                storage.delete(name);
            }
        }
        storage.syncDirectory();
    }

    /** Removes the intent file. Call this after the new segment, if any, is durable. */
    static void complete(Storage storage) throws IOException {
        IntentFile.remove(storage, FILE);
    }
}
