package io.millrace.samples.operations;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.client.tracing.OpenTelemetryTracing;
import io.millrace.protocol.Bytes;
import io.millrace.samples.Sample;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.TraceId;
import io.opentelemetry.exporter.otlp.http.trace.OtlpHttpSpanExporter;
import io.opentelemetry.sdk.OpenTelemetrySdk;
import io.opentelemetry.sdk.resources.Resource;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.export.BatchSpanProcessor;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A sample that follows a delayed message through a retry in one trace. It exports the spans if
 * {@code OTEL_EXPORTER_OTLP_TRACES_ENDPOINT} is set, for example to {@code http://localhost:4318/v1/traces}.
 */
public final class TracingSample {
    private static final String TOPIC = "sample-traced";

    private TracingSample() {}

    public static void main(String[] args) {
        try (OpenTelemetrySdk openTelemetry = openTelemetry();
                MillraceClient client = MillraceClient.builder()
                        .bootstrap(Sample.bootstrap(args))
                        .tracing(new OpenTelemetryTracing(openTelemetry))
                        .build()) {
            Sample.createTopic(client, TOPIC, 1);
            client.queueAdmin().alterGroup(TOPIC, Map.of("retry.backoff.ms", "100"));
            client.scheduler()
                    .schedule(ProducerRecord.of(TOPIC, Bytes.utf8("charge o-17")), Duration.ofMillis(100))
                    .join();

            Set<String> traces = ConcurrentHashMap.newKeySet();
            QueueConsumer queue = client.queue(TOPIC, TOPIC);
            queue.process(message -> {
                String traceId = Span.current().getSpanContext().getTraceId();
                System.out.println("Delivery " + message.deliveryCount() + " is in trace " + traceId);
                traces.add(traceId);
                if (message.deliveryCount() == 1) {
                    throw new IOException("the payment service is busy");
                }
                queue.close();
            });
            Sample.require(traces.size() == 1 && traces.stream().allMatch(TraceId::isValid), "there is one trace");
        }
    }

    private static OpenTelemetrySdk openTelemetry() {
        String endpoint = System.getenv("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT");
        SpanExporter exporter = endpoint == null
                ? SpanExporter.composite() // discards the spans
                : OtlpHttpSpanExporter.builder().setEndpoint(endpoint).build();
        SdkTracerProvider provider = SdkTracerProvider.builder()
                .addResource(Resource.builder().put("service.name", "shop").build())
                .addSpanProcessor(BatchSpanProcessor.builder(exporter).build())
                .build();
        return OpenTelemetrySdk.builder().setTracerProvider(provider).build();
    }
}
