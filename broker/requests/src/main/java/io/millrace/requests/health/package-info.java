/**
 * Health checks. Start with {@code HealthCheck}, which derives named problems from observations. {@code HealthMonitor}
 * collects the observations every few seconds and on request, and {@code ProblemHistory} records when each problem
 * began.
 *
 * <p>A broker reports only what it observes directly: its disk, its replicas, the followers of the partitions that it
 * leads, and the brokers that it cannot reach. Quiesced replicas are not queried.
 */
@NullMarked
package io.millrace.requests.health;

import org.jspecify.annotations.NullMarked;
