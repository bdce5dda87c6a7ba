package io.millrace.schema.json;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.DecimalNode;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.SchemaException;
import java.math.BigDecimal;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One attempt to prove that a reader's schema accepts every value of a writer's schema. It splits the writer into
 * {@link ValueSet}s, and shows that each implies every keyword of the reader. The check is sound but incomplete: it
 * refuses what it cannot prove. The methods return the first problem, or null.
 */
final class JsonCompatibility {
    private static final int PATH_LENGTH_MAX = 200;

    private record Claim(Set<Subschema> writer, Subschema reader) {}

    private final Budget budget;
    /**
     * The claims that are proved or in progress. A claim can recur only for a nested value, so assuming it is an
     * induction on the depth of values. A failed claim retracts all later ones, which may depend on it.
     */
    private final Set<Claim> assumed = new HashSet<>();

    private final Deque<Claim> trail = new ArrayDeque<>();
    private int depth;

    JsonCompatibility(Budget budget) {
        this.budget = budget;
    }

    List<String> problems(Subschema reader, Subschema writer) {
        try {
            return Optional.ofNullable(check(List.of(writer), reader, "$")).stream()
                    .toList();
        } catch (SchemaException e) {
            return List.of("$: compatibility cannot be decided: " + e.getMessage());
        }
    }

    private @Nullable String check(List<Subschema> writer, Subschema reader, String path) {
        budget.spend(200L + 10L * writer.size() + path.length());
        var claim = new Claim(Set.copyOf(writer), reader);
        if ((reader.keywords().isEmpty() && !reader.isFalse()) || !assumed.add(claim)) {
            return null;
        }
        int mark = trail.size();
        trail.push(claim);
        String shortPath = path.substring(0, Math.min(path.length(), PATH_LENGTH_MAX));
        String problem = writer.stream().anyMatch(schema -> schema.sameAs(reader, budget))
                ? null
                : first(ValueSet.of(writer, budget), set -> checkSet(set, reader, shortPath));
        while (problem != null && trail.size() > mark) {
            assumed.remove(trail.pop());
        }
        return problem;
    }

    private @Nullable String checkSet(ValueSet writer, Subschema reader, String path) {
        budget.spend(100);
        Optional<List<JsonNode>> values = writer.values();
        if (values.isPresent()) {
            return first(
                    values.get(),
                    value -> reader.accepts(value, new Evaluation(budget))
                            ? null
                            : path + ": the writer allows the value " + quote(value) + ", but the reader does not");
        }
        if (!writer.hasTypeOf(reader)) {
            return path + ": the writer allows the type " + writer.type() + ", but the reader does not";
        }
        if (writer.schemas().stream().anyMatch(schema -> schema.sameAs(reader, budget))) {
            return null;
        }
        Budget.checkDepth(++depth / 2);
        String problem = first(
                reader.keywords(),
                keyword -> applies(keyword, writer.type()) ? checkKeyword(writer, reader, keyword, path) : null);
        depth--;
        return problem;
    }

    private static boolean applies(String keyword, String type) {
        return switch (keyword) {
            case "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf" ->
                type.equals("number") || type.equals("integer");
            case "minLength", "maxLength", "pattern", "format" -> type.equals("string");
            case "items", "contains", "minContains", "maxContains" -> type.equals("array");
            case "properties", "required", "propertyNames", "dependencies", "dependentRequired", "dependentSchemas" ->
                type.equals("object");
            default ->
                keyword.endsWith("Items")
                        ? type.equals("array")
                        : !keyword.endsWith("Properties") || type.equals("object");
        };
    }

