package io.millrace.broker.api.fetch;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.raft.model.Payload;
import io.millrace.partition.replica.api.LogSlice;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.v1.FetchRequest;
import java.util.Collections;
import org.junit.jupiter.api.Test;

class FetchResultTest {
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
}
