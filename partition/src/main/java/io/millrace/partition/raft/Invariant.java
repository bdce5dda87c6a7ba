package io.millrace.partition.raft;

import com.google.errorprone.annotations.FormatMethod;

/** Assertions that stay enabled in production. A member that detects a violated invariant must stop. */
final class Invariant {
    private Invariant() {}

    @FormatMethod
    static void check(boolean holds, String otherwise, Object... arguments) {
        if (!holds) {
            throw new IllegalStateException("broken invariant: " + String.format(otherwise, arguments));
        }
    }
}
