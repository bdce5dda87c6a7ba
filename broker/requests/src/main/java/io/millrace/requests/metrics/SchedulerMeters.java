package io.millrace.requests.metrics;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import io.millrace.coordinator.format.StoredSchedulerRecord.MessageStatus;
import io.millrace.coordinator.scheduler.SchedulerCoordinator;
import io.millrace.coordinator.scheduler.state.IndexEntries;
import java.time.Duration;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongSupplier;
import java.util.stream.LongStream;

/** The metrics of a broker's schedulers. Thread-safe. */
public final class SchedulerMeters implements SchedulerCoordinator.Observer {
    private final MeterRegistry registry;
    private final Map<MessageStatus, Counter> finished = new EnumMap<>(MessageStatus.class);
    private final Counter deleted;
    private final Timer lateness;

    SchedulerMeters(MeterRegistry registry) {
        this.registry = registry;
        for (MessageStatus status : IndexEntries.OUTCOMES) {
            finished.put(status, outcomeCounter(status.name().toLowerCase(Locale.ROOT)));
        }
        this.deleted = outcomeCounter("topic_deleted");
        this.lateness = Timer.builder("millrace.scheduler.lateness")
                .description(
                        "Time from the requested delivery time of a delayed message until its delivery is recorded.")
                .serviceLevelObjectives(LongStream.of(25, 50, 100, 250, 1_000, 10_000, 60_000)
                        .mapToObj(Duration::ofMillis)
                        .toArray(Duration[]::new))
                .register(registry);
    }

    private Counter outcomeCounter(String outcome) {
        return Counter.builder("millrace.scheduler.messages")
                .description("Delayed and half messages that this broker has finished. The outcome is delivered,"
                        + " cancelled, dead_letter, topic_deleted or lost.")
                .tag("outcome", outcome)
                .register(registry);
    }

    public void registerPending(LongSupplier pending) {
        Gauge.builder("millrace.scheduler.pending.messages", pending::getAsLong)
                .description("Unfinished delayed and half messages that this broker coordinates.")
                .register(registry);
    }

    @Override
    public void onFinished(MessageStatus outcome) {
        Objects.requireNonNull(finished.get(outcome)).increment();
    }

    @Override
    public void onDelayedDelivery(long latenessMillis) {
        lateness.record(Duration.ofMillis(latenessMillis));
    }

    @Override
    public void onDeletedWithTopic(long count) {
        deleted.increment((double) count);
    }
}
