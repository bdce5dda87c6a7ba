/**
 * Basic stream processing with exactly-once state. Start with {@link Topology}.
 *
 * <p>Each input partition is a {@code Task} with a pure {@code WindowStore} for each aggregation. A store's changes go
 * to the same partition of its changelog topic, in the transaction that commits the input offset.
 */
@NullMarked
package io.millrace.connectors.processing;

import org.jspecify.annotations.NullMarked;
