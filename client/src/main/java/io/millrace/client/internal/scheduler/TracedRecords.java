package io.millrace.client.internal.scheduler;

import io.millrace.client.internal.network.Futures;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.SendCallback;
import io.millrace.client.tracing.Tracing;
import io.millrace.protocol.v1.Record;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** The send spans of the records in one request to the scheduler. Confined to the thread that builds the request. */
final class TracedRecords {
    private final Tracing tracing;
    private final String operation;
    private final List<SendCallback> spans = new ArrayList<>();

    TracedRecords(Tracing tracing, String operation) {
        this.tracing = tracing;
        this.operation = operation;
    }

    /** Starts a record's span, and returns the encoded record with its trace headers. */
    Record add(ProducerRecord record) {
        Tracing.Send send = tracing.startSend(operation, record, (metadata, failure) -> {});
        spans.add(send.callback());
        return SchedulerConversions.toProto(send.record());
    }

    /** Ends the spans when the request completes. */
    <T> CompletableFuture<T> endAfter(CompletableFuture<T> response) {
        return response.whenComplete((result, thrown) ->
                spans.forEach(span -> span.onCompletion(null, thrown == null ? null : Futures.unwrap(thrown))));
    }
}
