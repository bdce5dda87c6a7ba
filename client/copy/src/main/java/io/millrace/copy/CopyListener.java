package io.millrace.copy;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * The receiver of an engine's messages. Each is one line, and can have names that clients chose. Any thread may call
 * it.
 */
public interface CopyListener {
    CopyListener NONE = (kind, message) -> {};

    enum Kind {
        RESULT,
        PROGRESS,
        WARNING
    }

    void onMessage(Kind kind, String message);

    default void onResult(String message) {
        onMessage(Kind.RESULT, message);
    }

    default void onProgress(String message) {
        onMessage(Kind.PROGRESS, message);
    }

    default void onWarning(String message) {
        onMessage(Kind.WARNING, message);
    }

    /** Returns a receiver of warnings that omits repetitions. */
    default Consumer<String> warningOnce() {
        Set<String> seen = ConcurrentHashMap.newKeySet();
        return warning -> {
            if (seen.add(warning)) {
                onWarning(warning);
            }
        };
    }

    /** Returns a number with the singular or plural of a noun. */
    static String count(long number, String noun) {
        return number + " " + noun + (number == 1 ? "" : "s");
    }
}
