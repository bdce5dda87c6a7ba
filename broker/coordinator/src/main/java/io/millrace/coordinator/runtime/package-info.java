/**
 * The runtime that all coordinators share. A coordinator is a deterministic state machine whose state is sharded by key
 * over the partitions of an internal topic. It runs on each partition's leader. Start with {@code CoordinatorType} and
 * {@code CoordinatorStateMachine} to write a coordinator, and with {@code CoordinatorActor} to see how it runs.
 *
 * <pre>
 *  CoordinatorClient ── RequestRouter ──▶ CoordinatorActor ── CoordinatorStateMachine
 *                                            │ loads once, then writes, within one Raft term
 *                                            ▼
 *                                         PartitionActor of the internal topic
 * </pre>
 *
 * <p>The type parameters are the same everywhere: {@code C} is a command, {@code R} a coordinator record and {@code P}
 * a reply. See {@code docs/dev/coordinators.md#the-coordinator-runtime}.
 */
@NullMarked
package io.millrace.coordinator.runtime;

import org.jspecify.annotations.NullMarked;
