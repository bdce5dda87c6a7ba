package io.millrace.requests.tracing;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import io.millrace.errors.RequestError;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.node.routing.WriteTracer;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.WriteTimings;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.raft.model.Payload;
import io.opentelemetry.api.trace.SpanContext;
import io.opentelemetry.sdk.common.CompletableResultCode;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.data.StatusData;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;
import org.slf4j.MDC;

class WriteTracingTest {
    private static final String TRACE_ID = "ab".repeat(16);

    private final Map<String, SpanData> spans = new HashMap<>();

    @Test
    void invalidAndUnsampledHeadersAreIgnored() {
        Stream<String> values = Stream.of(
                "",
                "\n".repeat(55),
                parent(0),
                parent(1).replace('a', 'z'),
                parent(2) + "-more",
                parent(3).replace("-01", "-00"),
                "01" + parent(4).substring(2) + "-".repeat(600),
                parent(5),
                parent(5));

        assertThat(TraceHeaders.sampled(batch(values, 1, Compression.GZIP), 16))
                .extracting(SpanContext::getSpanId)
                .containsExactly("0000000000000005");
    }

    @Test
    void searchIsBounded() {
        Bytes many = batch(IntStream.range(1, 2_000).mapToObj(WriteTracingTest::parent), 1, Compression.NONE);
        assertThat(TraceHeaders.sampled(many, 16)).hasSize(16);
        assertThat(TraceHeaders.sampled(many, 5_000)).hasSize(TraceHeaders.RECORDS_MAX);

        Bytes wide = batch(Stream.of(parent(1)), TraceHeaders.HEADERS_MAX + 1, Compression.NONE);
        assertThat(TraceHeaders.sampled(wide, 16)).isEmpty();

        Bytes bomb = batch(Stream.of(parent(1), "x".repeat(TraceHeaders.DECOMPRESSED_BYTES_MAX)), 1, Compression.GZIP);
        assertThat(TraceHeaders.sampled(bomb, 16)).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(longs = {0, Long.MAX_VALUE / 2})
    void stagesStayWithinTheWriteIfTheClockOfTheLeaderIsWrong(long leaderEpochNanos) {
        var timings = new WriteTimings(leaderEpochNanos, 1, 0, WriteTimings.NO_FSYNC);

        startWrite().end(new PartitionReply.Produced(1, 0, 1, false, List.of(), Optional.of(timings)), null);

        assertThat(spans).containsOnlyKeys("append orders", "queue", "replicate");
        SpanData append = Objects.requireNonNull(spans.get("append orders"));
        assertThat(spans.values())
                .allSatisfy(span -> assertThat(span.getStartEpochNanos())
                        .isBetween(append.getStartEpochNanos(), append.getEndEpochNanos()));
    }

    @Test
    void failedWriteIsLoggedWithItsTraceId() {
        List<Map<String, String>> logged = new ArrayList<>();
        AppenderBase<ILoggingEvent> appender = new AppenderBase<>() {
            @Override
            protected void append(ILoggingEvent event) {
                logged.add(event.getMDCPropertyMap());
            }
        };
        appender.start();
        Logger logger = (Logger) LoggerFactory.getLogger(OpenTelemetryWriteTracer.class);
        logger.setLevel(Level.INFO);
        logger.addAppender(appender);
        try {
            startWrite().end(null, new RequestError.RequestTimedOut().asException());
        } finally {
            logger.detachAppender(appender);
        }

        assertThat(logged).singleElement().satisfies(mdc -> assertThat(mdc).containsEntry("trace_id", TRACE_ID));
        assertThat(MDC.get("trace_id")).isNull();
        assertThat(spans.values()).extracting(SpanData::getStatus).containsExactly(StatusData.error());
    }

    private WriteTracer.Trace startWrite() {
        SpanExporter exporter = new SpanExporter() {
            @Override
            public CompletableResultCode export(Collection<SpanData> ended) {
                ended.forEach(span -> spans.put(span.getName(), span));
                return flush();
            }

            @Override
            public CompletableResultCode flush() {
                return CompletableResultCode.ofSuccess();
            }

            @Override
            public CompletableResultCode shutdown() {
                return flush();
            }
        };
        var provider = SdkTracerProvider.builder()
                .addSpanProcessor(SimpleSpanProcessor.create(exporter))
                .build();
        Payload records =
                Payload.wrap(batch(Stream.of(parent(1)), 1, Compression.NONE).toByteArray());
        return Objects.requireNonNull(new OpenTelemetryWriteTracer(provider, 16)
                .start(new PartitionTarget("orders", 1, 0), new PartitionRequest.Produce(records, 1)));
    }

    private static String parent(int spanId) {
        return "00-%s-%016x-01".formatted(TRACE_ID, spanId);
    }

    private static Bytes batch(Stream<String> traceparents, int copies, Compression compression) {
        RecordBatchBuilder builder = new RecordBatchBuilder(4 << 20);
        traceparents.forEach(value -> {
            List<Header> headers = Collections.nCopies(copies, new Header("traceparent", Bytes.utf8(value)));
            assertThat(builder.tryAppend(1, null, null, headers)).isTrue();
        });
        return builder.build(compression);
    }
}
