package io.millrace.raft.log.storage;

import java.io.IOException;

/** Thrown when the disk reports a read error, for example because of a bad sector or a detached device. */
public final class DiskReadException extends IOException {
    private static final long serialVersionUID = 1;

    public DiskReadException(String file, long position, Throwable cause) {
        super(file + " cannot be read at byte " + position + ": " + cause.getMessage() + "; check the disk", cause);
    }
}
