/**
 * The Prometheus metrics that {@code /metrics} serves. Start with {@code BrokerMetrics}.
 *
 * <p>Hot paths only increment a {@code LongAdder} or record one duration per request, proposal or fsync. All other
 * values are read when the metrics are scraped. A limited number of topics have their own labels; the rest share one.
 *
 * <p>Each broker has its own registry. If several brokers run in one process, each of them reports the JVM's metrics.
 */
@NullMarked
package io.millrace.requests.metrics;

import org.jspecify.annotations.NullMarked;
