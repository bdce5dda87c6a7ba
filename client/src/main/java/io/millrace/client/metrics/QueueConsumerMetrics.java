package io.millrace.client.metrics;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.client.queue.QueueConsumerStats;
import java.util.function.ToDoubleFunction;

/** The meters {@code millrace.queue.consumer.*}, which read {@link QueueConsumer#stats()}. Thread-safe. */
public final class QueueConsumerMetrics implements MeterBinder, AutoCloseable {
    private final MeterSet<QueueConsumer> meters;

    /**
     * Creates a binder. Call {@link #bindTo} to register the meters.
     *
     * @param consumer the consumer to observe
     * @param tags the tags of every meter; consumers that share a registry need different tag values
     */
    public QueueConsumerMetrics(QueueConsumer consumer, Iterable<Tag> tags) {
        meters = new MeterSet<>("millrace.queue.consumer.", consumer, tags);
    }

    @Override
    public void bindTo(MeterRegistry registry) {
        meters.counter(registry, "messages.received", "Deliveries received", ofStats(QueueConsumerStats::received));
        meters.counter(
                registry, "messages.acknowledged", "Messages acknowledged", ofStats(QueueConsumerStats::acknowledged));
        meters.counter(
                registry, "messages.released", "Messages released for a retry", ofStats(QueueConsumerStats::released));
        meters.counter(registry, "messages.postponed", "Messages postponed", ofStats(QueueConsumerStats::postponed));
        meters.counter(registry, "messages.rejected", "Messages rejected", ofStats(QueueConsumerStats::rejected));
        meters.gauge(registry, "messages.in.flight", "Messages leased", ofStats(QueueConsumerStats::inFlight));
    }

    private static ToDoubleFunction<QueueConsumer> ofStats(ToDoubleFunction<QueueConsumerStats> field) {
        return consumer -> field.applyAsDouble(consumer.stats());
    }

    /** Removes the meters from their registries. The consumer stays open. */
    @Override
    public void close() {
        meters.removeAll();
    }
}
