/**
 * Threads, timers and durations. Time is injected through {@code Timers}, so that tests can control it. Not part of the
 * API.
 */
@NullMarked
package io.millrace.client.internal.util;

import org.jspecify.annotations.NullMarked;
