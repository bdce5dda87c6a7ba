/**
 * The lifecycle of the replicas on this broker. Start with {@code ReplicaManager}, which starts and deletes replicas to
 * match the metadata. {@code LeaderEvacuator} transfers their leadership away when the broker shuts down or is drained.
 */
@NullMarked
package io.millrace.node.replicas;

import org.jspecify.annotations.NullMarked;
