/**
 * Addressing of replicas. A {@code ReplicaId} names one member of one partition, and a {@code PeerRouter} delivers a
 * {@code ReplicaMessage} to it by that id, starting the replica if necessary. The implementation is in
 * the {@code node} module.
 */
@NullMarked
package io.millrace.partition.routing;

import org.jspecify.annotations.NullMarked;
