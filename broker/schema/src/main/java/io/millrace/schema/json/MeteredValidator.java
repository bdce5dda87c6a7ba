package io.millrace.schema.json;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.BigIntegerNode;
import com.fasterxml.jackson.databind.node.DecimalNode;
import com.networknt.schema.Error;
import com.networknt.schema.ExecutionContext;
import com.networknt.schema.FailFastAssertionException;
import com.networknt.schema.Schema;
import com.networknt.schema.SchemaLocation;
import com.networknt.schema.keyword.AbstractKeywordValidator;
import com.networknt.schema.keyword.Keyword;
import com.networknt.schema.keyword.KeywordValidator;
import com.networknt.schema.path.NodePath;
import com.networknt.schema.path.PathType;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.SchemaException;
import java.text.NumberFormat;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** A keyword of a schema. It charges the work of networknt's validator to the current {@link Evaluation}. */
final class MeteredValidator extends AbstractKeywordValidator {
    /** The keywords that this class evaluates, because networknt needs quadratic time if hash codes collide. */
    static final Set<String> EQUALITY = Set.of("enum", "const", "uniqueItems");

    /** The result of every failure, so that networknt's lists of errors stay small. */
    static final Error FAILED =
            Error.builder().messageSupplier(() -> "it violates propertyNames").build();

    private final String name;
    private final @Nullable KeywordValidator delegate;
    private final Set<String> allowed;
    private final long cost;
    private @Nullable Schema target;
    private boolean shared;

    /** The delegate is null for references and for {@link #EQUALITY}. */
    MeteredValidator(
            SchemaLocation location,
            Keyword keyword,
            JsonNode argument,
            @Nullable KeywordValidator delegate,
            Budget memory) {
        // networknt would move "type" to the front. The order of the keywords decides which violation is reported.
        super(keyword.getValue().equals("type") ? "unsortedType" : keyword.getValue(), argument, location);
        name = keyword.getValue();
        this.delegate = delegate;
        allowed = switch (keyword.getValue()) {
            case "enum" ->
                argument.valueStream().map(value -> key(value, memory)).collect(Collectors.toSet());
            case "const" -> Set.of(key(argument, memory));
            default -> Set.of();
        };
        cost = 5
                + digits(argument)
                + (delegate == null
                        ? 0
                        : argument.valueStream()
                                .mapToLong(item -> item.isArray() ? 1 + item.size() : 1)
                                .sum());
    }

    /** Sets the target of a reference during compilation. A shared target does not report what it has evaluated. */
    void link(Schema target, boolean shared) {
        this.target = target;
        this.shared = shared;
    }

    /** Returns the keyword as the schema spells it. */
    String name() {
        return name;
    }

    @Nullable Schema target() {
        return target;
    }

    @Override
    public void validate(ExecutionContext context, JsonNode value, JsonNode root, NodePath at) {
        Evaluation evaluation = Evaluation.current();
        evaluation.budget.spend(cost + costOf(value, context, at));
        if (context.isUnevaluatedPropertiesPresent() || context.isUnevaluatedItemsPresent()) {
            // networknt searches the enclosing schemas for the "unevaluated" keyword.
            evaluation.budget.spend(context.getEvaluationSchema().size() / 8);
        }
        if (++evaluation.depth > Evaluation.DEPTH_MAX) {
            throw new SchemaException("the value is nested too deeply, or the schema has a cycle of references");
        }
        Supplier<String> earlier = evaluation.violation;
        List<Error> outer = context.getErrors();
        List<Error> errors = new ArrayList<>();
        context.setErrors(errors);
        try {
            context.setFailFast(true);
            evaluate(context, value, root, at, evaluation);
        } catch (FailFastAssertionException e) {
            errors = e.getErrors();
        }
        context.setErrors(outer);
        evaluation.depth--;
        if (errors.isEmpty()) {
            evaluation.violation = earlier;
            return;
        }
        // After a failure, networknt compares the path of each annotation of the value with the current path.
        evaluation.budget.spend(40
                + annotations(context, at) * (1 + context.getEvaluationSchema().size() / 2));
        Error first = errors.getFirst();
        if (first.getKeyword() != null) {
            NodePath path = context.getEvaluationPath();
            evaluation.violation = () -> describe(first, path);
        }
        outer.add(FAILED);
    }

