/**
 * A Raft implementation for many groups per broker. Partitions and the metadata quorum both use it, and it depends on
 * neither.
 *
 * <pre>
 *  Pure: no actors, threads, clocks or I/O
 *    core        RaftCore, the state machine of one member
 *    leader      the leader's state for one term: follower progress, reads, transfers
 *    message     the inputs and outputs of the core, and the messages between members
 *    snapshot    snapshots and their encoding
 *    membership  voters, learners, quorums and membership changes
 *    model       entries, positions, ids and settings
 *
 *  With effects
 *    runtime     RaftActor, which performs the outputs of the core
 *    log         entries on disk
 *    journal     term and vote on disk
 *    transport   connections between brokers
 *    routing     member ids, and delivery by id
 * </pre>
 *
 * <p>Start reading at {@code RaftCore}, then {@code RaftActor}. The scenarios in {@code src/test/resources/scenarios}
 * show the protocol step by step.
 */
@NullMarked
package io.millrace.raft;

import org.jspecify.annotations.NullMarked;
