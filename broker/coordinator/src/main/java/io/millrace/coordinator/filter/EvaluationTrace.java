package io.millrace.coordinator.filter;

import com.google.protobuf.NullValue;
import dev.cel.common.ast.CelExpr;
import dev.cel.runtime.CelUnknownSet;
import io.millrace.coordinator.filter.ExpressionNode.Trait;
import java.util.BitSet;
import java.util.Collection;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The steps of one expression on one record. It charges their cost, and finds out why an evaluation has no result. Not
 * thread-safe.
 *
 * <p>CEL-Java's exception cannot say that. It has one code for a null operand and for a wrong type, and keeps only one
 * of the errors in {@code a || b}. The interpreter reports each node that gets a value, so an operator has failed if
 * its last operand is reported and it is not the next node.
 */
final class EvaluationTrace {
    private final FilterProgram program;
    private final RecordVariables variables;
    private final EvaluationCost cost;

    /** The nodes that have had a value other than null. */
    private final BitSet present = new BitSet();
    /** The nodes whose latest value is null, or depends on a variable that cannot be decoded. */
    private final BitSet absent = new BitSet();
    /** The nodes that could not use the values of the record. */
    private final BitSet failed = new BitSet();

    private @Nullable ExpressionNode expected;

    EvaluationTrace(FilterProgram program, RecordVariables variables, EvaluationCost cost) {
        this.program = program;
        this.variables = variables;
        this.cost = cost;
    }

    void onStep(CelExpr reported, Object value) {
        ExpressionNode node = program.node(reported.id());
        if (expected != null && expected.id != node.id) {
            cost.chargeSteps(EvaluationCost.ERROR_COST);
            onError(expected);
        }
        expected = node.next;
        charge(node, value);
        boolean isAbsent = value instanceof NullValue || value instanceof CelUnknownSet || value instanceof Exception;
        absent.set(node.id, isAbsent);
        if (!isAbsent) {
            present.set(node.id);
            if ((node.is(Trait.CONDITION) && !(value instanceof Boolean))
                    || (node.is(Trait.RANGE) && !(value instanceof Collection || value instanceof Map))) {
                failed.set(node.id);
            }
        }
    }

    private void charge(ExpressionNode node, Object value) {
        cost.chargeSteps(EvaluationCost.STEP_COST);
        if (value instanceof String text && node.is(Trait.PARSED)) {
            cost.chargeText((long) text.length() * text.length());
        } else if (node.is(Trait.ACCUMULATOR)) {
            // The elements were charged when they were added. An append copies only their references.
            cost.chargeSteps(value instanceof Collection<?> elements ? elements.size() / 4 : 0);
        } else if (!(value instanceof Map && node.is(Trait.SELECT_OPERAND))) {
            cost.chargeDeepSize(value);
            if (node.is(Trait.COPIED)) {
                cost.chargeCopy(value);
            }
        }
    }

    private void onError(ExpressionNode operator) {
        if (!operator.is(Trait.SELECTION) && operator.operands.stream().noneMatch(it -> absent.get(it.id))) {
            failed.set(operator.id);
        }
    }

    /** Returns why an evaluation without a result has failed, or null if the record only lacks what it reads. */
    @Nullable ExpressionError failure() {
        if (expected != null) {
            onError(expected);
        }
        return failureOf(program.root());
    }

    private @Nullable ExpressionError failureOf(ExpressionNode node) {
        if (failed.get(node.id)) {
            return ExpressionError.of(program.position(node.id)
                    + (node.is(Trait.CONVERSION)
                            ? "a conversion such as int() cannot use its value"
                            : "a value has the wrong type, or is out of range"));
        } else if (absent.get(node.id) && node.variable != null) {
            ExpressionError error = variables.errorOf(node.variable);
            return error == null || error.isMissingField() ? null : error;
        }
        ExpressionError first = null;
        for (ExpressionNode operand : node.operands) {
            ExpressionError error = failureOf(operand);
            if (error == null && node.is(Trait.CONJUNCTION) && isMissing(operand)) {
                return null; // The conjunction cannot be true, whatever its other operand is.
            } else if (failed.get(operand.id) && present.get(operand.id)) {
                return error; // After a condition that is not a bool, the interpreter omits the other operand.
            }
            first = first == null ? error : first;
        }
        return first;
    }

    private boolean isMissing(ExpressionNode operand) {
        return !present.get(operand.id) && !operand.is(Trait.ACCUMULATOR);
    }
}
