package io.millrace.schema.json;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.BigIntegerNode;
import com.fasterxml.jackson.databind.node.DecimalNode;
import com.networknt.schema.AbstractJsonValidator;
import com.networknt.schema.ExecutionContext;
import com.networknt.schema.FailFastAssertionException;
import com.networknt.schema.JsonNodePath;
import com.networknt.schema.JsonSchema;
import com.networknt.schema.JsonValidator;
import com.networknt.schema.Keyword;
import com.networknt.schema.PathType;
import com.networknt.schema.SchemaLocation;
import com.networknt.schema.ValidationMessage;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.SchemaException;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** A keyword of a schema. It charges the work of networknt's validator to the current {@link Evaluation}. */
final class MeteredValidator extends AbstractJsonValidator {
    /** The keywords that this class evaluates, because networknt needs quadratic time if hash codes collide. */
    static final Set<String> EQUALITY = Set.of("enum", "const", "uniqueItems");

    /** The result of every failure, so that networknt's sets of messages stay small. */
    static final Set<ValidationMessage> FAILED = Set.of(ValidationMessage.builder()
            .instanceLocation(new JsonNodePath(PathType.JSON_PATH))
            .messageSupplier(() -> "it violates propertyNames")
            .build());

    private final @Nullable JsonValidator delegate;
    private final Set<String> allowed;
    private final long cost;
    private @Nullable JsonSchema target;
    private boolean shared;

    /** The delegate is null for references and for {@link #EQUALITY}. */
    MeteredValidator(
            SchemaLocation location,
            JsonNodePath path,
            Keyword keyword,
            JsonNode argument,
            @Nullable JsonValidator delegate,
            Budget memory) {
        super(location, path, keyword, argument);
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
    void link(JsonSchema target, boolean shared) {
        this.target = target;
        this.shared = shared;
    }

    @Nullable JsonSchema target() {
        return target;
    }

    @Override
    public Set<ValidationMessage> validate(ExecutionContext context, JsonNode value, JsonNode root, JsonNodePath at) {
        Evaluation evaluation = Evaluation.current();
        evaluation.budget.spend(cost + costOf(value, context, at));
        if (++evaluation.depth > Evaluation.DEPTH_MAX) {
            throw new SchemaException("the value is nested too deeply, or the schema has a cycle of references");
        }
        Supplier<String> earlier = evaluation.violation;
        Set<ValidationMessage> messages;
        try {
            context.setFailFast(true);
            messages = evaluate(context, value, root, at, evaluation);
        } catch (FailFastAssertionException e) {
            messages = e.getValidationMessages();
        }
        evaluation.depth--;
        if (messages.isEmpty()) {
            evaluation.violation = earlier;
            return Set.of();
        }
        evaluation.budget.spend(40);
        ValidationMessage first = messages.iterator().next();
        if (first.getType() != null) {
            evaluation.violation = first::getMessage;
        }
        return FAILED;
    }

    private Set<ValidationMessage> evaluate(
            ExecutionContext context, JsonNode value, JsonNode root, JsonNodePath at, Evaluation evaluation) {
        if (target != null) {
            return target.validate(
                    shared ? new ExecutionContext(context.getExecutionConfig()) : context, value, root, at);
        }
        if (delegate != null) {
            return delegate.validate(context, exact(getKeyword(), value), root, at);
        }
        boolean valid = switch (getKeyword()) {
            case "enum", "const" -> allowed.contains(key(value, evaluation.budget));
            case "uniqueItems" ->
                !value.isArray()
                        || !getSchemaNode().booleanValue()
                        || value.valueStream()
                                        .map(item -> key(item, evaluation.budget))
                                        .distinct()
                                        .count()
                                == value.size();
            default -> throw new SchemaException(getKeyword() + " has several possible targets; use $ref");
        };
        evaluation.violation = () -> at + ": violates " + getKeyword() + " " + getSchemaNode();
        return valid ? Set.of() : FAILED;
    }

    private long costOf(JsonNode value, ExecutionContext context, JsonNodePath at) {
        return switch (getKeyword()) {
            case "minLength", "maxLength" -> value.asText().length() / 8;
            case "items", "contains", "additionalProperties", "patternProperties", "propertyNames" -> 4L * value.size();
            case "unevaluatedItems", "unevaluatedProperties" -> {
                long work = (long) value.size()
                        + context.getAnnotations()
                                .asMap()
                                .getOrDefault(at, List.of())
                                .size();
                yield work * (20 + work);
            }
            default -> digits(value);
        };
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
}
