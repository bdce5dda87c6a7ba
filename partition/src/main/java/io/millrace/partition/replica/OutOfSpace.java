package io.millrace.partition.replica;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** Distinguishes a full disk, which can recover, from other disk failures. */
public final class OutOfSpace {
    /** The operating system's messages for ENOSPC and EDQUOT. Neither Java nor LevelDB exposes the error number. */
    private static final List<String> WORDS = List.of("No space left on device", "Disk quota exceeded");

    private OutOfSpace() {}

    static boolean isIn(@Nullable Throwable failure) {
        for (Throwable each = failure; each != null; each = each.getCause()) {
            if (isSaidBy(String.valueOf(each.getMessage()))) {
                return true;
            }
        }
        return false;
    }

    /** Returns whether an error message indicates a full disk. */
    public static boolean isSaidBy(String problem) {
        return WORDS.stream().anyMatch(problem::contains);
    }
}
