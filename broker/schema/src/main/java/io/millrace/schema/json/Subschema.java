package io.millrace.schema.json;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.BooleanNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import com.networknt.schema.Schema;
import com.networknt.schema.SpecificationVersion;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.SchemaException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A node of a compiled schema, with the keywords that have an effect in its draft. Nodes are compared by identity. */
record Subschema(JsonNode json, Document document) {
    /** The compiled form of each node that has a keyword, and of each pattern. */
    record Document(IdentityHashMap<JsonNode, Schema> schemas, Map<String, BoundedPattern> patterns) {}

    static final Set<String> REFERENCES = Set.of("$ref", "$dynamicRef", "$recursiveRef");

    boolean isFalse() {
        return json.equals(BooleanNode.FALSE);
    }

    /** Returns the draft, or null for a node that has no keyword or is not a schema. */
    @Nullable SpecificationVersion draft() {
        Schema schema = compiled();
        return schema == null ? null : schema.getSchemaContext().getDialect().getSpecificationVersion();
    }

    /** Includes {@code format}, because consumers may enforce it. */
    List<String> keywords() {
        Stream<String> format = json.has("format") ? Stream.of("format") : Stream.empty();
        return Stream.concat(validators().stream().map(MeteredValidator::name), format)
                .toList();
    }

    /** Returns the argument of a keyword or the target of a reference. A missing node accepts all values. */
    Subschema get(String keyword) {
        for (MeteredValidator validator : validators()) {
            if (validator.name().equals(keyword)) {
                Schema target = validator.target();
                return target == null ? child(keyword) : at(target.getSchemaNode());
            }
        }
        return keyword.equals("format") ? child(keyword) : at(MissingNode.getInstance());
    }

    boolean has(String keyword) {
        return !get(keyword).json().isMissingNode();
    }

    Subschema child(String name) {
        return at(json.path(name));
    }

    List<Subschema> elements() {
        return json.valueStream().map(this::at).toList();
    }

    List<String> names() {
        return json.propertyStream().map(Map.Entry::getKey).toList();
    }

    /** Returns the schemas of the leading items of an array, followed by the schema of all other items. */
    List<Subschema> items() {
        boolean tuple = get("items").json().isArray();
        var items = new ArrayList<>(get(tuple ? "items" : "prefixItems").elements());
        Subschema rest = tuple ? child("additionalItems") : get("items");
        items.add(rest.json().isMissingNode() && evaluatesItemsAlone() ? get("unevaluatedItems") : rest);
        return items;
    }

    /** Returns whether only this node's {@code items} and {@code prefixItems} can evaluate an item. */
    boolean evaluatesItemsAlone() {
        return Stream.concat(REFERENCES.stream(), Stream.of("allOf", "anyOf", "oneOf", "if", "contains"))
                .noneMatch(this::has);
    }

    /** Returns all schemas that apply to a property. */
    List<Subschema> property(String name, Budget budget) {
        List<Subschema> declared = declarations(name, budget);
        return declared.isEmpty() ? List.of(get("additionalProperties")) : declared;
    }

    /** Returns the schemas that select a property by its name or by a pattern. */
    List<Subschema> declarations(String name, Budget budget) {
        budget.spend(50);
        List<Subschema> schemas = new ArrayList<>();
        if (get("properties").json().has(name)) {
            schemas.add(get("properties").child(name));
        }
        for (String pattern : get("patternProperties").names()) {
            if (Objects.requireNonNull(document.patterns().get(pattern)).matches(name, budget)) {
                schemas.add(get("patternProperties").child(pattern));
            }
        }
        return schemas;
    }

    boolean accepts(JsonNode value, Evaluation evaluation) {
        evaluation.budget.spend(20);
        Schema schema = compiled();
        return schema == null ? !isFalse() : evaluation.accepts(schema, value);
    }

    void validate(JsonNode value, Budget budget) {
        var evaluation = new Evaluation(budget);
        if (!accepts(value, evaluation)) {
            throw new SchemaException(evaluation.violation.get());
        }
    }

    /** Returns whether two nodes have the same keywords and arguments, also in the targets of their references. */
    boolean sameAs(Subschema other, Budget budget) {
        Set<List<Subschema>> visited = new HashSet<>();
        Deque<List<Subschema>> pending = new ArrayDeque<>(List.of(List.of(this, other)));
        while (!pending.isEmpty()) {
            List<Subschema> pair = pending.remove();
            budget.spend(20);
            if (visited.add(pair) && !pair.get(0).sameNode(pair.get(1), pending, budget)) {
                return false;
            }
        }
        return true;
    }

    private boolean sameNode(Subschema other, Deque<List<Subschema>> children, Budget budget) {
        budget.spend(20L * (json.size() + other.json.size()) + json.asText().length() / 16);
        if (draft() != other.draft() || json.getNodeType() != other.json.getNodeType()) {
            return false;
        }
        if (draft() != null) {
            keywords().forEach(keyword -> children.add(List.of(get(keyword), other.get(keyword))));
            // These modify other keywords.
            Stream.of(
                            "then",
                            "else",
                            "additionalItems",
                            "exclusiveMinimum",
                            "exclusiveMaximum",
                            "minContains",
                            "maxContains")
                    .filter(name -> json.has(name) || other.json.has(name))
                    .forEach(name -> children.add(List.of(child(name), other.child(name))));
            return keywords().size() == other.keywords().size()
                    && REFERENCES.stream()
                            .noneMatch(keyword -> get(keyword).json.isTextual());
        }
        names().forEach(name -> children.add(List.of(child(name), other.child(name))));
        for (int i = 0; json.isArray() && i < json.size(); i++) {
            children.add(List.of(at(json.get(i)), other.at(other.json.path(i))));
        }
        return json.isContainerNode() ? json.size() == other.json.size() : json.equals(other.json);
    }

    private List<MeteredValidator> validators() {
        Schema schema = compiled();
        return schema == null
                ? List.of()
                : schema.getValidators().stream()
                        .map(MeteredValidator.class::cast)
                        .toList();
    }

    private @Nullable Schema compiled() {
        return json.isObject() ? document.schemas().get(json) : null;
    }

    private Subschema at(JsonNode node) {
        return new Subschema(node, document);
    }

    @Override
    @SuppressWarnings("ReferenceEquality")
    public boolean equals(@Nullable Object other) {
        return other instanceof Subschema that && json == that.json;
    }

    @Override
    public int hashCode() {
        return System.identityHashCode(json);
    }
}
