package io.millrace.api.fetch;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.filter.RecordFilter;
import io.millrace.partition.raft.model.Payload;
import io.millrace.partition.replica.api.LogSlice;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordCursor;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class SliceFilterTest {
    @Test
    void expensiveFilterSplitsABatchOverSeveralReadsWithoutLosingRecords() {
        RecordBatchBuilder builder = new RecordBatchBuilder(1 << 20);
        for (int i = 0; i < 20; i++) {
            assertThat(builder.tryAppend(42, Bytes.utf8("k".repeat(3_000)), Bytes.utf8("" + i), List.of()))
                    .isTrue();
        }
        LogSlice log = LogSlice.of(Payload.wrap(builder.build(Compression.GZIP).toByteArray()));
        RecordFilter filter = RecordFilter.compile("key.contains(key) && json in [0, 3, 4, 17]");

        List<Long> offsets = new ArrayList<>();
        List<Long> ends = new ArrayList<>();
        for (long next = 0; next < 20; ) {
            LogSlice read = new SliceFilter(filter.scan(), next).apply(log);
            for (RecordBatch batch : read.batches()) {
                batch.validateStored();
                for (RecordCursor record = batch.cursor(); record.next(); ) {
                    offsets.add(record.offset());
                }
            }
            assertThat(read.nextOffset()).isGreaterThan(next);
            next = read.nextOffset();
            ends.add(next);
        }

        assertThat(offsets).containsExactly(0L, 3L, 4L, 17L);
        assertThat(ends).containsExactly(4L, 8L, 12L, 16L, 20L);
    }
}
