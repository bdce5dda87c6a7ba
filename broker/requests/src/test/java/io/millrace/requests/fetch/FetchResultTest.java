package io.millrace.requests.fetch;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.model.Payload;
import java.lang.management.ManagementFactory;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.OptionalInt;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class FetchResultTest {
    @Test
    void decodedRecordsOmitMarkersButTheNextOffsetPassesThem() {
        byte[] marker = new TransactionMarker(7, (short) 0, 1, true).toBatch(42).toByteArray();
        PartitionReply.Fetched fetched = new PartitionReply.Fetched(1, LogSlice.of(Payload.wrap(marker)), 0, 9, 5);

        FetchResponse response = FetchResult.of(fetched, FetchRequest.Format.RECORDS, 0, 10_000)
                .response(new PartitionTarget("orders", 7, 0), OptionalInt.empty());

        assertThat(response.getRecordsList()).isEmpty();
        assertThat(response.getNextOffset()).isEqualTo(1);
        assertThat(response.getLastStableOffset()).isEqualTo(5);
    }

    @Test
    void heapSizeIncludesTheObjectsOfDecodedHeaders() {
        RecordBatchBuilder builder = new RecordBatchBuilder(10_000);
        assertThat(builder.tryAppend(42, null, null, Collections.nCopies(100, new Header("k", null))))
                .isTrue();
        LogSlice batch =
                LogSlice.of(Payload.wrap(builder.build(Compression.NONE).toByteArray()));

        FetchResult result = FetchResult.of(
                new PartitionReply.Fetched(1, batch, 0, 1),
                FetchRequest.getDefaultInstance().getFormat(),
                0,
                10_000);

        assertThat(result.sizeBytes()).isLessThan(1_000);
        assertThat(result.heapBytes()).isGreaterThan(100 * 64);
    }

    /** Only the decoded records are charged, and they may be a tiny part of their batch. */
    @Test
    void decodedRecordsDoNotReferToTheirBatch() {
        RecordBatchBuilder builder = new RecordBatchBuilder(10_000);
        Bytes text = Bytes.utf8("text");
        assertThat(builder.tryAppend(42, text, text, List.of(new Header("k", text))))
                .isTrue();
        byte[] batch = builder.build(Compression.NONE).toByteArray();
        PartitionReply.Fetched fetched = new PartitionReply.Fetched(1, LogSlice.of(Payload.wrap(batch)), 0, 1);
        FetchResponse response = FetchResult.of(fetched, FetchRequest.Format.RECORDS, 0, 1)
                .response(new PartitionTarget("orders", 7, 0), OptionalInt.empty());
        byte[] before = response.toByteArray();

        Arrays.fill(batch, (byte) 0);

        assertThat(response.toByteArray()).isEqualTo(before);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 10_000})
    void smallCompressedBatchDoesNotBecomeMillionsOfObjects(int headerCount) {
        RecordBatchBuilder builder = new RecordBatchBuilder(3 << 20);
        List<Header> headers = Collections.nCopies(headerCount, new Header("", null));
        for (boolean fits = true; fits; ) {
            fits = builder.tryAppend(42, null, null, headers);
        }
        LogSlice batch =
                LogSlice.of(Payload.wrap(builder.build(Compression.ZSTD).toByteArray()));
        var threads = (com.sun.management.ThreadMXBean) ManagementFactory.getThreadMXBean();
        long before = threads.getCurrentThreadAllocatedBytes();

        FetchResult result =
                FetchResult.of(new PartitionReply.Fetched(1, batch, 0, 1), FetchRequest.Format.RECORDS, 0, 3 << 20);

        assertThat(threads.getCurrentThreadAllocatedBytes() - before).isLessThan(32 << 20);
        assertThat(result.heapBytes()).isLessThan(6 << 20);
        FetchResponse response = result.response(new PartitionTarget("orders", 7, 0), OptionalInt.empty());
        assertThat(response.getNextOffset()).isPositive().isEqualTo(response.getRecordsCount());
    }
}
