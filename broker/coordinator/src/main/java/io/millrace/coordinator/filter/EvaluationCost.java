package io.millrace.coordinator.filter;

import com.google.protobuf.ByteString;
import java.util.Collection;
import java.util.Map;

/**
 * The cost of one expression on one record. Not thread-safe.
 *
 * <p>CEL-Java can limit only loop iterations, but a few iterations can build a value of exponential size. Every
 * intermediate value is therefore charged by its deep size, before an operator receives it. That covers all operators
 * that take linear time. The others are charged separately, also in advance.
 *
 * <p>There are three accounts. The limit on steps grows with the number of JSON values, and the limit on text with the
 * decoded bytes, so an expression that is linear in the record fits at any size. They are separate, so that a long list
 * does not pay for a slow pattern. The limit on the values that the expression builds is constant, to protect the heap.
 */
final class EvaluationCost {
    private static final long BASE_COST = 10_000_000;
    private static final long COST_MAX = 30_000_000_000L;
    private static final long BUILT_BYTES_MAX = 16 << 20;

    static final int STEP_COST = 1_000;
    /** CEL-Java builds exceptions with stack traces for an operator that fails. */
    static final int ERROR_COST = 20 * STEP_COST;

    private static final int COST_PER_JSON_VALUE = 50 * STEP_COST;
    private static final int COST_PER_BYTE = 500;
    private static final int ELEMENT_COST = 20;

    /** An {@link Error}, because the interpreter catches exceptions in loops and logical operators, and continues. */
    static final class LimitError extends Error {
        LimitError() {
            super(null, null, false, false);
        }
    }

    private final RecordVariables variables;
    private long steps;
    private long text;
    private long builtBytes;

    EvaluationCost(RecordVariables variables) {
        this.variables = variables;
    }

    /** Returns the work that was allowed. */
    long total() {
        return Math.min(steps, stepsMax()) + Math.min(text, textMax());
    }

    void chargeSteps(long cost) {
        steps += cost;
        require(steps <= stepsMax());
    }

    /** One unit corresponds to one character. */
    void chargeText(long cost) {
        text += cost;
        require(text <= textMax());
    }

    void chargeDeepSize(Object value) {
        chargeSteps(ELEMENT_COST);
        switch (value) {
            case String string -> chargeText(string.length());
            case ByteString bytes -> chargeText(bytes.size());
            case Collection<?> elements -> elements.forEach(this::chargeDeepSize);
            case Map<?, ?> map ->
                map.forEach((key, element) -> {
                    chargeDeepSize(key);
                    chargeDeepSize(element);
                });
            default -> {}
        }
    }

    /** Charges the heap of a new value of this size, without its elements. */
    void chargeCopy(Object value) {
        builtBytes += switch (value) {
            case String string -> string.length();
            case ByteString bytes -> bytes.size();
            case Collection<?> elements -> (long) ELEMENT_COST * elements.size();
            default -> 0;
        };
        require(builtBytes <= BUILT_BYTES_MAX);
    }

    private long stepsMax() {
        return Math.min(COST_MAX, BASE_COST + COST_PER_JSON_VALUE * variables.jsonValueCount());
    }

    private long textMax() {
        return Math.min(COST_MAX, BASE_COST + COST_PER_BYTE * variables.decodedBytes());
    }

    private static void require(boolean isWithinLimit) {
        if (!isWithinLimit) {
            throw new LimitError();
        }
    }
}
