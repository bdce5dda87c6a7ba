package io.millrace.partition.replica;

import io.millrace.partition.log.LogCorruptedException;
import io.millrace.partition.log.UnreadableException;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Distinguishes log corruption from other read failures. */
public final class LogDamage {
    private LogDamage() {}

    /** Returns a description of the corruption behind this failure, or empty if it has another cause. */
    public static Optional<String> in(@Nullable Throwable failure) {
        for (Throwable each = failure; each != null; each = each.getCause()) {
            if (each instanceof LogCorruptedException || each instanceof UnreadableException) {
                return Optional.ofNullable(each.getMessage());
            }
        }
        return Optional.empty();
    }
}