    /** Returns the message of a violation. Clients see it, so its wording must not follow networknt's releases. */
    private String describe(Error error, NodePath path) {
        NodePath at = error.getInstanceLocation();
        return switch (name) {
            case "not" -> at + ": must not be valid to the schema \"" + path + "\" : " + getSchemaNode();
            case "multipleOf" ->
                at + ": must be multiple of "
                        + NumberFormat.getInstance(Locale.ROOT)
                                .format(getSchemaNode().decimalValue());
            default -> error.toString();
        };
    }

    private void evaluate(ExecutionContext context, JsonNode value, JsonNode root, NodePath at, Evaluation evaluation) {
        if (target != null) {
            target.validate(shared ? new IsolatedContext(context) : context, value, root, at);
            return;
        }
        if (delegate != null) {
            delegate.validate(context, exact(name, value), root, at);
            return;
        }
        boolean valid = switch (name) {
            case "enum", "const" -> allowed.contains(key(value, evaluation.budget));
            case "uniqueItems" ->
                !value.isArray()
                        || !getSchemaNode().booleanValue()
                        || value.valueStream()
                                        .map(item -> key(item, evaluation.budget))
                                        .distinct()
                                        .count()
                                == value.size();
            default -> throw new SchemaException(name + " has several possible targets; use $ref");
        };
        evaluation.violation = () -> at + ": violates " + name + " " + getSchemaNode();
        if (!valid) {
            context.getErrors().add(FAILED);
        }
    }

    private long costOf(JsonNode value, ExecutionContext context, NodePath at) {
        return switch (name) {
            case "minLength", "maxLength" -> value.asText().length() / 8;
            case "items", "contains", "additionalProperties", "patternProperties", "propertyNames" -> 4L * value.size();
            case "unevaluatedItems", "unevaluatedProperties" -> {
                long work = value.size() + annotations(context, at);
                yield work * (20 + work);
            }
            default -> digits(value);
        };
    }

    private static long annotations(ExecutionContext context, NodePath at) {
        return context.getAnnotations().asMap().getOrDefault(at, List.of()).size();
    }

    /** Returns a number in the representation that networknt does not round for this keyword. */
    static JsonNode exact(String keyword, JsonNode value) {
        if (value.isNumber() && keyword.equals("multipleOf")) {
            return DecimalNode.valueOf(value.decimalValue());
        }
        return value.isBigDecimal() && value.canConvertToExactIntegral()
                ? BigIntegerNode.valueOf(value.bigIntegerValue())
                : value;
    }

    /** Returns the cost of arithmetic with a value. */
    static long digits(JsonNode value) {
        if (!value.isBigDecimal() && !value.isBigInteger()) {
            return 0;
        }
        long digits = (long) value.decimalValue().precision()
                + Math.abs(value.decimalValue().scale());
        return digits + digits * digits / 32;
    }

    /** Returns a text that is equal for equal values, such as 1 and 1.0. */
    private static String key(JsonNode value, Budget budget) {
        String key = switch (value.getNodeType()) {
            case NUMBER -> value.decimalValue().stripTrailingZeros().toString();
            case STRING -> value.textValue().length() + ":" + value.textValue();
            case ARRAY -> value.valueStream().map(item -> key(item, budget)).collect(Collectors.joining(",", "[", "]"));
            case OBJECT ->
                value.propertyStream()
                        .map(entry -> entry.getKey().length() + ":" + entry.getKey() + key(entry.getValue(), budget))
                        .sorted()
                        .collect(Collectors.joining(",", "{", "}"));
            default -> value.asText();
        };
        budget.spend(10L + key.length() + digits(value));
        return key;
    }

    /** The context of a shared target. It reports errors to the enclosing context, but has its own annotations. */
    private static final class IsolatedContext extends ExecutionContext {
        private NodePath path = new NodePath(PathType.JSON_PATH);

        IsolatedContext(ExecutionContext outer) {
            super(outer.getExecutionConfig());
            setErrors(outer.getErrors());
        }

        @Override
        public NodePath getEvaluationPath() {
            return path;
        }

        @Override
        public void evaluationPathAddLast(String token) {
            path = path.append(token);
        }

        @Override
        public void evaluationPathAddLast(int token) {
            path = path.append(token);
        }

        @Override
        public void evaluationPathRemoveLast() {
            path = path.getParent();
        }
    }
}
