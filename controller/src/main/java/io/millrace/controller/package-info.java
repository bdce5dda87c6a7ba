/**
 * The cluster controller, which decides all changes of the metadata, and the replicated metadata itself.
 *
 * <pre>
 *  any broker ── ControllerCommand ──▶ Controller (one per cluster) ── ControllerDecisions (pure)
 *                                         │ MetadataCommand   ▲ ProposalOutcome
 *                                         ▼                   │
 *  every broker:                       MetadataReplica (Raft group __metadata) ──▶ MetadataView ──▶ any thread
 * </pre>
 *
 * <p>Start with {@code io.millrace.controller.metadata.ClusterMetadata}, then read {@code io.millrace.controller.quorum.MetadataReplica}, {@code ControllerDecisions}
 * and {@code Controller}. The subpackages are:
 *
 * <ul>
 *   <li>{@code api}, {@code config}: the controller's requests, replies and settings
 *   <li>{@code metadata} (pure), {@code quorum}: the metadata state machine and its replication
 *   <li>{@code balance} (pure), {@code leaders}: load reports, leader balancing and leadership transfers
 *   <li>{@code placement} (pure), {@code reassignment}: where replicas belong, and when they are reassigned
 *   <li>{@code setting} (pure): the definition of a broker, topic or group setting
 *   <li>{@code liveness}: which brokers are reachable
 * </ul>
 *
 * <p><b>The controller has no durable state.</b> A decision takes effect when the metadata quorum has committed it, and
 * the next controller finds it there. A singleton's own journal would be lost when the singleton moves.
 *
 * <p><b>Two controllers are harmless.</b> Cluster Singleton may run two during a network partition. Every command
 * carries a controller epoch, and the state machine accepts only the current one.
 *
 * <p><b>Decisions are serial.</b> The controller proposes a command only after its own broker has applied the previous
 * one. Each decision therefore sees all earlier ones, which keeps placement even. Commands are rare, one takes a few
 * milliseconds, and creating a topic of any size is one command.
 */
@NullMarked
package io.millrace.controller;

import org.jspecify.annotations.NullMarked;
