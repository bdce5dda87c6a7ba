package io.millrace.raft.log;

import io.millrace.raft.log.storage.Storage;
import java.io.IOException;

/**
 * Thrown when data that was durable is corrupt, so this replica has lost entries that it acknowledged. If this prevents
 * opening, the log is unusable. A log that is already open keeps serving its other entries until the group can rebuild
 * the replica (docs/dev/storage.md#disk-failures).
 */
public final class LogCorruptedException extends IOException {
    private static final long serialVersionUID = 1;

    private final String file;
    private final long position;
    private final boolean isForeign;

    LogCorruptedException(Storage storage, String file, long position, long index, String detail) {
        this(
                "The log in " + storage + " is damaged: " + file + " at byte " + position
                        + (index < 0 ? "" : ", entry " + index) + ": "
                        + detail + ". This data had been flushed, so a crash cannot be the cause; check the disk.",
                file,
                position,
                false);
    }

    private LogCorruptedException(String message, String file, long position, boolean isForeign) {
        super(message);
        this.file = file;
        this.position = position;
        this.isForeign = isForeign;
    }

    /** @param evidence completes a sentence that begins with the name of the segment */
    static LogCorruptedException foreign(Storage storage, String segment, String evidence) {
        return new LogCorruptedException(
                "The log in " + storage + " belongs to another replica: " + segment + " " + evidence + ".",
                segment,
                0,
                true);
    }

    /** Reports corruption of a file that has no entries. */
    LogCorruptedException(Storage storage, String file, long position, String detail) {
        this(storage, file, position, -1, detail);
    }

    /** Returns whether the files are those of another replica. No part of such a log may be used. */
    public boolean isForeign() {
        return isForeign;
    }

    public String file() {
        return file;
    }

    /** Returns the byte position in the file. */
    public long position() {
        return position;
    }
}
