package io.millrace.coordinator.filter;

import dev.cel.runtime.CelEvaluationException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The reason why an expression has failed on a record. The message contains nothing from the record, because users that
 * may not read the topic can see it.
 *
 * @param isMissingField whether the record only lacks what the expression reads: a header, a field, its key or a JSON
 *     value. That is normal if a topic has several kinds of records.
 */
public record ExpressionError(String message, boolean isMissingField) {
    private static final String FILTER_FAILED = "the filter failed: ";

    static final ExpressionError NO_KEY_OR_VALUE = missing("the record has no key or no value");
    static final ExpressionError NULL_VALUE = missing("a header or field is null");
    static final ExpressionError TOO_EXPENSIVE = of("the evaluation exceeds the cost limit");
    static final ExpressionError UNEXPECTED = of("the evaluation has failed");

    /** CEL-Java has the position only in its message, and only for some errors. The name is from the expression. */
    private static final Pattern POSITION =
            Pattern.compile("evaluation error at <input>:(\\d{1,9}): (?:key '(\\w{1,64})' is not present)?");

    static ExpressionError of(String message) {
        return new ExpressionError(message, false);
    }

    static ExpressionError missing(String message) {
        return new ExpressionError(message, true);
    }

    /** Returns the error of an evaluation that has ended at a missing or null value. */
    static ExpressionError missing(CelEvaluationException thrown, FilterProgram program) {
        Matcher at = POSITION.matcher(String.valueOf(thrown.getMessage()));
        boolean hasPosition = at.lookingAt();
        String name = hasPosition ? at.group(2) : null;
        String position = hasPosition ? FilterProgram.prefix(program.locate(Integer.parseInt(at.group(1)))) : "";
        return missing(position
                + (name == null
                        ? "a header or field is missing or null"
                        : "the header or field '" + name + "' is missing"));
    }

    /** Returns the failure reason for the dead letter of a record on which a filter has failed. */
    public String asReason() {
        return FILTER_FAILED + message;
    }

    /** Returns whether a failure reason is from {@link #asReason}. Reasons are stored, so this must never change. */
    public static boolean isReason(String reason) {
        return reason.startsWith(FILTER_FAILED);
    }
}
