package io.millrace.copy;

/** A failure that the operator must resolve. Its message says how. */
public class CopyException extends RuntimeException {
    /** Options that can never work, so that a retry is useless. */
    public static final class InvalidOptions extends CopyException {
        public InvalidOptions(String message) {
            super(message);
        }
    }

    public CopyException(String message) {
        super(message);
    }

    public static void refuseIf(boolean condition, String problem) {
        if (condition) {
            throw new CopyException(problem);
        }
    }
}
