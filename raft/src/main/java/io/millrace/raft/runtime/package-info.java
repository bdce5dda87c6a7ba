/**
 * The actors that run one Raft member: they feed events to the pure core and perform its outputs.
 *
 * <pre>
 *             RaftCommand                  append, fsync
 *   parent ---------------&gt; RaftActor ---------------------&gt; LogWriter
 *          &lt;--------------- (RaftCore) &lt;-------------------- (blocking dispatcher)
 *             RaftEvent      |     |       durable up to i
 *                      journal     peers, over raft.transport
 * </pre>
 *
 * <p>The parent gives the entries their meaning: it is either a partition replica or a replica of the cluster metadata.
 * {@code RaftGroup} describes one group, and {@code RaftContext} holds what all members on a broker share. Start
 * reading at {@code RaftCommand} and {@code RaftEvent}, then {@code RaftMember}.
 *
 * <p>The simulator runs {@code RaftMember} and {@code LogWriter} without an actor system. They and their parts must
 * take the timers, threads, clocks and randomness that affect their behavior from {@code ActorHost},
 * {@code RaftMember.Environment} and {@code RaftContext}. Otherwise a seed cannot be replayed.
 */
@NullMarked
package io.millrace.raft.runtime;

import org.jspecify.annotations.NullMarked;
