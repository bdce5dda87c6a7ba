/**
 * The state that a Raft leader keeps for one term and discards when it steps down. Pure, and internal to
 * {@code raft.core}, except for the {@code RaftStatus} report.
 *
 * <p>Start reading at {@code LeaderState}. It holds one {@code Progress} per follower, the pending reads, the
 * leadership transfer in progress and the planner of membership changes.
 */
@NullMarked
package io.millrace.raft.leader;

import org.jspecify.annotations.NullMarked;
