package io.millrace.requests.metrics;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.millrace.coordinator.share.ShareCoordinator;
import io.millrace.coordinator.share.group.BacklogReport;
import io.millrace.coordinator.share.group.ShareStateMachine;
import io.millrace.coordinator.share.protocol.Classification;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.protocol.v1.FairnessKeyBacklog;
import io.millrace.protocol.v1.PriorityBacklog;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** The metrics of a broker's share coordinators. Thread-safe. */
public final class ShareMeters {
    private final MeterRegistry registry;
    private final Map<ShareEffect.Outcome, Counter> outcomes = new EnumMap<>(ShareEffect.Outcome.class);

    ShareMeters(MeterRegistry registry) {
        this.registry = registry;
        for (ShareEffect.Outcome outcome : ShareEffect.Outcome.values()) {
            outcomes.put(
                    outcome,
                    Counter.builder("millrace.share.messages")
                            .description("Messages of the share groups that this broker coordinates. The outcome is"
                                    + " delivered, acknowledged, retried, postponed, dead_lettered, discarded,"
                                    + " redriven, lost, filter_failed, priority_failed or fairness_key_failed.")
                            .tag("outcome", outcome.name().toLowerCase(Locale.ROOT))
                            .register(registry));
        }
    }

    public void record(ShareEffect.Outcome outcome, long messages) {
        Objects.requireNonNull(outcomes.get(outcome)).increment((double) messages);
    }

    public void registerGauges(ShareCoordinator shares) {
        Gauge.builder("millrace.share.tracked.messages", () -> shares.total(ShareStateMachine.Load::tracked))
                .description("Unfinished messages that this broker's share coordinators track in memory, plus"
                        + " the memory of their lanes in units of one message.")
                .register(registry);
        Gauge.builder("millrace.share.lanes", () -> shares.total(ShareStateMachine.Load::lanes))
                .description("Lanes of this broker's share groups. A lane holds the offsets of a long backlog.")
                .register(registry);
        Gauge.builder("millrace.share.leased.messages", () -> shares.total(ShareStateMachine.Load::leased))
                .description("Messages that this broker's share coordinators have leased to consumers.")
                .register(registry);
        Gauge.builder("millrace.share.paused.groups", () -> shares.total(ShareStateMachine.Load::pausedGroups))
                .description("Share groups of this broker that their circuit breaker has paused.")
                .register(registry);
        Gauge.builder(
                        "millrace.share.operator.paused.groups",
                        () -> shares.total(ShareStateMachine.Load::groupsPausedByOperator))
                .description("Share groups of this broker that an operator has paused.")
                .register(registry);
        registerBacklogs(shares::backlogs);
    }

    public void registerRetention(Supplier<Number> blockedPartitions) {
        Gauge.builder("millrace.share.retention.blocked.partitions", blockedPartitions)
                .description("Partitions that this broker leads and that keep all their records, because a coordinator"
                        + " is unavailable, or a group in retention.share.groups is missing or has not started to read"
                        + " them.")
                .register(registry);
    }

    /** No label has a group or a key. Their number is unbounded, and a key is a part of a record. */
    void registerBacklogs(Supplier<Stream<BacklogReport>> reports) {
        for (int level = 0; level < Classification.LEVELS; level++) {
            registerLevel(reports, level);
        }
        for (int rank = 1; rank <= BacklogReport.KEYS_MAX; rank++) {
            registerRank(reports, rank);
        }
    }

    private void registerLevel(Supplier<Stream<BacklogReport>> reports, int level) {
        Supplier<Stream<PriorityBacklog>> groups =
                () -> reports.get().flatMap(report -> report.levels().stream()).filter(it -> it.getLevel() == level);
        Supplier<Number> messages =
                () -> groups.get().mapToLong(PriorityBacklog::getBacklog).sum();
        Supplier<Number> ageSeconds = () ->
                groups.get().mapToLong(PriorityBacklog::getOldestAgeMillis).reduce(0, Math::max) / 1000.0;
        Gauge.builder("millrace.share.level.backlog.messages", messages)
                .description("Scanned, unfinished messages of this broker's share groups that have priorities.")
                .tag("level", Integer.toString(level))
                .register(registry);
        Gauge.builder("millrace.share.level.oldest.age.seconds", ageSeconds)
                .description("Age of the oldest scanned, unfinished message in this broker's share groups that"
                        + " have priorities, or 0.")
                .tag("level", Integer.toString(level))
                .register(registry);
    }

    private void registerRank(Supplier<Stream<BacklogReport>> reports, int rank) {
        Supplier<Number> messages = () -> reports.get()
                .flatMap(report -> report.largestKeys().stream())
                .map(FairnessKeyBacklog::getBacklog)
                .sorted(Comparator.reverseOrder())
                .skip(rank - 1L)
                .findFirst()
                .orElse(0L);
        Gauge.builder("millrace.share.key.backlog.messages", messages)
                .description("Scanned, unfinished messages of the ten largest fairness keys in this broker's"
                        + " share groups. Rank 1 is the largest.")
                .tag("rank", Integer.toString(rank))
                .register(registry);
    }
}
