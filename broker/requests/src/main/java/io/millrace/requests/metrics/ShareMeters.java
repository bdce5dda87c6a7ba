package io.millrace.requests.metrics;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.millrace.coordinator.share.ShareCoordinator;
import io.millrace.coordinator.share.state.ShareEffect;
import io.millrace.coordinator.share.state.ShareStateMachine;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;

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
                                    + " delivered, acknowledged, retried, dead_lettered, discarded, redriven, lost or"
                                    + " filter_failed.")
                            .tag("outcome", outcome.name().toLowerCase(Locale.ROOT))
                            .register(registry));
        }
    }

    public void record(ShareEffect.Outcome outcome, long messages) {
        Objects.requireNonNull(outcomes.get(outcome)).increment((double) messages);
    }

    public void registerGauges(ShareCoordinator shares) {
        Gauge.builder("millrace.share.tracked.messages", () -> shares.total(ShareStateMachine.Load::tracked))
                .description("Unfinished messages that this broker's share coordinators track in memory.")
                .register(registry);
        Gauge.builder("millrace.share.leased.messages", () -> shares.total(ShareStateMachine.Load::leased))
                .description("Messages that this broker's share coordinators have leased to consumers.")
                .register(registry);
        Gauge.builder("millrace.share.paused.groups", () -> shares.total(ShareStateMachine.Load::pausedGroups))
                .description("Share groups of this broker that their circuit breaker has paused.")
                .register(registry);
    }
}
