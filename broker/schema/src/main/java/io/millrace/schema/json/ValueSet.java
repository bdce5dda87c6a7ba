package io.millrace.schema.json;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.BooleanNode;
import com.fasterxml.jackson.databind.node.NullNode;
import io.millrace.schema.format.Budget;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The values of one type that satisfy all of some subschemas. The methods ignore the keywords that they do not
 * understand, so they describe a superset.
 *
 * @param type a JSON Schema type, where "number" excludes the integers
 */
record ValueSet(String type, List<Subschema> schemas, Budget budget) {
    private static final List<String> TYPES =
            List.of("object", "array", "string", "integer", "number", "boolean", "null");

    /** Returns sets whose union contains all values that satisfy all of the schemas. */
    static List<ValueSet> of(List<Subschema> schemas, Budget budget) {
        List<ValueSet> sets = TYPES.stream()
                .map(type -> new ValueSet(type, List.of(), budget))
                .toList();
        for (Subschema schema : schemas) {
            sets = restrict(sets, List.of(schema), 0);
        }
        return sets;
    }

    private static List<ValueSet> restrict(List<ValueSet> sets, List<Subschema> alternatives, int depth) {
        Budget.checkDepth(depth);
        List<ValueSet> result = new ArrayList<>();
        for (ValueSet set : sets) {
            alternatives.forEach(alternative -> result.addAll(set.and(alternative, depth + 1)));
        }
        return result;
    }

    private List<ValueSet> and(Subschema schema, int depth) {
        budget.spend(100L + schemas.size());
        if (!hasTypeOf(schema)) {
            return List.of();
        }
        if (schemas.contains(schema)) {
            return List.of(this);
        }
        List<ValueSet> sets = List.of(new ValueSet(
                type, Stream.concat(schemas.stream(), Stream.of(schema)).toList(), budget));
        for (String keyword : schema.keywords()) {
            if (Subschema.REFERENCES.contains(keyword)) {
                sets = restrict(sets, List.of(schema.get(keyword)), depth);
            } else if (keyword.equals("anyOf") || keyword.equals("oneOf")) {
                budget.spend(schema.get(keyword).json().size());
                sets = restrict(sets, schema.get(keyword).elements(), depth);
            } else if (keyword.equals("allOf")) {
                budget.spend(schema.get(keyword).json().size());
                for (Subschema part : schema.get(keyword).elements()) {
                    sets = restrict(sets, List.of(part), depth);
                }
            }
        }
        return sets;
    }

    boolean hasTypeOf(Subschema schema) {
        JsonNode types = schema.get("type").json();
        return types.isMissingNode()
                ? !schema.isFalse()
                : (types.isArray() ? types.valueStream() : Stream.of(types))
                        .map(JsonNode::asText)
                        .anyMatch(name -> name.equals(type) || (name.equals("number") && type.equals("integer")));
    }

    /** Returns the arguments of a keyword in all schemas that have it. */
    Stream<Subschema> all(String keyword) {
        List<Subschema> found = schemas.stream()
                .filter(schema -> schema.has(keyword))
                .map(schema -> schema.get(keyword))
                .toList();
        budget.spend(10L * schemas.size()
                + 5
                        * found.stream()
                                .mapToLong(argument -> argument.json().size())
                                .sum());
        return found.stream();
    }

    /** Returns the values if they can be listed. */
    Optional<List<JsonNode>> values() {
        Optional<Stream<JsonNode>> candidates = switch (type) {
            case "null" -> Optional.of(Stream.of(NullNode.getInstance()));
            case "boolean" -> Optional.of(Stream.of(BooleanNode.TRUE, BooleanNode.FALSE));
            default ->
                all("const")
                        .findFirst()
                        .map(constant -> Stream.of(constant.json()))
                        .or(() ->
                                all("enum").findFirst().map(list -> list.json().valueStream()));
        };
        return candidates.map(values -> values.filter(this::contains).toList());
    }

    private boolean contains(JsonNode value) {
        return type.equalsIgnoreCase(
                        value.canConvertToExactIntegral()
                                ? "integer"
                                : value.getNodeType().name())
                && schemas.stream().allMatch(schema -> schema.accepts(value, new Evaluation(budget)));
    }

    Set<String> required() {
        return all("required")
                .flatMap(names -> names.json().valueStream())
                .map(JsonNode::asText)
                .collect(Collectors.toSet());
    }

    List<Subschema> property(String name) {
        return schemas.stream()
                .flatMap(schema -> schema.property(name, budget).stream())
                .toList();
    }

    /** Counts every subschema that might evaluate a property, so the results apply to too few properties at worst. */
    List<UnevaluatedProperties> unevaluated() {
        return schemas.stream()
                .filter(schema -> schema.has(UnevaluatedProperties.KEYWORD))
                .map(schema -> UnevaluatedProperties.of(schema, branch -> !excludes(branch), true, budget))
                .toList();
    }

    /** Returns true only if no value satisfies the schema, judging by types, constants and required properties. */
    boolean excludes(Subschema schema) {
        return and(schema, 0).stream()
                .allMatch(set -> set.listsNoValue()
                        || (type.equals("object")
                                && set.required().stream()
                                        .anyMatch(name -> of(set.property(name), budget).stream()
                                                .allMatch(ValueSet::listsNoValue))));
    }

    private boolean listsNoValue() {
        return values().filter(List::isEmpty).isPresent();
    }

    /** Returns whether all numbers are within the bound that a keyword of the reader sets. */
    boolean isWithin(Subschema reader, String keyword) {
        boolean lower = keyword.endsWith("inimum");
        Bound needed = bound(reader, keyword, lower);
        return (lower ? Stream.of("minimum", "exclusiveMinimum") : Stream.of("maximum", "exclusiveMaximum"))
                .flatMap(own ->
                        schemas.stream().filter(schema -> schema.has(own)).map(schema -> bound(schema, own, lower)))
                .anyMatch(given ->
                        given.value().compareTo(needed.value()) >= (needed.exclusive() && !given.exclusive() ? 1 : 0));
    }

    /** A lower bound, or a negated upper bound. */
    private record Bound(BigDecimal value, boolean exclusive) {}

    private Bound bound(Subschema schema, String keyword, boolean lower) {
        BigDecimal limit = schema.get(keyword).json().decimalValue();
        BigDecimal value = lower ? limit : limit.negate();
        boolean exclusive = keyword.startsWith("exclusive")
                || schema.json()
                        .path(lower ? "exclusiveMinimum" : "exclusiveMaximum")
                        .booleanValue(); // Draft 4
        if (!type.equals("integer")) {
            return new Bound(value, exclusive);
        }
        return new Bound(
                exclusive
                        ? value.setScale(0, RoundingMode.FLOOR).add(BigDecimal.ONE)
                        : value.setScale(0, RoundingMode.CEILING),
                false);
    }
}
