/**
 * The messages of Kafka's classic group protocol as plain data. The Kafka listener, the API and the coordinator share
 * them. Brokers exchange them as JSON, so a record or component must never be renamed.
 */
@NullMarked
package io.millrace.coordinator.classic;

import org.jspecify.annotations.NullMarked;
