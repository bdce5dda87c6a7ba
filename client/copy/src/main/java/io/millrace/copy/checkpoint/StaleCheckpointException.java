package io.millrace.copy.checkpoint;

import io.millrace.copy.CopyException;

/** The reason why one checkpoint cannot be used. A later one can succeed. */
public final class StaleCheckpointException extends CopyException {
    public StaleCheckpointException(String message) {
        super(message);
    }
}
