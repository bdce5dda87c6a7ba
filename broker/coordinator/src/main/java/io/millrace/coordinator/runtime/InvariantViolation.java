package io.millrace.coordinator.runtime;

import io.millrace.common.net.ClientText;

/**
 * A bug that a state machine has detected in the state of one key.
 *
 * <p>The runtime discards the change and loads the log again. If the same key fails twice in one term, the runtime marks
 * it as damaged, so that the other keys stay available. A state machine therefore checks nothing during replay, and
 * nothing about a damaged key.
 */
public final class InvariantViolation extends IllegalStateException {
    private final String key;

    private InvariantViolation(String key, String invariant) {
        super("The state of '" + ClientText.escape(key) + "' violates an invariant: " + invariant);
        this.key = key;
    }

    /** Throws unless the invariant holds. A check must not cost more than the change that it follows. */
    public static void check(boolean holds, String key, String invariant) {
        if (!holds) {
            throw new InvariantViolation(key, invariant);
        }
    }

    public String key() {
        return key;
    }
}
