package io.millrace.cluster.combined.plan;

import io.millrace.cluster.combined.model.Event.SwitchKind;
import io.millrace.cluster.combined.model.Rule;
import io.millrace.cluster.combined.model.Violation;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * A rule that a combination of features is known to break. Such a run skips only that rule, and prints what it skipped.
 * If the combination has a switch, the rule still applies before that switch.
 * Delete an entry with the fix of its defect. {@code --no-skip} ignores this list.
 */
public record KnownDefect(String description, Rule rule, Set<Feature> combination) {
    public static final List<KnownDefect> ALL = List.of();

    public boolean explains(Violation violation, Plan plan) {
        boolean followsItsSwitch = Stream.of(SwitchKind.values())
                .filter(kind -> combination.contains(Feature.valueOf(kind.name())))
                .allMatch(violation.after()::contains);
        return violation.rule() == rule && followsItsSwitch && plan.features().containsAll(combination);
    }
}
