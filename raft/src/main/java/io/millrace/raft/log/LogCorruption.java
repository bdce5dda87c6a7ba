package io.millrace.raft.log;

import io.millrace.raft.log.storage.DiskReadException;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Distinguishes log corruption from other read failures. */
public final class LogCorruption {
    private LogCorruption() {}

    /** Returns a description of the corruption behind this failure, or empty if it has another cause. */
    public static Optional<String> find(@Nullable Throwable failure) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof LogCorruptedException || cause instanceof DiskReadException) {
                return Optional.ofNullable(cause.getMessage());
            }
        }
        return Optional.empty();
    }
}
