/**
 * The migration from a cluster with Kafka's protocol. Start with {@code Mirror}. A standby of a Kafka uses
 * {@code KafkaCluster} too.
 */
@NullMarked
package io.millrace.copy.mirror;

import org.jspecify.annotations.NullMarked;
