/**
 * The implementation of {@code Producer}. Not part of the API. Start with {@code DefaultProducer}. It passes each
 * record to the {@code PartitionAccumulator} of its partition, which builds batches and sends them through a
 * {@code SendWindow}. {@code ProducerBuffer} bounds the memory.
 *
 * <p>Up to {@code maxInFlight} full batches of a partition are in flight, and each is retried independently. Sequence
 * numbers keep the order: the partition rejects a batch whose predecessor is missing, and {@code SendWindow} handles
 * the consequences when a batch fails. Without idempotence, one batch is in flight by default. A batch that is not full
 * keeps growing while another is in flight.
 */
@NullMarked
package io.millrace.client.internal.producer;

import org.jspecify.annotations.NullMarked;
