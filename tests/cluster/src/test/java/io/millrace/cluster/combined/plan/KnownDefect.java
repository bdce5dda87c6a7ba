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
    public static final List<KnownDefect> ALL = List.of(
            of("an offset gap counts as lag and as loss", Rule.LAG, Feature.FAILOVER),
            of("an offset gap counts as lag and as loss", Rule.LAG, Feature.RECOVER),
            of("a standby turns defaults into overrides", Rule.SETTINGS, Feature.PROMOTE),
            of("a standby turns defaults into overrides", Rule.SETTINGS, Feature.FAILOVER),
            of("a restore turns defaults into overrides", Rule.SETTINGS, Feature.RESTORE, Feature.CLUSTER_DEFAULTS),
            of("promote fails while the object store is down", Rule.STORE_INDEPENDENCE, Feature.STORE_OUTAGE),
            of("a failover splits transactions", Rule.ATOMICITY, Feature.FAILOVER),
            of("a failover repeats the output of a pipeline", Rule.EXACTLY_ONCE, Feature.FAILOVER, Feature.PIPELINE),
            of("a standby lacks the lanes of a queue", Rule.QUEUE_REPEAT, Feature.PROMOTE),
            of("a standby lacks the lanes of a queue", Rule.QUEUE_REPEAT, Feature.FAILOVER),
            of("last retries go before all other jobs", Rule.FAIRNESS, Feature.RETRIES, Feature.BURSTS),
            of("a priority from a header has no effect", Rule.FAIRNESS, Feature.PRIORITY_FROM_HEADER),
            of("waiting retries fill a queue's memory", Rule.QUEUE_PROGRESS, Feature.LONG_BACKOFF, Feature.BURSTS),
            of("waiting retries fill a queue's memory", Rule.LAG, Feature.LONG_BACKOFF, Feature.BURSTS));

    private static KnownDefect of(String description, Rule rule, Feature... combination) {
        return new KnownDefect(description, rule, Set.of(combination));
    }

    public boolean explains(Violation violation, Plan plan) {
        boolean followsItsSwitch = Stream.of(SwitchKind.values())
                .filter(kind -> combination.contains(Feature.valueOf(kind.name())))
                .allMatch(violation.after()::contains);
        return violation.rule() == rule && followsItsSwitch && plan.features().containsAll(combination);
    }
}
