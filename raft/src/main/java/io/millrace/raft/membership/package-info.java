/**
 * The voters and learners of a Raft group, and single-server membership changes (§4 of the Raft dissertation). Pure.
 *
 * <p>Start reading at {@code Membership}. {@code Quorum} computes majorities, {@code ConfigurationHistory} tracks the
 * memberships in a log, and {@code ReassignmentPlanner} finds the next step towards a target membership.
 */
@NullMarked
package io.millrace.raft.membership;

import org.jspecify.annotations.NullMarked;
