/** The API for delayed messages and half messages. Start with {@code Scheduler}. */
@NullMarked
package io.millrace.client.scheduler;

import org.jspecify.annotations.NullMarked;
