/**
 * The counters that replicas update and the broker reads: {@code ReplicaMetrics} for monitoring, and a
 * {@code LoadMeter} per leader for balancing.
 */
@NullMarked
package io.millrace.partition.metrics;

import org.jspecify.annotations.NullMarked;
