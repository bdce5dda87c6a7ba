/**
 * The producer state of a partition: the sequence numbers of idempotent producers, and the window of content hashes
 * for deduplication. It is derived entirely from the log. Pure: no actors, I/O or clock.
 *
 * <p>Start reading at {@code ProducerState}, which decides whether a write is new, a duplicate or out of order.
 */
@NullMarked
package io.millrace.partition.producer;

import org.jspecify.annotations.NullMarked;
