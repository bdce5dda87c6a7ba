package io.millrace.schema.json;

import io.millrace.schema.format.Budget;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The properties to which one keyword {@code unevaluatedProperties} applies (draft 2020-12, section 11.3).
 *
 * @param schema the keyword's argument
 * @param evaluators the keyword's owner, followed by the subschemas that apply to the same object
 */
record UnevaluatedProperties(Subschema schema, List<Subschema> evaluators, Budget budget) {
    static final String KEYWORD = "unevaluatedProperties";

    /**
     * @param takesBranch selects the branches of anyOf and oneOf that count as evaluators
     * @param takesConditions whether the subschemas of {@code if} and of dependencies count
     */
    static UnevaluatedProperties of(
            Subschema owner, Predicate<Subschema> takesBranch, boolean takesConditions, Budget budget) {
        List<Subschema> evaluators = new ArrayList<>(List.of(owner));
        Set<Subschema> seen = new HashSet<>(evaluators);
        for (int i = 0; i < evaluators.size(); i++) {
            Subschema next = evaluators.get(i);
            for (String keyword : next.keywords()) {
                Subschema argument = next.get(keyword);
                budget.spend(50L + 10L * argument.json().size());
                Stream<Subschema> parts = switch (keyword) {
                    case "$ref", "$dynamicRef", "$recursiveRef" -> Stream.of(argument);
                    case "allOf" -> argument.elements().stream();
                    case "anyOf", "oneOf" -> argument.elements().stream().filter(takesBranch);
                    case "if" ->
                        Stream.of("if", "then", "else").map(next::child).filter(it -> takesConditions);
                    case "dependentSchemas", "dependencies" ->
                        argument.names().stream().map(argument::child).filter(it -> takesConditions);
                    default -> Stream.empty();
                };
                parts.filter(seen::add).forEach(evaluators::add);
            }
        }
        return new UnevaluatedProperties(owner.get(KEYWORD), evaluators, budget);
    }

    /** Returns the keys of a keyword in all evaluators. */
    List<String> keys(String keyword) {
        List<String> keys = evaluators.stream()
                .flatMap(it -> it.get(keyword).names().stream())
                .toList();
        budget.spend(10L * (evaluators.size() + keys.size()));
        return keys;
    }

    /** Returns false if an evaluator takes all properties. A reference without a known target might do that. */
    boolean appliesToAny() {
        budget.spend(20L * evaluators.size());
        return evaluators.stream()
                        .noneMatch(it ->
                                it.has("additionalProperties") || it.json().isTextual())
                && evaluators.stream().skip(1).noneMatch(it -> it.has(KEYWORD));
    }

    boolean appliesTo(String name) {
        return appliesToAny()
                && evaluators.stream()
                        .allMatch(it -> it.declarations(name, budget).isEmpty());
    }
}
