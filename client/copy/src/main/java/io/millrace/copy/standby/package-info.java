/**
 * Standby clusters (docs/dev/recovery.md#standby-clusters and docs/dev/recovery.md#checkpoints).
 * {@code StandbySession} copies records and completes checkpoints. {@code Switchover} changes the roles of the two
 * clusters, and {@code Rollback} returns to a checkpoint. {@code Copier}, {@code Promotion}, {@code Failover} and
 * {@code Failback} are the commands.
 */
@NullMarked
package io.millrace.copy.standby;

import org.jspecify.annotations.NullMarked;
