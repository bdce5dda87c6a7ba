package io.millrace.requests.tracing;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.CorruptRecordBatchException;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.RecordCursor;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanContext;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.propagation.TextMapGetter;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** The bounded search for sampled W3C trace contexts in the records of a write. It ignores invalid headers. */
final class TraceHeaders {
    static final int RECORDS_MAX = 1_000;
    static final int HEADERS_MAX = 64;
    static final int DECOMPRESSED_BYTES_MAX = 2 << 20;

    /** The length of {@code tracestate} that W3C Trace Context asks systems to propagate. */
    private static final int HEADER_BYTES_MAX = 512;

    private static final W3CTraceContextPropagator W3C = W3CTraceContextPropagator.getInstance();

    private static final TextMapGetter<List<Header>> GETTER =
            (headers, key) -> headers == null ? null : Header.lastText(headers, key, HEADER_BYTES_MAX);

    private TraceHeaders() {}

    /** Returns the first distinct sampled contexts of valid batches. Decompresses at most one batch. */
    static Set<SpanContext> sampled(Bytes batches, int contextsMax) {
        Set<SpanContext> found = new LinkedHashSet<>();
        int scanned = 0;
        for (RecordBatch batch : RecordBatches.iterate(batches)) {
            RecordCursor records;
            try {
                records = batch.cursor(DECOMPRESSED_BYTES_MAX);
            } catch (CorruptRecordBatchException tooLarge) {
                break;
            }
            while (records.next()) {
                if (records.headerCount() > 0 && records.headerCount() <= HEADERS_MAX) {
                    SpanContext context = Span.fromContext(W3C.extract(Context.root(), records.headers(), GETTER))
                            .getSpanContext();
                    if (context.isSampled()) {
                        found.add(context);
                    }
                }
                if (++scanned == RECORDS_MAX || found.size() == contextsMax) {
                    return found;
                }
            }
            if (batch.isCompressed()) {
                break;
            }
        }
        return found;
    }
}
