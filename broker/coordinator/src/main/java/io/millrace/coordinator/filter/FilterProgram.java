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
import dev.cel.common.types.CelType;
import dev.cel.common.types.MapType;
import dev.cel.common.types.SimpleType;
import dev.cel.compiler.CelCompiler;
import dev.cel.compiler.CelCompilerBuilder;
import dev.cel.compiler.CelCompilerFactory;
import dev.cel.parser.CelStandardMacro;
import dev.cel.parser.Operator;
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
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A validated and type-checked expression, with what {@link FilterScan} needs to compute its cost. Immutable. */
final class FilterProgram {
    /** The setting that holds an expression. It determines the type of the result. */
    enum Purpose {
        FILTER("filter"),
        PRIORITY("priority"),
        FAIRNESS_KEY("fairness.key");

        final String setting;

        Purpose(String setting) {
            this.setting = setting;
        }
    }

    /** A top-level field of a variable, or the whole variable if the field is null. */
    record Input(String variable, @Nullable String field) {}

    private static final Set<String> VARIABLES = Set.of("key", "headers", "timestamp", "json");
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
    private static final CelCompiler VALUE_COMPILER = newCompiler().build();
    private static final CelCompiler FILTER_COMPILER =
            newCompiler().setResultType(SimpleType.BOOL).build();
    /** {@link FilterScan} supplies the two functions whose cost is the product of their arguments' sizes. */
    private static final CelRuntime RUNTIME = CelRuntimeFactory.standardCelRuntimeBuilder()
            .setOptions(OPTIONS)
            .setStandardEnvironmentEnabled(false)
            .setStandardFunctions(CelStandardFunctions.newBuilder()
                    .excludeFunctions(StandardFunction.MATCHES, StandardFunction.CONTAINS)
                    .build())
            .build();

    private final Map<String, Pattern> patterns = new HashMap<>();

    /** The constant field that is taken from a node, by the id of that node. */
    private final Map<Long, String> selectedFields = new HashMap<>();

    private final Set<Long> parsedArguments = new HashSet<>();
    private final Set<Input> inputs = new LinkedHashSet<>();
    private final Purpose purpose;
    private final CelRuntime.Program executable;
    private int typeConstructors;

    FilterProgram(Purpose purpose, String expression) {
        this.purpose = purpose;
        CelCompiler compiler = purpose == Purpose.FILTER ? FILTER_COMPILER : VALUE_COMPILER;
        try {
            CelAbstractSyntaxTree parsed = compiler.parse(expression).getAst();
            analyze(parsed.getExpr(), 1, parsed.getSource());
            CelAbstractSyntaxTree checked = compiler.check(parsed).getAst();
            checkResultType(checked.getResultType(), parsed);
            executable = RUNTIME.createProgram(checked);
        } catch (CelValidationException e) {
            CelIssue first = e.getErrors().get(0);
            throw invalid(first.getSourceLocation(), first.getMessage());
        } catch (CelEvaluationException e) {
            throw invalid(CelSourceLocation.NONE, String.valueOf(e.getMessage()));
        }
    }

    private static CelCompilerBuilder newCompiler() {
        return CelCompilerFactory.standardCelCompilerBuilder()
                .setOptions(OPTIONS)
                .setStandardMacros(CelStandardMacro.STANDARD_MACROS)
                .addVar("key", SimpleType.DYN)
                .addVar("headers", MapType.create(SimpleType.STRING, SimpleType.DYN))
                .addVar("timestamp", SimpleType.TIMESTAMP)
                .addVar("json", SimpleType.DYN);
    }

    /** The compiler can require only a single type, which is enough for a filter. */
    private void checkResultType(CelType type, CelAbstractSyntaxTree parsed) {
        boolean fits =
                switch (type.kind()) {
                    case DYN, INT, UINT, DOUBLE -> true;
                    case STRING, BOOL -> purpose == Purpose.FAIRNESS_KEY;
                    default -> false;
                };
        if (!fits && purpose != Purpose.FILTER) {
            String expected = purpose == Purpose.PRIORITY ? "a number from 0 to 9" : "a string, a number or a bool";
            throw invalid(
                    parsed.getSource(), parsed.getExpr(), "expected " + expected + " but found '" + type.name() + "'");
        }
    }

    /** Returns everything in a record that the result and its cost can depend on. */
    Set<Input> inputs() {
        return inputs;
    }

    CelRuntime.Program executable() {
        return executable;
    }

    Pattern pattern(String literal) {
        return Objects.requireNonNull(patterns.get(literal));
    }

    /** Returns whether the node is the {@code a} of {@code a.b}, {@code a["b"]} or {@code "b" in a}. */
    boolean isSelectOperand(CelExpr node) {
        return selectedFields.containsKey(node.id());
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
            case IDENT -> {
                // A name can start with a dot. A loop variable that hides a variable only adds a needless input.
                String name = node.ident().name().replace(".", "");
                if (VARIABLES.contains(name)) {
                    inputs.add(new Input(name, selectedFields.get(node.id())));
                }
            }
            case SELECT -> {
                selectedFields.put(node.select().operand().id(), node.select().field());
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
                } else if (node.call().function().equals(Operator.INDEX.getFunction())) {
                    selectIfConstant(children.get(0), children.get(1));
                } else if (node.call().function().equals(Operator.IN.getFunction())) {
                    selectIfConstant(children.get(1), children.get(0));
                }
            }
            default -> {}
        }
        children.forEach(child -> analyze(child, depth + 1, source));
    }

    private void selectIfConstant(CelExpr operand, CelExpr field) {
        if (field.constantOrDefault().getKind() == CelConstant.Kind.STRING_VALUE) {
            selectedFields.put(operand.id(), field.constant().stringValue());
        }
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

    private ApiException invalid(CelSource source, CelExpr node, String problem) {
        int offset = source.getPositionsMap().getOrDefault(node.id(), 0);
        return invalid(source.getOffsetLocation(offset).orElse(CelSourceLocation.NONE), problem);
    }

    private ApiException invalid(CelSourceLocation at, String problem) {
        String position = at.getLine() < 1 ? "" : "line " + at.getLine() + ", column " + (at.getColumn() + 1) + ": ";
        return new RequestError.InvalidRequest(purpose.setting, position + ClientText.escape(problem)).asException();
    }
}
