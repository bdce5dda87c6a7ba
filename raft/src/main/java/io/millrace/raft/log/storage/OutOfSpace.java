package io.millrace.raft.log.storage;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** Distinguishes a full disk, which can recover, from other disk failures. */
public final class OutOfSpace {
    /**
     * The operating system's messages for ENOSPC and EDQUOT, and those of an English Windows for ERROR_DISK_FULL and
     * ERROR_HANDLE_DISK_FULL. Neither Java nor LevelDB exposes the error number.
     */
    private static final List<String> ERROR_MESSAGES = List.of(
            "No space left on device", "Disk quota exceeded", "not enough space on the disk", "The disk is full");

    private OutOfSpace() {}

    public static boolean isCauseOf(@Nullable Throwable failure) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (matchesMessage(String.valueOf(cause.getMessage()))) {
                return true;
            }
        }
        return false;
    }

    /** Returns whether an error message indicates a full disk. */
    public static boolean matchesMessage(String problem) {
        return ERROR_MESSAGES.stream().anyMatch(problem::contains);
    }
}
