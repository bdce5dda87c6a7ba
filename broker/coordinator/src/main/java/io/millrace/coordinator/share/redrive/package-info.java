/**
 * The redrives and purges of a dead-letter queue, which its own share group decides
 * (docs/dev/queues.md#dead-letter-queues). {@link io.millrace.coordinator.share.redrive.DeadLetterTasks} takes letters
 * out of the group's deliveries, and {@link io.millrace.coordinator.share.redrive.MovePlanner} plans their writes.
 */
@NullMarked
package io.millrace.coordinator.share.redrive;

import org.jspecify.annotations.NullMarked;
