package io.millrace.coordinator.filter;

import dev.cel.common.CelErrorCode;
import dev.cel.runtime.CelEvaluationException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The reason why an expression has failed on a record. The message contains nothing from the record, because users that
 * may not read the topic can see it.
 *
 * @param isMissingField whether the record only lacks a header, a field, its key or its value, which is normal if a
 *     topic has several kinds of records
 */
public record ExpressionError(String message, boolean isMissingField) {
    static final ExpressionError UNDECODABLE =
            of("the record cannot be decoded: its value is not JSON, or its schema or timestamp is invalid");
    static final ExpressionError NO_KEY_OR_VALUE = new ExpressionError("the record has no key or no value", true);
    static final ExpressionError TOO_EXPENSIVE = of("the evaluation exceeds the cost limit");
    static final ExpressionError UNEXPECTED = of("the evaluation has failed");

    /** CEL-Java has the position only in its message, and only for some errors. The name is from the expression. */
    private static final Pattern POSITION =
            Pattern.compile("evaluation error at <input>:(\\d{1,9}): (?:key '(\\w{1,64})' is not present)?");

    static ExpressionError of(String message) {
        return new ExpressionError(message, false);
    }

    static ExpressionError of(CelEvaluationException thrown, FilterProgram program) {
        Matcher at = POSITION.matcher(String.valueOf(thrown.getMessage()));
        boolean hasPosition = at.lookingAt();
        String name = hasPosition ? at.group(2) : null;
        String problem = switch (thrown.getErrorCode()) {
            case ATTRIBUTE_NOT_FOUND ->
                name == null ? "a header or field is missing" : "the header or field '" + name + "' is missing";
            case OVERLOAD_NOT_FOUND, INVALID_ARGUMENT -> "a value is null or has the wrong type";
            case BAD_FORMAT -> "a conversion such as int() cannot parse its text";
            default -> "the evaluation has failed with " + thrown.getErrorCode();
        };
        String position = hasPosition ? FilterProgram.prefix(program.locate(Integer.parseInt(at.group(1)))) : "";
        return new ExpressionError(position + problem, thrown.getErrorCode() == CelErrorCode.ATTRIBUTE_NOT_FOUND);
    }
}
