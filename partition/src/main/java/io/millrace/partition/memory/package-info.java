/**
 * The limit on the producer state of all replicas of a broker (docs/dev/partitions.md#the-memory-of-producer-state).
 *
 * <p>Each replica reports its size to the broker's {@code ProducerMemory}, which counts it in the pool of
 * replicated state. When an owner's share is full, it computes a share for each partition.
 * The brokers exchange their shares. A leader above the smallest share among its replicas' brokers lets its
 * {@code EvictionPlanner} decide what all replicas forget, and which writes must wait.
 */
@NullMarked
package io.millrace.partition.memory;

import org.jspecify.annotations.NullMarked;
