package io.millrace.requests.tracing;

import akka.Done;
import io.millrace.common.net.RateLimitedLog;
import io.millrace.errors.ApiException;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.node.routing.WriteTracer;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.WriteTimings;
import io.millrace.protocol.Bytes;
import io.millrace.raft.model.Payload;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanBuilder;
import io.opentelemetry.api.trace.SpanContext;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.context.Context;
import io.opentelemetry.exporter.otlp.http.trace.OtlpHttpSpanExporter;
import io.opentelemetry.sdk.resources.Resource;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.export.BatchSpanProcessor;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.MDC;

/**
 * The tracer that records an append span, with queue, replicate and fsync children, for the sampled records of a
 * write. It creates the spans after the response, from the leader's {@link WriteTimings}. Thread-safe.
 */
public final class OpenTelemetryWriteTracer implements WriteTracer {
    private static final Logger LOG = LoggerFactory.getLogger(OpenTelemetryWriteTracer.class);
    private static final int EXPORT_BATCH_SPANS = 512;
    private static final long SHUTDOWN_SECONDS = 2;
    private static final long SLOW_WRITE_MILLIS = 1_000;

    private final RateLimitedLog failedWrites = new RateLimitedLog(LOG);
    private final RateLimitedLog slowWrites = new RateLimitedLog(LOG);
    private final SdkTracerProvider provider;
    private final Tracer tracer;
    private final int recordsPerWriteMax;

    OpenTelemetryWriteTracer(SdkTracerProvider provider, int recordsPerWriteMax) {
        this.provider = provider;
        this.tracer = provider.get("io.millrace.broker");
        this.recordsPerWriteMax = recordsPerWriteMax;
    }

    /**
     * Starts a tracer that exports by OTLP over HTTP on its own thread. It drops spans while its queue is full.
     */
    public static OpenTelemetryWriteTracer exporting(BrokerSettings settings) {
        BrokerSettings.TraceExport export = settings.tracing();
        var exporter =
                OtlpHttpSpanExporter.builder().setEndpoint(export.endpoint()).build();
        SdkTracerProvider provider = SdkTracerProvider.builder()
                .addResource(Resource.builder()
                        .put("service.name", export.serviceName())
                        .put("service.namespace", settings.cluster().name())
                        .put("service.instance.id", Integer.toString(settings.brokerId()))
                        .build())
                .addSpanProcessor(BatchSpanProcessor.builder(exporter)
                        .setMaxQueueSize(export.queuedSpansMax())
                        .setMaxExportBatchSize(Math.min(EXPORT_BATCH_SPANS, export.queuedSpansMax()))
                        .setScheduleDelay(export.interval())
                        .build())
                .build();
        return new OpenTelemetryWriteTracer(provider, export.recordsPerWriteMax());
    }

    /** Exports the remaining spans and stops. The stage completes within 2 seconds, even if the collector is down. */
    public CompletionStage<Done> shutDown() {
        CompletableFuture<Done> done = new CompletableFuture<>();
        provider.shutdown().whenComplete(() -> done.complete(Done.done()));
        return done.completeOnTimeout(Done.done(), SHUTDOWN_SECONDS, TimeUnit.SECONDS);
    }

    @Override
    public WriteTracer.@Nullable Trace start(PartitionTarget target, PartitionRequest.Produce write) {
        Payload batches = write.batches();
        Set<SpanContext> senders = TraceHeaders.sampled(
                Bytes.wrap(batches.array(), batches.arrayOffset(), batches.sizeBytes()), recordsPerWriteMax);
        return senders.isEmpty() ? null : new TracedWrite(target, write.recordCount(), senders);
    }

    /** A write in flight. Its methods take times in nanoseconds since its start. */
    private final class TracedWrite implements WriteTracer.Trace {
        private final long startEpochNanos = ChronoUnit.NANOS.between(Instant.EPOCH, Instant.now());
        private final long startNanos = System.nanoTime();
        private final PartitionTarget target;
        private final int recordCount;
        private final Set<SpanContext> senders;

        TracedWrite(PartitionTarget target, int recordCount, Set<SpanContext> senders) {
            this.target = target;
            this.recordCount = recordCount;
            this.senders = senders;
        }

        @Override
        public void end(@Nullable PartitionReply reply, @Nullable Throwable failure) {
            long totalNanos = System.nanoTime() - startNanos;
            String error = failure == null ? null : errorType(ApiException.unwrap(failure));
            for (SpanContext sender : senders) {
                Span append = child(Span.wrap(sender), "append " + target.topic(), 0)
                        .setSpanKind(SpanKind.SERVER)
                        .setAttribute("messaging.system", "millrace")
                        .setAttribute("messaging.operation.name", "append")
                        .setAttribute("messaging.destination.name", target.topic())
                        .setAttribute("messaging.destination.partition.id", Integer.toString(target.partition()))
                        .setAttribute("messaging.batch.message_count", recordCount)
                        .startSpan();
                if (error != null) {
                    append.setStatus(StatusCode.ERROR).setAttribute("error.type", error);
                } else if (reply instanceof PartitionReply.Produced produced) {
                    append.setAttribute("messaging.millrace.base_offset", produced.baseOffset());
                    produced.timings().ifPresent(timings -> addStages(append, timings, totalNanos));
                }
                append.end(startEpochNanos + totalNanos, TimeUnit.NANOSECONDS);
                log(append.getSpanContext(), error, TimeUnit.NANOSECONDS.toMillis(totalNanos));
            }
        }

        private void addStages(Span append, WriteTimings timings, long totalNanos) {
            // The leader may be another broker with a skewed clock. Keep its stages within the append span.
            long proposedNanos = Math.max(
                    0, Math.min(timings.proposedEpochNanos() - startEpochNanos, totalNanos - timings.commitNanos()));
            addStage(append, "queue", 0, proposedNanos);
            addStage(append, "replicate", proposedNanos, timings.commitNanos());
            if (timings.fsyncNanos() != WriteTimings.NO_FSYNC) {
                addStage(append, "fsync", proposedNanos + timings.fsyncDelayNanos(), timings.fsyncNanos());
            }
        }

        private void addStage(Span append, String name, long fromNanos, long durationNanos) {
            child(append, name, fromNanos)
                    .startSpan()
                    .end(startEpochNanos + fromNanos + durationNanos, TimeUnit.NANOSECONDS);
        }

        private SpanBuilder child(Span parent, String name, long fromNanos) {
            return tracer.spanBuilder(name)
                    .setParent(Context.root().with(parent))
                    .setStartTimestamp(startEpochNanos + fromNanos, TimeUnit.NANOSECONDS);
        }

        private String errorType(Throwable cause) {
            return cause instanceof ApiException known
                    ? known.error().reason().name()
                    : cause.getClass().getName();
        }

        private void log(SpanContext span, @Nullable String error, long millis) {
            var traceId = MDC.putCloseable("trace_id", span.getTraceId());
            var spanId = MDC.putCloseable("span_id", span.getSpanId());
            try (traceId;
                    spanId) {
                if (error != null) {
                    failedWrites.info("A write to {} failed after {} ms: {}", target, millis, error);
                } else if (millis >= SLOW_WRITE_MILLIS) {
                    slowWrites.info("A write to {} took {} ms", target, millis);
                } else {
                    LOG.debug("A write to {} took {} ms", target, millis);
                }
            }
        }
    }
}
