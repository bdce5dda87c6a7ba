package io.millrace.raft.log;

import java.io.IOException;

/**
 * Thrown when the requested entries are not in the log, because its prefix was truncated, they were truncated during
 * the read, or the log is closed.
 */
public class EntriesUnavailableException extends IOException {
    private static final long serialVersionUID = 1;

    EntriesUnavailableException(String message) {
        super(message);
    }
}
