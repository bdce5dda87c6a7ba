package io.millrace.raft.log;

import io.millrace.raft.log.storage.Storage;
import java.io.IOException;

/**
 * Thrown when data that was durable is corrupt, so this replica has lost entries that it acknowledged. If this prevents
 * opening, the log is unusable. A log that is already open keeps serving its other entries until the group can rebuild
 * the replica (docs/design/storage.md#disk-failures).
 */
public final class LogCorruptedException extends IOException {
    private static final long serialVersionUID = 1;

    private final String file;
    private final long position;

    LogCorruptedException(Storage storage, String file, long position, long index, String detail) {
        super("The log in " + storage + " is damaged: " + file + " at byte " + position
                + (index < 0 ? "" : ", entry " + index) + ": "
                + detail + ". This data had been flushed, so a crash cannot be the cause; check the disk.");
        this.file = file;
        this.position = position;
    }

    /** Reports corruption of a file that has no entries. */
    LogCorruptedException(Storage storage, String file, long position, String detail) {
        this(storage, file, position, -1, detail);
    }

    public String file() {
        return file;
    }

    /** Returns the byte position in the file. */
    public long position() {
        return position;
    }
}
