/**
 * The services around the replicas of this broker. Start with {@code LocalReplicaHost}, which creates replicas from the
 * metadata and routes their messages. The package {@code lifecycle} decides when they run.
 * {@code LeaderEvacuator} transfers their leadership away when the broker shuts down or is drained.
 */
@NullMarked
package io.millrace.node.replicas;

import org.jspecify.annotations.NullMarked;
