/**
 * Addressing of replicas. A {@code ReplicaId} names one member of one Raft group, and a {@code PeerRouter} delivers a
 * {@code ReplicaMessage} to it by that id, starting the replica if necessary. The implementation is in
 * {@code hosting}.
 */
@NullMarked
package io.millrace.partition.raft.routing;

import org.jspecify.annotations.NullMarked;
