/**
 * The messages of Kafka's classic group protocol, generated from {@code classic_groups.proto}. The Kafka listener, the
 * API and the coordinator share them.
 */
@NullMarked
package io.millrace.coordinator.classic;

import org.jspecify.annotations.NullMarked;
