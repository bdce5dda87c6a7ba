/**
 * The handlers of Kafka's requests for topics, configs, partitions, ACLs, quotas and SCRAM credentials. Start with
 * {@code AdminHandlers}. Most requests have a list of entries, each of which succeeds or fails by itself.
 */
@NullMarked
package io.millrace.broker.listener.kafka.admin;

import org.jspecify.annotations.NullMarked;
