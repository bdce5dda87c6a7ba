package io.millrace.coordinator.filter;

import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** What {@link EvaluationTrace} needs to know about a node of an expression. It does not change after compilation. */
final class ExpressionNode {
    enum Trait {
        /** {@code a.b}, {@code a[b]} or {@code "b" in a}. If it fails, the record lacks that field or element. */
        SELECTION,
        /** The {@code a} of {@code a.b}, {@code a["b"]} or {@code "b" in a}. */
        SELECT_OPERAND,
        /** {@code a && b}. */
        CONJUNCTION,
        /** A call such as {@code int(a)}. */
        CONVERSION,
        /** The argument of a conversion that may take quadratic time. */
        PARSED,
        /** A list literal, or a value that its operator copies into a new one. */
        COPIED,
        /** Must be true or false. */
        CONDITION,
        /** The list or object of a loop. */
        RANGE,
        /** The result so far of a loop, or the step that updates it. */
        ACCUMULATOR
    }

    final int id;
    final Set<Trait> traits = EnumSet.noneOf(Trait.class);
    final List<ExpressionNode> operands = new ArrayList<>();

    /** The operator that the interpreter applies directly after this node, unless that fails. */
    @Nullable ExpressionNode next;

    /** The variable of the record that this node names. */
    @Nullable String variable;

    ExpressionNode(int id) {
        this.id = id;
    }

    boolean is(Trait trait) {
        return traits.contains(trait);
    }
}
