/** OpenTelemetry spans for writes, which continue the traces in record headers and are exported by OTLP. */
@NullMarked
package io.millrace.requests.tracing;

import org.jspecify.annotations.NullMarked;
