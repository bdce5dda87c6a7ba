/**
 * The replication of the cluster metadata by the Raft group {@code __metadata}.
 *
 * <p>Start with {@code MetadataReplica}, which runs on every broker. It forwards proposals to the leader, applies
 * committed commands in order, and publishes the result through {@code MetadataView}. {@code MetadataCodec} defines the
 * format of commands and snapshots. {@code QuorumPlanner} decides which brokers are voters.
 */
@NullMarked
package io.millrace.controller.quorum;

import org.jspecify.annotations.NullMarked;
