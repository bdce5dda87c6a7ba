/** Runnable examples of work queues, delayed messages, routes and the event bus. */
@NullMarked
package io.millrace.samples.messaging;

import org.jspecify.annotations.NullMarked;
