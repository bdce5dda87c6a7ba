/**
 * The API for work queues. A {@code QueueConsumer} is a member of a share group, and receives each {@code QueueMessage}
 * under a lease. {@code QueueAdmin} manages share groups and their dead letters.
 */
@NullMarked
package io.millrace.client.queue;

import org.jspecify.annotations.NullMarked;
