/**
 * The operations that report where a message is. They only read partitions and the state of coordinators. Start at
 * {@link io.millrace.requests.trace.TraceApi}.
 */
@NullMarked
package io.millrace.requests.trace;

import org.jspecify.annotations.NullMarked;
