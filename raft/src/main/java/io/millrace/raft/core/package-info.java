/**
 * One member of a Raft group as a deterministic state machine, without a thread, clock, disk, network or random source
 * of its own. {@code RaftMember} in {@code raft.runtime} drives it, both in a broker and in the simulator.
 *
 * <p>{@code RaftCore.step} takes an {@code Input}, routes it to one part of the protocol, and returns an
 * {@code Output}. Section numbers refer to Ongaro's dissertation.
 *
 * <ul>
 *   <li>{@code RaftState}: term, vote, role and log, with all role transitions
 *   <li>{@code Election}: pre-votes and votes (§3.4, §9.6)
 *   <li>{@code LeaderReplication}, {@code FollowerReplication}: log replication and commitment (§3.5, §3.6)
 *   <li>{@code Reconfiguration}: membership changes (§4)
 *   <li>{@code SnapshotReplication}: prefix truncation and snapshot transfer (§5)
 *   <li>{@code ReadIndexProtocol}: linearizable reads (§6.4)
 *   <li>{@code ReplicaRebuild}: recovery from a damaged or lost disk (docs/dev/raft.md#membership-changes)
 *   <li>{@code QuiescenceControl}: stopping the heartbeats of an idle group
 * </ul>
 */
@NullMarked
package io.millrace.raft.core;

import org.jspecify.annotations.NullMarked;
