package io.millrace.raft.model;

import com.google.errorprone.annotations.FormatMethod;

/** Assertions that stay enabled in production. A member that detects a violated invariant must stop. */
public final class Invariant {
    private Invariant() {}

    @FormatMethod
    public static void check(boolean condition, String messageFormat, Object... arguments) {
        if (!condition) {
            throw new IllegalStateException("broken invariant: " + String.format(messageFormat, arguments));
        }
    }
}
