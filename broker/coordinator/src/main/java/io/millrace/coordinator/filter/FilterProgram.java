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
import dev.cel.common.types.NullableType;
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
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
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

    private record Compilers(CelCompiler ofFilters, CelCompiler ofValues) {
        Compilers(CelType text) {
            this(
                    newCompiler(text).setResultType(SimpleType.BOOL).build(),
                    newCompiler(text).build());
        }

        CelCompiler of(Purpose purpose) {
            return purpose == Purpose.FILTER ? ofFilters : ofValues;
        }
    }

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
    /** The key and the headers have any type here, so that every expression that was ever stored still compiles. */
    private static final Compilers DYNAMIC = new Compilers(SimpleType.DYN);

    private static final Compilers TYPED = new Compilers(NullableType.create(SimpleType.STRING));

    /**
     * The type errors of expressions that work. The checker requires one type for both branches of a conditional, as in
     * {@code has(headers.a) ? headers.a : 0}, and for two lists that are joined. It can also infer that a conditional
     * is always or never null, from its first branch.
     */
    private static final Pattern HARMLESS_TYPE_ERROR = Pattern.compile(
            "'_\\?_:_' applied to '\\((bool|dyn),|'_\\+_' applied to '\\(list.*, list|applied to '[^']*null");

    private static final String CONVERT_TEXT = "headers and the key are text, but are used as another type here;"
            + " convert the text, as in int(headers.level) > 5, or compare it with text, as in headers.urgent == \"1\"";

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
    private final CelSource source;
    /** Where the expression uses text as another type, or null. */
    private final @Nullable CelSourceLocation misusedText;

    private int typeConstructors;

    FilterProgram(Purpose purpose, String expression) {
        this.purpose = purpose;
        CelCompiler compiler = DYNAMIC.of(purpose);
        try {
            CelAbstractSyntaxTree parsed = compiler.parse(expression).getAst();
            source = parsed.getSource();
            analyze(parsed.getExpr(), 1);
            CelAbstractSyntaxTree checked = compiler.check(parsed).getAst();
            checkResultType(checked.getResultType(), parsed);
            executable = RUNTIME.createProgram(checked);
            misusedText = TYPED.of(purpose).check(parsed).getErrors().stream()
                    .filter(error ->
                            !HARMLESS_TYPE_ERROR.matcher(error.getMessage()).find())
                    .map(CelIssue::getSourceLocation)
                    .findFirst()
                    .orElse(null);
        } catch (CelValidationException e) {
            CelIssue first = e.getErrors().get(0);
            throw invalid(first.getSourceLocation(), first.getMessage());
        } catch (CelEvaluationException e) {
            throw invalid(CelSourceLocation.NONE, String.valueOf(e.getMessage()));
        }
    }

    private static CelCompilerBuilder newCompiler(CelType text) {
        return CelCompilerFactory.standardCelCompilerBuilder()
                .setOptions(OPTIONS)
                .setStandardMacros(CelStandardMacro.STANDARD_MACROS)
                .addVar("key", text)
                .addVar("headers", MapType.create(SimpleType.STRING, text))
                .addVar("timestamp", SimpleType.TIMESTAMP)
                .addVar("json", SimpleType.DYN);
    }

    /** The compiler can require only a single type, which is enough for a filter. */
    private void checkResultType(CelType type, CelAbstractSyntaxTree parsed) {
        boolean fits = switch (type.kind()) {
            case DYN, INT, UINT, DOUBLE -> true;
            case STRING, BOOL -> purpose == Purpose.FAIRNESS_KEY;
            default -> false;
        };
        if (!fits && purpose != Purpose.FILTER) {
            String expected = purpose == Purpose.PRIORITY ? "a number from 0 to 9" : "a string, a number or a bool";
            throw invalid(parsed.getExpr(), "expected " + expected + " but found '" + type.name() + "'");
        }
    }

    /** Throws if the expression uses a header or the key as something other than text, which can never work. */
    void checkTextTypes() {
        if (misusedText != null) {
            throw invalid(misusedText, CONVERT_TEXT);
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

    private void analyze(CelExpr node, int depth) {
        if (depth > DEPTH_MAX) {
            throw invalid(node, "the expression is nested more than " + DEPTH_MAX + " levels deep");
        }
        countTypeConstructor(node);
        List<CelExpr> children = new ArrayList<>();
        switch (node.getKind()) {
            // Each .map(x, {x: x}) doubles the size of a type, so the type checker would need exponential time.
            case MAP, STRUCT -> throw invalid(node, "map and message literals are not supported");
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
                    compilePattern(children.get(1));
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
        children.forEach(child -> analyze(child, depth + 1));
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
    private void countTypeConstructor(CelExpr node) {
        boolean nestsType = node.getKind() == CelExpr.ExprKind.Kind.LIST
                || node.callOrDefault().function().equals("type");
        if (nestsType && ++typeConstructors > TYPE_CONSTRUCTORS_MAX) {
            String counted = " list literals and calls of map(), filter() and type()";
            throw invalid(node, "the expression has more than " + TYPE_CONSTRUCTORS_MAX + counted);
        }
    }

    private void compilePattern(CelExpr node) {
        if (node.constantOrDefault().getKind() != CelConstant.Kind.STRING_VALUE) {
            throw invalid(node, "the pattern of matches() must be a string literal");
        }
        String literal = node.constant().stringValue();
        RegularExpressions.validate(literal).ifPresent(problem -> {
            throw invalid(node, problem);
        });
        patterns.put(literal, Pattern.compile(literal));
        int size = patterns.values().stream().mapToInt(Pattern::programSize).sum();
        if (size > PATTERN_INSTRUCTIONS_MAX) {
            String problem = "the patterns need " + size + " instructions; the limit is " + PATTERN_INSTRUCTIONS_MAX;
            throw invalid(node, problem);
        }
    }

    private ApiException invalid(CelExpr node, String problem) {
        return invalid(locate(source.getPositionsMap().getOrDefault(node.id(), 0)), problem);
    }

    private ApiException invalid(CelSourceLocation at, String problem) {
        return new RequestError.InvalidRequest(purpose.setting, prefix(at) + ClientText.escape(problem)).asException();
    }

    /** Returns the line and column of an offset in the expression. */
    CelSourceLocation locate(int offset) {
        return source.getOffsetLocation(offset).orElse(CelSourceLocation.NONE);
    }

    /** Returns the start of a message about a position, which is empty if the position is unknown. */
    static String prefix(CelSourceLocation at) {
        return at.getLine() < 1 ? "" : "line " + at.getLine() + ", column " + (at.getColumn() + 1) + ": ";
    }
}
