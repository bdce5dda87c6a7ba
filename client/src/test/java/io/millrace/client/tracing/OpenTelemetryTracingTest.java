package io.millrace.client.tracing;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.Header;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.trace.Span;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.slf4j.MDC;

class OpenTelemetryTracingTest {
    private static final String OUTER = "a".repeat(32);
    private static final String INNER = "b".repeat(32);

    @Test
    void processingSetsAndRestoresTheContextAndTheMdc() {
        Tracing.Processing outer = process(OUTER);
        Tracing.Processing inner = process(INNER);
        assertThat(Span.current().getSpanContext().getTraceId()).isEqualTo(INNER);
        assertThat(MDC.get("trace_id")).isEqualTo(INNER);

        inner.close();
        assertThat(MDC.get("trace_id")).isEqualTo(OUTER);

        outer.close();
        assertThat(Span.current().getSpanContext().isValid()).isFalse();
        assertThat(MDC.get("trace_id")).isNull();
    }

    @Test
    void invalidHeaderDoesNotReachTheLog() {
        Tracing.Processing span = process("\n".repeat(32));
        try (span) {
            assertThat(MDC.get("trace_id")).isNull();
        }
    }

    private static Tracing.Processing process(String traceId) {
        Header header = new Header("traceparent", Bytes.utf8("00-" + traceId + "-0000000000000001-01"));
        var record = new ConsumerRecord(new TopicPartition("orders", 0), 0, 0, null, null, List.of(header));
        return new OpenTelemetryTracing(OpenTelemetry.noop()).startProcess("", List.of(record), 0);
    }
}
