/**
 * One partition of a topic: a Raft group whose log is the message log.
 *
 * <pre>
 *  hosting   runs the replicas of a broker: sharding, supervision, scrubbing
 *  replica   PartitionActor: produce, fetch and retention on top of a Raft log
 *  producer  idempotent producers and deduplication (pure)
 *  routing   replica ids, and delivery by id
 *  metrics   the counters that replicas update and the broker reads
 * </pre>
 *
 * <p>Code either decides or performs. Pure packages decide, without actors, threads, clocks or I/O, so a simulation
 * can replay them from a seed. Start reading at {@code io.millrace.partition.replica.PartitionActor}.
 */
@NullMarked
package io.millrace.partition;

import org.jspecify.annotations.NullMarked;