    private @Nullable String checkKeyword(ValueSet writer, Subschema reader, String keyword, String path) {
        Subschema argument = reader.get(keyword);
        budget.spend(50L + argument.json().size());
        return switch (keyword) {
            case "type" -> null;
            case "$ref", "$dynamicRef", "$recursiveRef" ->
                argument.json().isTextual() ? undecided(keyword, path) : checkSet(writer, argument, path);
            case "allOf" -> first(argument.elements(), part -> checkSet(writer, part, path));
            case "anyOf", "oneOf" ->
                unchanged(writer, reader, keyword) ? null : checkBranches(writer, argument.elements(), keyword, path);
            case "properties", "patternProperties", "additionalProperties" -> checkProperties(writer, reader, path);
            case "items", "prefixItems" -> checkItems(writer, reader.items(), path);
            case "required" -> {
                Set<String> required = writer.required();
                yield first(
                        argument.elements(),
                        name -> required.contains(name.json().asText())
                                ? null
                                : path + ": the property " + quote(name.json())
                                        + " is required by the reader, but not by the writer");
            }
            case "not" ->
                unchanged(writer, reader, keyword) || writer.excludes(argument) ? null : undecided(keyword, path);
            case "if" -> unchanged(writer, reader, keyword, "then", "else") ? null : undecided(keyword, path);
            case "contains", "minContains", "maxContains" ->
                unchanged(writer, reader, "contains", "minContains", "maxContains") ? null : undecided(keyword, path);
            case "pattern", "format", "propertyNames", "dependencies", "dependentRequired", "dependentSchemas" ->
                unchanged(writer, reader, keyword) ? null : undecided(keyword, path);
            case "unevaluatedItems" ->
                reader.evaluatesItemsAlone() ? checkItems(writer, reader.items(), path) : undecided(keyword, path);
            case "unevaluatedProperties" -> checkUnevaluated(writer, reader, path);
            default ->
                impliesLimit(writer, reader, keyword)
                        ? null
                        : path + ": the reader has " + keyword + " " + quote(argument.json())
                                + ", but the writer has no limit that is as strict";
        };
    }

    private boolean impliesLimit(ValueSet writer, Subschema reader, String keyword) {
        JsonNode argument = reader.get(keyword).json();
        BigDecimal limit = argument.decimalValue();
        Stream<BigDecimal> given = writer.all(keyword).map(own -> own.json().decimalValue());
        return switch (keyword) {
            case "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum" -> writer.isWithin(reader, keyword);
            case "minLength", "minItems", "minProperties" ->
                limit.signum() == 0 || given.anyMatch(own -> own.compareTo(limit) >= 0);
            case "maxLength", "maxItems", "maxProperties" -> given.anyMatch(own -> own.compareTo(limit) <= 0);
            case "multipleOf" ->
                Stream.concat(given, writer.type().equals("integer") ? Stream.of(BigDecimal.ONE) : Stream.empty())
                        .anyMatch(own -> {
                            budget.spend(MeteredValidator.digits(argument)
                                    + MeteredValidator.digits(DecimalNode.valueOf(own)));
                            return limit.signum() > 0 && own.remainder(limit).signum() == 0;
                        });
            case "uniqueItems" -> !argument.booleanValue() || unchanged(writer, reader, keyword);
            default -> false;
        };
    }

    private @Nullable String checkBranches(ValueSet writer, List<Subschema> branches, String keyword, String path) {
        List<Subschema> possible =
                branches.stream().filter(branch -> !writer.excludes(branch)).toList();
        if (possible.isEmpty()) {
            return path + ": the writer allows values of type " + writer.type() + " that match no branch of " + keyword;
        }
        if (possible.size() == 1) {
            return checkSet(writer, possible.get(0), path);
        }
        if (keyword.equals("oneOf")) {
            return path + ": compatibility cannot be decided, because a value may match several branches of oneOf;"
                    + " use anyOf, or give each branch a required property with its own const";
        }
        return possible.stream().anyMatch(branch -> checkSet(writer, branch, path) == null)
                ? null
                : undecided(keyword, path);
    }

    private @Nullable String checkProperties(ValueSet writer, Subschema reader, String path) {
        List<UnevaluatedProperties> unevaluated = writer.unevaluated();
        Set<String> names = new LinkedHashSet<>(reader.get("properties").names());
        budget.spend(5L * names.size());
        names.addAll(declaredNames(writer, unevaluated));
        String problem =
                first(names, name -> checkProperty(writer, unevaluated, reader.property(name, budget), name, path));
        Subschema patterns = reader.get("patternProperties");
        if (problem == null) {
            problem = first(patterns.names(), pattern -> {
                Stream<Subschema> own = writer.schemas().stream()
                        .filter(schema -> schema.has("patternProperties"))
                        .map(schema -> schema.get("patternProperties").child(pattern));
                List<Subschema> given = Stream.concat(own, undeclared(writer, unevaluated, Set.of()).stream())
                        .toList();
                return check(given, patterns.child(pattern), path + ".<patternProperties " + pattern + ">");
            });
        }
        return problem != null
                ? problem
                : check(
                        undeclared(writer, unevaluated, Set.copyOf(patterns.names())),
                        reader.get("additionalProperties"),
                        path + ".<additionalProperties>");
    }

