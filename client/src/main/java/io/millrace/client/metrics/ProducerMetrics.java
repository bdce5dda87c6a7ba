package io.millrace.client.metrics;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerStats;
import java.util.function.ToDoubleFunction;

/** The meters {@code millrace.producer.*}, which read {@link Producer#stats()}. Thread-safe. */
public final class ProducerMetrics implements MeterBinder, AutoCloseable {
    private final MeterSet<Producer> meters;

    /**
     * Creates a binder. Call {@link #bindTo} to register the meters.
     *
     * @param producer the producer to observe
     * @param tags the tags of every meter; producers that share a registry need different tag values
     */
    public ProducerMetrics(Producer producer, Iterable<Tag> tags) {
        meters = new MeterSet<>("millrace.producer.", producer, tags);
    }

    @Override
    public void bindTo(MeterRegistry registry) {
        meters.counter(
                registry, "records.acknowledged", "Records written", ofStats(ProducerStats::recordsAcknowledged));
        meters.counter(
                registry, "records.failed", "Accepted records that failed", ofStats(ProducerStats::recordsFailed));
        meters.counter(registry, "records.rejected", "Records not accepted", ofStats(ProducerStats::recordsRejected));
        meters.counter(
                registry, "batches.retried", "Batches written after a retry", ofStats(ProducerStats::batchesRetried));
        meters.gauge(registry, "buffer.bytes", "Buffer space in use", ofStats(ProducerStats::bufferedBytes));
        meters.timer(
                registry,
                "batch.latency",
                "Time from the creation of a batch to its acknowledgement",
                producer -> producer.stats().batchesAcknowledged(),
                ofStats(ProducerStats::batchLatencyMicros));
    }

    private static ToDoubleFunction<Producer> ofStats(ToDoubleFunction<ProducerStats> field) {
        return producer -> field.applyAsDouble(producer.stats());
    }

    /** Removes the meters from their registries. The producer stays open. */
    @Override
    public void close() {
        meters.removeAll();
    }
}
