/**
 * Kafka's classic group protocol (JoinGroup, SyncGroup, Heartbeat and LeaveGroup) as a pure state machine. One member,
 * the leader, computes the assignment. The coordinator treats subscriptions and assignments as opaque bytes, so eager
 * and cooperative consumers, Kafka Streams and Kafka Connect all use the same code.
 *
 * <p>{@link io.millrace.coordinator.group.classic.ClassicGroups} is the entry point. The package uses no clock,
 * randomness or I/O. See docs/dev/coordinators.md#classic-groups.
 */
@NullMarked
package io.millrace.coordinator.group.classic;

import org.jspecify.annotations.NullMarked;
