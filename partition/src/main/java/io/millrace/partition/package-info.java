/**
 * One partition of a topic: a Raft group whose log is the message log.
 *
 * <pre>
 *  hosting        runs the replicas of a broker: sharding, supervision, scrubbing
 *  replica        PartitionActor: produce, fetch and retention on top of a Raft log
 *  producer       idempotent producers and deduplication (pure)
 *  raft           consensus, its log, its journal and its transport; also used by the metadata quorum
 *  metrics        the counters that replicas update and the broker reads
 *  serialization  stable manifests for rare messages and journal events
 *  dispatch       the executor that the actors run on
 * </pre>
 *
 * <p>Code either decides or performs. Pure packages decide, without actors, threads, clocks or I/O, so a simulation
 * can replay them from a seed. Start reading at {@code io.millrace.partition.replica.PartitionActor} or {@code io.millrace.partition.raft.core.RaftCore}.
 */
@NullMarked
package io.millrace.partition;

import org.jspecify.annotations.NullMarked;
