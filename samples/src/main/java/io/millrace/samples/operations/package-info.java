/** Runnable examples of security, tracing and failover to a standby cluster. */
@NullMarked
package io.millrace.samples.operations;

import org.jspecify.annotations.NullMarked;
