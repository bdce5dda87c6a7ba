package io.millrace.client.tracing;

import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.SendCallback;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Header;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.common.Attributes;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanBuilder;
import io.opentelemetry.api.trace.SpanContext;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.Scope;
import io.opentelemetry.context.propagation.TextMapGetter;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.MDC;

/**
 * Tracing with OpenTelemetry, following its semantic conventions for messaging. The context travels in the record
 * headers {@code traceparent} and {@code tracestate} (W3C Trace Context), whichever propagators the application has
 * configured. While a handler runs, the SLF4J MDC has {@code trace_id} and {@code span_id}. Thread-safe.
 *
 * <p>The application must add {@code io.opentelemetry:opentelemetry-api} to its dependencies.
 */
public final class OpenTelemetryTracing implements Tracing {
    private static final W3CTraceContextPropagator W3C = W3CTraceContextPropagator.getInstance();

    /** The SDK's default limit on the links of a span. */
    private static final int LINKS_MAX = 128;

    /** The length of {@code tracestate} that W3C Trace Context asks systems to propagate. */
    private static final int HEADER_BYTES_MAX = 512;

    private static final TextMapGetter<List<Header>> HEADERS =
            (headers, key) -> headers == null ? null : Header.lastText(headers, key, HEADER_BYTES_MAX);

    private static final String DESTINATION = "messaging.destination.name";
    private static final String TRACE_ID = "trace_id";
    private static final String SPAN_ID = "span_id";

    private final Tracer tracer;

    /**
     * Creates the tracing for one or more clients.
     *
     * @param openTelemetry the application's instance, which samples and exports the spans
     */
    public OpenTelemetryTracing(OpenTelemetry openTelemetry) {
        this.tracer = openTelemetry.getTracer("io.millrace.client");
    }

    @Override
    public Send startSend(String operation, ProducerRecord record, SendCallback callback) {
        // Without a current span, a forwarded record stays in the trace that its headers name.
        Context parent = Span.current().getSpanContext().isValid()
                ? Context.current()
                : W3C.extract(Context.current(), record.headers(), HEADERS);
        Span span = span(operation, "send", record.topic())
                .setSpanKind(SpanKind.PRODUCER)
                .setParent(parent)
                .startSpan();
        return new Send(inject(span, record), (metadata, failure) -> {
            if (failure != null) {
                markFailed(span, failure);
            } else if (metadata != null) {
                span.setAllAttributes(position(metadata.topic(), metadata.partition(), metadata.offset()));
            }
            span.end();
            callback.onCompletion(metadata, failure);
        });
    }

    private static ProducerRecord inject(Span span, ProducerRecord record) {
        if (!span.getSpanContext().isValid()) {
            return record;
        }
        List<Header> headers = new ArrayList<>(record.headers());
        headers.removeIf(header -> W3C.fields().contains(header.key()));
        W3C.inject(
                Context.root().with(span), headers, (_, key, value) -> headers.add(new Header(key, Bytes.utf8(value))));
        return new ProducerRecord(
                record.topic(), record.partition(), record.key(), record.value(), record.timestampMillis(), headers);
    }

    @Override
    public Consumer<List<ConsumerRecord>> startReceive(String group) {
        Context parent = Context.current();
        Instant start = Instant.now();
        return records -> consumerSpan("receive", group, records)
                .setSpanKind(SpanKind.CLIENT)
                .setParent(parent)
                .setStartTimestamp(start)
                .startSpan()
                .end();
    }

    @Override
    public Processing startProcess(String group, List<ConsumerRecord> records, int deliveryCount) {
        SpanBuilder builder = consumerSpan("process", group, records).setSpanKind(SpanKind.CONSUMER);
        if (records.size() == 1) {
            builder.setParent(W3C.extract(Context.current(), records.get(0).headers(), HEADERS));
        }
        if (deliveryCount > 0) {
            builder.setAttribute("messaging.millrace.delivery_count", deliveryCount);
        }
        return new CurrentSpan(builder.startSpan());
    }

    private SpanBuilder consumerSpan(String operation, String group, List<ConsumerRecord> records) {
        List<String> topics =
                records.stream().map(ConsumerRecord::topic).distinct().limit(2).toList();
        SpanBuilder builder = span(operation, operation, topics.size() == 1 ? topics.get(0) : null);
        if (!group.isEmpty()) {
            builder.setAttribute("messaging.consumer.group.name", group);
        }
        if (records.size() == 1) {
            builder.setAllAttributes(position(records.get(0)));
        } else {
            builder.setAttribute("messaging.batch.message_count", records.size());
        }
        for (ConsumerRecord record : records.subList(0, Math.min(records.size(), LINKS_MAX))) {
            SpanContext sender = Span.fromContext(W3C.extract(Context.root(), record.headers(), HEADERS))
                    .getSpanContext();
            if (sender.isValid()) {
                builder.addLink(sender, position(record));
            }
        }
        return builder;
    }

    private SpanBuilder span(String operation, String type, @Nullable String topic) {
        SpanBuilder builder = topic == null
                ? tracer.spanBuilder(operation)
                : tracer.spanBuilder(operation + " " + topic).setAttribute(DESTINATION, topic);
        return builder.setAttribute("messaging.system", "millrace")
                .setAttribute("messaging.operation.name", operation)
                .setAttribute("messaging.operation.type", type);
    }

    private static Attributes position(ConsumerRecord record) {
        return position(record.topic(), record.partition(), record.offset());
    }

    private static Attributes position(String topic, int partition, long offset) {
        return Attributes.builder()
                .put(DESTINATION, topic)
                .put("messaging.destination.partition.id", Integer.toString(partition))
                .put("messaging.millrace.offset", offset)
                .build();
    }

    private static void markFailed(Span span, Throwable cause) {
        String type = cause instanceof MillraceException known
                ? known.errorCode().name()
                : cause.getClass().getName();
        span.setStatus(StatusCode.ERROR).setAttribute("error.type", type).recordException(cause);
    }

    private static final class CurrentSpan implements Processing {
        private final @Nullable String outerTraceId = MDC.get(TRACE_ID);
        private final @Nullable String outerSpanId = MDC.get(SPAN_ID);
        private final Span span;
        private final Scope scope;

        @SuppressWarnings("MustBeClosedChecker") // close() closes the scope.
        CurrentSpan(Span span) {
            this.span = span;
            this.scope = span.makeCurrent();
            if (span.getSpanContext().isValid()) {
                MDC.put(TRACE_ID, span.getSpanContext().getTraceId());
                MDC.put(SPAN_ID, span.getSpanContext().getSpanId());
            }
        }

        @Override
        public void fail(Throwable cause) {
            markFailed(span, cause);
        }

        @Override
        public void close() {
            restore(TRACE_ID, outerTraceId);
            restore(SPAN_ID, outerSpanId);
            scope.close();
            span.end();
        }

        private static void restore(String key, @Nullable String value) {
            if (value == null) {
                MDC.remove(key);
            } else {
                MDC.put(key, value);
            }
        }
    }
}
