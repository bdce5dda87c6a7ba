package io.millrace.requests.fetch;

import io.millrace.protocol.v1.FetchResponse;
import io.millrace.requests.fetch.ReadFilters.ReadFilter;
import io.millrace.requests.memory.OutboundResponse;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/** The part of a {@link ThrottledRead} that is specific to a fetch. */
record FetchResponseReader(
        Function<ReadLimits, CompletionStage<OutboundResponse<FetchResponse>>> fetch,
        ReadFilter filter,
        ReadMemory memory)
        implements ThrottledRead.Reader<OutboundResponse<FetchResponse>> {

    @Override
    public CompletionStage<OutboundResponse<FetchResponse>> read(ReadLimits limits) {
        return memory.run(() -> fetch.apply(limits));
    }

    @Override
    public long sizeBytes(OutboundResponse<FetchResponse> response) {
        FetchResponse message = response.message();
        if (response.files() != null) {
            return response.files().sizeBytes();
        }
        boolean hasRecords = message.getRecordsCount() > 0
                || !message.getRecordBatches().isEmpty()
                || message.getPartitionsList().stream().anyMatch(FetchResult::hasRecords);
        return (hasRecords ? message.getSerializedSize() : 0) + filter.takeSkippedBytes();
    }

    @Override
    public void discard() {
        memory.release();
    }

    @Override
    public OutboundResponse<FetchResponse> withThrottleMillis(OutboundResponse<FetchResponse> response, int millis) {
        return new OutboundResponse<>(
                response.message().toBuilder().setThrottleMillis(millis).build(), response.files(), response.onSent());
    }
}
