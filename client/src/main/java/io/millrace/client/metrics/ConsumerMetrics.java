package io.millrace.client.metrics;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerStats;
import java.util.function.ToDoubleFunction;

/** The meters {@code millrace.consumer.*}, which read {@link Consumer#stats()}. Thread-safe. */
public final class ConsumerMetrics implements MeterBinder, AutoCloseable {
    private final MeterSet<Consumer> meters;

    /**
     * Creates a binder. Call {@link #bindTo} to register the meters.
     *
     * @param consumer the consumer to observe
     * @param tags the tags of every meter; consumers that share a registry need different tag values
     */
    public ConsumerMetrics(Consumer consumer, Iterable<Tag> tags) {
        meters = new MeterSet<>("millrace.consumer.", consumer, tags);
    }

    @Override
    public void bindTo(MeterRegistry registry) {
        meters.counter(registry, "records.consumed", "Records delivered", ofStats(ConsumerStats::recordsConsumed));
        meters.gauge(
                registry, "partitions.assigned", "Assigned partitions", ofStats(ConsumerStats::assignedPartitions));
        meters.gauge(registry, "records.lag", "Total lag of the assigned partitions", ofStats(ConsumerStats::lag));
        meters.gauge(registry, "records.lag.max", "Largest lag of a partition", ofStats(ConsumerStats::lagMax));
    }

    private static ToDoubleFunction<Consumer> ofStats(ToDoubleFunction<ConsumerStats> field) {
        return consumer -> field.applyAsDouble(consumer.stats());
    }

    /** Removes the meters from their registries. The consumer stays open. */
    @Override
    public void close() {
        meters.removeAll();
    }
}
