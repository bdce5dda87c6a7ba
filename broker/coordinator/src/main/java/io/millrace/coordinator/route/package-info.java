/**
 * The route coordinator, which copies records between topics exactly once
 * (docs/dev/coordinators.md#the-internal-producer). It is the smallest coordinator, and so the model for a new one.
 * Read its parts in this order:
 *
 * <ol>
 *   <li>{@code route_commands.proto} and {@code route_records.proto} define its commands, replies and records.
 *   <li>{@code RouteStateMachine} turns commands into records, replies and effects. It performs no I/O.
 *   <li>{@code RouteWorker} performs the effects, after their records are committed.
 *   <li>{@code RouteCoordinator} connects these parts to the coordinator runtime.
 *   <li>{@code RouteCoordinatorClient} sends the commands of {@code RouteApi} from any broker.
 * </ol>
 */
@NullMarked
package io.millrace.coordinator.route;

import org.jspecify.annotations.NullMarked;
