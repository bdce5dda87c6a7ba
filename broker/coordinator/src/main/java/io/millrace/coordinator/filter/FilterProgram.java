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
import dev.cel.common.navigation.CelNavigableExpr;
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
import io.millrace.coordinator.filter.ExpressionNode.Trait;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.schema.format.RegularExpressions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A validated and type-checked expression, with what {@link EvaluationTrace} needs to know about it. Immutable. */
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
    private static final Set<String> CONVERSIONS =
            Set.of("duration", "timestamp", "double", "int", "uint", "bool", "string", "bytes");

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

    /** By id. CEL-Java numbers the nodes from 1. */
    private final List<ExpressionNode> nodes = new ArrayList<>();

    private final ExpressionNode root;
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
            root = analyze(parsed.getExpr(), null, 1);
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

    /** Returns the top-level fields of {@code json} that these programs read, or null if they may read all. */
    static @Nullable Set<String> jsonFieldsOf(@Nullable FilterProgram... programs) {
        List<Input> read = Arrays.stream(programs)
                .filter(Objects::nonNull)
                .flatMap(program -> program.inputs.stream())
                .filter(input -> input.variable().equals("json"))
                .toList();
        return read.stream().anyMatch(input -> input.field() == null)
                ? null
                : read.stream().map(Input::field).collect(Collectors.toSet());
    }

    ExpressionNode root() {
        return root;
    }

    ExpressionNode node(long id) {
        return nodes.get((int) id);
    }

    /** @param field the constant field that the parent takes from this node, or null */
    private ExpressionNode analyze(CelExpr expr, @Nullable String field, int depth) {
        if (depth > DEPTH_MAX) {
            throw invalid(expr, "the expression is nested more than " + DEPTH_MAX + " levels deep");
        }
        countTypeConstructor(expr);
        ExpressionNode node = define(expr);
        if (field != null) {
            node.traits.add(Trait.SELECT_OPERAND);
        }
        switch (expr.getKind()) {
            // Each .map(x, {x: x}) doubles the size of a type, so the type checker would need exponential time.
            case MAP, STRUCT -> throw invalid(expr, "map and message literals are not supported");
            case LIST -> {
                node.traits.add(Trait.COPIED);
                expr.list().elements().forEach(element -> node.operands.add(analyze(element, null, depth + 1)));
            }
            case IDENT -> {
                // A name can start with a dot. A loop variable that hides a variable only adds a needless input.
                String name = expr.ident().name().replace(".", "");
                if (VARIABLES.contains(name)) {
                    node.variable = name;
                    inputs.add(new Input(name, field));
                } else if (name.startsWith("@")) {
                    node.traits.add(Trait.ACCUMULATOR);
                }
            }
            case SELECT -> {
                node.traits.add(Trait.SELECTION);
                node.operands.add(analyze(expr.select().operand(), expr.select().field(), depth + 1));
                node.operands.getLast().next = node;
            }
            case COMPREHENSION -> analyzeLoop(expr.comprehension(), node, depth);
            case CALL -> analyzeCall(expr.call(), node, depth);
            default -> {}
        }
        return node;
    }

    private ExpressionNode define(CelExpr expr) {
        while (nodes.size() <= expr.id()) {
            nodes.add(new ExpressionNode(nodes.size()));
        }
        return node(expr.id());
    }

    private void analyzeLoop(CelExpr.CelComprehension loop, ExpressionNode node, int depth) {
        node.operands.add(analyze(loop.iterRange(), null, depth + 1));
        node.operands.getLast().traits.add(Trait.RANGE);
        node.operands.add(analyze(loop.loopStep(), null, depth + 1));
        // The macro has generated the other parts.
        Stream.of(loop.accuInit(), loop.loopCondition(), loop.result())
                .flatMap(part -> CelNavigableExpr.fromExpr(part).allNodes())
                .forEach(generated -> define(generated.expr()).traits.add(Trait.ACCUMULATOR));
    }

    private void analyzeCall(CelExpr.CelCall call, ExpressionNode node, int depth) {
        List<CelExpr> args =
                Stream.concat(call.target().stream(), call.args().stream()).toList();
        String function = call.function();
        if (function.equals("matches") && args.size() == 2) {
            compilePattern(args.get(1));
        }
        int selected =
                function.equals(Operator.INDEX.getFunction()) ? 0 : function.equals(Operator.IN.getFunction()) ? 1 : -1;
        String field = selected < 0 ? null : constantText(args.get(1 - selected));
        for (int i = 0; i < args.size(); i++) {
            node.operands.add(analyze(args.get(i), i == selected ? field : null, depth + 1));
        }
        if (selected == 0 || field != null) {
            node.traits.add(Trait.SELECTION);
        }
        if (node.operands.stream().anyMatch(operand -> operand.is(Trait.ACCUMULATOR))) {
            node.traits.add(Trait.ACCUMULATOR);
        }
        if (function.equals(Operator.LOGICAL_AND.getFunction())) {
            node.traits.add(Trait.CONJUNCTION);
        } else if (CONVERSIONS.contains(function)) {
            node.traits.add(Trait.CONVERSION);
        }
        if (function.equals(Operator.CONDITIONAL.getFunction())) {
            node.operands.getFirst().traits.add(Trait.CONDITION);
        } else if (node.is(Trait.CONJUNCTION) || function.equals(Operator.LOGICAL_OR.getFunction())) {
            node.operands.forEach(operand -> operand.traits.add(Trait.CONDITION));
        } else if (!args.isEmpty()) {
            node.operands.getLast().next = node;
        }
        if (PARSING_FUNCTIONS.contains(function)) {
            node.operands.forEach(operand -> operand.traits.add(Trait.PARSED));
        } else if (node.is(Trait.CONVERSION) || function.equals(Operator.ADD.getFunction())) {
            node.operands.forEach(operand -> operand.traits.add(Trait.COPIED));
        }
    }

    private static @Nullable String constantText(CelExpr expr) {
        return expr.constantOrDefault().getKind() == CelConstant.Kind.STRING_VALUE
                ? expr.constant().stringValue()
                : null;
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
        String literal = constantText(node);
        if (literal == null) {
            throw invalid(node, "the pattern of matches() must be a string literal");
        }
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

    /** Returns the start of a message about a node. */
    String position(long id) {
        return prefix(locate(source.getPositionsMap().getOrDefault(id, 0)));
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
