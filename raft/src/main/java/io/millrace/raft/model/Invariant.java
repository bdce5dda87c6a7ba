package io.millrace.raft.model;

import com.google.errorprone.annotations.FormatMethod;

/** Assertions that stay enabled in production. A member that detects a violated invariant must stop. */
public final class Invariant {
    private Invariant() {}

    @FormatMethod
    public static void check(boolean condition, String messageFormat, Object... arguments) {
        if (!condition) {
            throw broken(String.format(messageFormat, arguments));
        }
    }

    public static IllegalStateException broken(String message) {
        return new IllegalStateException("broken invariant: " + message);
    }
}
