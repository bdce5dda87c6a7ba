package io.millrace.raft.log;

import io.millrace.raft.log.storage.Storage;
import java.io.IOException;

/**
 * Thrown when an earlier write or fsync of this log has failed. The state on disk is unknown from then on, and retrying
 * proves nothing, because the operating system reports a lost page only once. The log must be reopened.
 */
public final class LogFailedException extends IOException {
    private static final long serialVersionUID = 1;

    LogFailedException(Storage storage, Throwable cause) {
        super("The log in " + storage + " failed earlier and rejects writes until it is reopened", cause);
    }
}
