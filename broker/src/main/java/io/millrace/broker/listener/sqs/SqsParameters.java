package io.millrace.broker.listener.sqs;

import org.jspecify.annotations.Nullable;

/** The common checks of request parameters. Each throws an {@link SqsException}. */
final class SqsParameters {
    private static final int PAGE_SIZE_MAX = 1_000;

    private SqsParameters() {}

    /** Returns a parameter that must be neither absent nor empty. */
    static String required(String name, @Nullable String value) {
        if (value == null || value.isEmpty()) {
            throw missing(name);
        }
        return value;
    }

    /** Returns a parameter that must be within a range, including both ends. */
    static int inRange(String name, int value, int min, int max) {
        if (value < min || value > max) {
            throw invalid(name + " is " + value + ", but must be from " + min + " to " + max + ".");
        }
        return value;
    }

    /** Returns an optional parameter that must be a {@linkplain MessageText#isToken token}. */
    static @Nullable String token(String name, @Nullable String value) {
        if (value != null && !MessageText.isToken(value)) {
            throw invalid(name + " must have 1 to 128 ASCII letters, digits or punctuation marks: '" + value + "'");
        }
        return value;
    }

    /** Returns the number of queues in a page of a listing. */
    static int pageSize(@Nullable Integer maxResults) {
        return maxResults == null ? PAGE_SIZE_MAX : inRange("MaxResults", maxResults, 1, PAGE_SIZE_MAX);
    }

    static SqsException missing(String name) {
        return SqsError.MISSING_PARAMETER.exception("The request must contain the parameter " + name + ".");
    }

    static SqsException invalid(String message) {
        return SqsError.INVALID_PARAMETER_VALUE.exception(message);
    }
}
