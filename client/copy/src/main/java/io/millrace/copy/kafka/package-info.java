/**
 * A source that is read with Kafka's protocol: its topics, records, groups, ACLs and schemas. The mirror and the
 * standby of a Kafka both use it. Start with {@code KafkaCluster}.
 */
@NullMarked
package io.millrace.copy.kafka;

import org.jspecify.annotations.NullMarked;
