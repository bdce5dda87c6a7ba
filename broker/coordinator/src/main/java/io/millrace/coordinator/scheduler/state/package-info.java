/**
 * The pure logic of the scheduler. {@code SchedulerTable} is the durable index. {@code DeliveryQueues}, {@code
 * CheckQueue} and {@code PayloadSpace} are derived from it, and {@code SchedulerStateMachine} makes the decisions.
 */
package io.millrace.coordinator.scheduler.state;
