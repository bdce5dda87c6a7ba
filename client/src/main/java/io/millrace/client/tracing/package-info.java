/** Distributed tracing. Only {@link io.millrace.client.tracing.OpenTelemetryTracing} needs OpenTelemetry. */
@NullMarked
package io.millrace.client.tracing;

import org.jspecify.annotations.NullMarked;