    /** Only the branches that accept all values of the writer are certain to evaluate their properties. */
    private @Nullable String checkUnevaluated(ValueSet writer, Subschema reader, String path) {
        var needed = UnevaluatedProperties.of(
                reader, branch -> !writer.excludes(branch) && checkSet(writer, branch, path) == null, false, budget);
        if (!needed.appliesToAny()) {
            return null;
        }
        List<UnevaluatedProperties> unevaluated = writer.unevaluated();
        String problem = first(
                declaredNames(writer, unevaluated),
                name -> needed.appliesTo(name)
                        ? checkProperty(writer, unevaluated, List.of(needed.schema()), name, path)
                        : null);
        return problem != null
                ? problem
                : check(
                        undeclared(writer, unevaluated, Set.copyOf(needed.keys("patternProperties"))),
                        needed.schema(),
                        path + ".<unevaluatedProperties>");
    }

    private static Set<String> declaredNames(ValueSet writer, List<UnevaluatedProperties> unevaluated) {
        Set<String> names = new LinkedHashSet<>();
        writer.all("properties").forEach(properties -> names.addAll(properties.names()));
        unevaluated.forEach(it -> names.addAll(it.keys("properties")));
        return names;
    }

    /** Returns the writer's schemas for all properties that it does not name, and that match none of the patterns. */
    private List<Subschema> undeclared(ValueSet writer, List<UnevaluatedProperties> unevaluated, Set<String> patterns) {
        budget.spend(writer.all("patternProperties").count() + 5L * patterns.size());
        return Stream.concat(
                        writer.schemas().stream()
                                .filter(own -> patterns.containsAll(
                                        own.get("patternProperties").names()))
                                .map(own -> own.get("additionalProperties")),
                        unevaluated.stream()
                                .filter(it -> it.appliesToAny() && patterns.containsAll(it.keys("patternProperties")))
                                .map(UnevaluatedProperties::schema))
                .toList();
    }

    private @Nullable String checkProperty(
            ValueSet writer,
            List<UnevaluatedProperties> unevaluated,
            List<Subschema> needed,
            String name,
            String parent) {
        String path = parent + "." + name;
        List<Subschema> given = new ArrayList<>(writer.property(name));
        unevaluated.stream().filter(it -> it.appliesTo(name)).forEach(it -> given.add(it.schema()));
        String problem = first(needed, schema -> check(given, schema, path));
        if (problem != null && needed.stream().anyMatch(Subschema::isFalse)) {
            return "%.200s: the writer allows this property, but the reader's closed content model does not"
                    .formatted(path);
        }
        if (problem != null
                && given.stream()
                        .allMatch(schema ->
                                schema.json().isMissingNode() || schema.json().booleanValue())) {
            return "%.200s".formatted(path)
                    + ": the reader adds this property to an open content model, in which the writer allows any value"
                    + " for it; set \"additionalProperties\": false from the first version on, or change the subject's"
                    + " compatibility level (FORWARD allows adding properties to an open model)";
        }
        return problem;
    }

    private @Nullable String checkItems(ValueSet writer, List<Subschema> needed, String path) {
        List<List<Subschema>> given =
                writer.schemas().stream().map(Subschema::items).toList();
        budget.spend(given.stream().mapToLong(List::size).sum());
        int count = given.stream().mapToInt(List::size).reduce(needed.size(), Math::max);
        return first(
                IntStream.range(0, count).boxed().toList(),
                index -> check(
                        given.stream()
                                .map(items -> items.get(Math.min(index, items.size() - 1)))
                                .toList(),
                        needed.get(Math.min(index, needed.size() - 1)),
                        path + (index == count - 1 ? "[*]" : "[" + index + "]")));
    }

    /** Returns whether one of the writer's schemas has the reader's keyword, with the same modifying keywords. */
    private boolean unchanged(ValueSet writer, Subschema reader, String keyword, String... modifiers) {
        return writer.schemas().stream()
                .anyMatch(own -> own.get(keyword).sameAs(reader.get(keyword), budget)
                        && Stream.of(modifiers)
                                .allMatch(name -> own.draft() == reader.draft()
                                        && own.child(name).sameAs(reader.child(name), budget)));
    }

    private String quote(JsonNode value) {
        String text = value.toString();
        budget.spend(text.length());
        return "%.100s".formatted(text);
    }

    private static String undecided(String keyword, String path) {
        return path + ": compatibility cannot be decided, because the reader's " + keyword
                + " is new or changed; keep it unchanged, or set the subject's compatibility level to NONE";
    }

    private static <T> @Nullable String first(Iterable<T> items, Function<T, @Nullable String> check) {
        for (T item : items) {
            String problem = check.apply(item);
            if (problem != null) {
                return problem;
            }
        }
        return null;
    }
}
