package io.millrace.coordinator.filter;

import com.google.re2j.Pattern;
import dev.cel.common.CelAbstractSyntaxTree;
import dev.cel.common.CelIssue;
import dev.cel.common.CelOptions;
import dev.cel.common.CelSource;
import dev.cel.common.CelSourceLocation;
import dev.cel.common.CelValidationException;
import dev.cel.common.ast.CelConstant;
import dev.cel.common.ast.CelExpr;
import dev.cel.common.types.MapType;
import dev.cel.common.types.SimpleType;
import dev.cel.compiler.CelCompiler;
import dev.cel.compiler.CelCompilerFactory;
import dev.cel.parser.CelStandardMacro;
import dev.cel.runtime.CelEvaluationException;
import dev.cel.runtime.CelRuntime;
import dev.cel.runtime.CelRuntimeFactory;
import dev.cel.runtime.CelStandardFunctions;
import dev.cel.runtime.CelStandardFunctions.StandardFunction;
import io.millrace.common.net.ClientText;
import io.millrace.node.error.ApiException;
import io.millrace.node.error.RequestError;
import io.millrace.schema.format.RegularExpressions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/** A validated and type-checked expression, with what {@link FilterScan} needs to compute its cost. Immutable. */
final class FilterProgram {
    private static final int DEPTH_MAX = 32;
    private static final int TYPE_CONSTRUCTORS_MAX = 32;
    private static final int PATTERN_INSTRUCTIONS_MAX = 1_000;
    private static final Set<String> PARSING_FUNCTIONS = Set.of("duration", "timestamp", "double");

    private static final CelOptions OPTIONS = CelOptions.current()
            .maxParseRecursionDepth(DEPTH_MAX)
            .enableHiddenAccumulatorVar(true)
            .enableHeterogeneousNumericComparisons(true)
            .enableTimestampEpoch(true)
            .build();
    private static final CelCompiler COMPILER = CelCompilerFactory.standardCelCompilerBuilder()
            .setOptions(OPTIONS)
            .setStandardMacros(CelStandardMacro.STANDARD_MACROS)
            .addVar("key", SimpleType.DYN)
            .addVar("headers", MapType.create(SimpleType.STRING, SimpleType.DYN))
            .addVar("timestamp", SimpleType.TIMESTAMP)
            .addVar("json", SimpleType.DYN)
            .setResultType(SimpleType.BOOL)
            .build();
    /** {@link FilterScan} supplies the two functions whose cost is the product of their arguments' sizes. */
    private static final CelRuntime RUNTIME = CelRuntimeFactory.standardCelRuntimeBuilder()
            .setOptions(OPTIONS)
            .setStandardEnvironmentEnabled(false)
            .setStandardFunctions(CelStandardFunctions.newBuilder()
                    .excludeFunctions(StandardFunction.MATCHES, StandardFunction.CONTAINS)
                    .build())
            .build();

    private final Map<String, Pattern> patterns = new HashMap<>();
    private final Set<Long> selectOperands = new HashSet<>();
    private final Set<Long> parsedArguments = new HashSet<>();
    private final CelRuntime.Program executable;
    private int typeConstructors;

    FilterProgram(String expression) {
        try {
            CelAbstractSyntaxTree parsed = COMPILER.parse(expression).getAst();
            analyze(parsed.getExpr(), 1, parsed.getSource());
            executable = RUNTIME.createProgram(COMPILER.check(parsed).getAst());
        } catch (CelValidationException e) {
            CelIssue first = e.getErrors().get(0);
            throw invalid(first.getSourceLocation(), first.getMessage());
        } catch (CelEvaluationException e) {
            throw invalid(CelSourceLocation.NONE, String.valueOf(e.getMessage()));
        }
    }

    CelRuntime.Program executable() {
        return executable;
    }

    Pattern pattern(String literal) {
        return Objects.requireNonNull(patterns.get(literal));
    }

    /** Returns whether the node is the {@code a} of {@code a.b}. */
    boolean isSelectOperand(CelExpr node) {
        return selectOperands.contains(node.id());
    }

    /** Returns whether the node is the argument of a conversion that may take quadratic time. */
    boolean isParsed(CelExpr node) {
        return parsedArguments.contains(node.id());
    }

    private void analyze(CelExpr node, int depth, CelSource source) {
        if (depth > DEPTH_MAX) {
            throw invalid(source, node, "the expression is nested more than " + DEPTH_MAX + " levels deep");
        }
        countTypeConstructor(node, source);
        List<CelExpr> children = new ArrayList<>();
        switch (node.getKind()) {
            // Each .map(x, {x: x}) doubles the size of a type, so the type checker would need exponential time.
            case MAP, STRUCT -> throw invalid(source, node, "map and message literals are not supported");
            case LIST -> children.addAll(node.list().elements());
            case SELECT -> {
                selectOperands.add(node.select().operand().id());
                children.add(node.select().operand());
            }
            case COMPREHENSION -> {
                children.add(node.comprehension().iterRange());
                children.add(node.comprehension().loopStep()); // the other parts are generated by the macro
            }
            case CALL -> {
                node.call().target().ifPresent(children::add);
                children.addAll(node.call().args());
                if (node.call().function().equals("matches") && children.size() == 2) {
                    compilePattern(children.get(1), source);
                } else if (PARSING_FUNCTIONS.contains(node.call().function())) {
                    children.forEach(argument -> parsedArguments.add(argument.id()));
                }
            }
            default -> {}
        }
        children.forEach(child -> analyze(child, depth + 1, source));
    }

    /**
     * Bounds the depth of types, because the type checker keeps a copy of a type for each use of a variable. The macros
     * {@code map} and {@code filter} expand to a list literal.
     */
    private void countTypeConstructor(CelExpr node, CelSource source) {
        boolean nestsType = node.getKind() == CelExpr.ExprKind.Kind.LIST
                || node.callOrDefault().function().equals("type");
        if (nestsType && ++typeConstructors > TYPE_CONSTRUCTORS_MAX) {
            String counted = " list literals and calls of map(), filter() and type()";
            throw invalid(source, node, "the expression has more than " + TYPE_CONSTRUCTORS_MAX + counted);
        }
    }

    private void compilePattern(CelExpr node, CelSource source) {
        if (node.constantOrDefault().getKind() != CelConstant.Kind.STRING_VALUE) {
            throw invalid(source, node, "the pattern of matches() must be a string literal");
        }
        String literal = node.constant().stringValue();
        RegularExpressions.validate(literal).ifPresent(problem -> {
            throw invalid(source, node, problem);
        });
        patterns.put(literal, Pattern.compile(literal));
        int size = patterns.values().stream().mapToInt(Pattern::programSize).sum();
        if (size > PATTERN_INSTRUCTIONS_MAX) {
            String problem = "the patterns need " + size + " instructions; the limit is " + PATTERN_INSTRUCTIONS_MAX;
            throw invalid(source, node, problem);
        }
    }

    private static ApiException invalid(CelSource source, CelExpr node, String problem) {
        int offset = source.getPositionsMap().getOrDefault(node.id(), 0);
        return invalid(source.getOffsetLocation(offset).orElse(CelSourceLocation.NONE), problem);
    }

    private static ApiException invalid(CelSourceLocation at, String problem) {
        String position = at.getLine() < 1 ? "" : "line " + at.getLine() + ", column " + (at.getColumn() + 1) + ": ";
        return new RequestError.InvalidRequest("filter", position + ClientText.escape(problem)).asException();
    }
}
