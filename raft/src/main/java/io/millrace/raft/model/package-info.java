/**
 * The values that all Raft packages share: {@code Entry}, {@code LogPosition}, {@code NodeId}, {@code Payload} and
 * {@code RaftSettings}. {@code TermHistory} is all that consensus knows about a log: the term at each index. Pure.
 */
@NullMarked
package io.millrace.raft.model;

import org.jspecify.annotations.NullMarked;
