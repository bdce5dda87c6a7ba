/**
 * The scheduler, which holds delayed messages and half messages (docs/dev/queues.md#the-scheduler).
 *
 * <p>The hash of a topic's name selects a partition of {@code __scheduler}, whose leader keeps the index of that
 * topic's messages. The payloads are in the same partition of {@code __scheduler_payloads}. {@code SchedulerClient}
 * writes the payloads first, and then sends their offsets to the coordinator. {@code SchedulerEffects} delivers them.
 */
package io.millrace.coordinator.scheduler;
