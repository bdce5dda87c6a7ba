package io.millrace.copy.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.protocol.v1.Checkpoint;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class LogTailTest {
    private final NavigableMap<Long, Bytes> log = new TreeMap<>();

    private long end;

    LogTailTest() {
        append(records(1).transactional(1, (short) 0, 0).build());
        append(records(1).transactional(2, (short) 0, 0).build());
        append(new TransactionMarker(2, (short) 0, 1, false).toBatch(0));
        append(records(2).transactional(2, (short) 0, 1).build()); // offsets 3 and 4
        append(records(1).build());
        append(new TransactionMarker(2, (short) 0, 2, true).toBatch(0));
        append(records(1).transactional(1, (short) 0, 1).build());
        append(new TransactionMarker(1, (short) 0, 1, true).toBatch(0));
    }

    @Test
    void transactionIsIncludedOnlyIfItsCommitMarkerIsBeforeTheEnd() throws Exception {
        assertThat(copy(0, 5)).isEmpty();
        assertThat(copy(0, 6)).containsExactly(5L);
        assertThat(copy(0, 8)).containsExactly(3L, 4L, 5L);
        assertThat(copy(0, 9)).containsExactly(0L, 3L, 4L, 5L, 7L);
        assertThat(copy(4, 9)).containsExactly(4L, 5L, 7L);
    }

    @Test
    void removedMarkerMakesTheCheckpointStale() {
        log.remove(6L);
        assertThatThrownBy(() -> copy(0, 7)).isInstanceOf(StaleCheckpointException.class);
    }

    @Test
    void compactedBatchMakesTheCheckpointStale() {
        RecordBatchBuilder compacted = records(0);
        compacted.skipTo(1);
        compacted.tryAppend(0, null, Bytes.EMPTY, List.of());
        end = 3;
        append(compacted.build());
        assertThatThrownBy(() -> copy(0, 7)).hasMessageContaining("offset 3 of t-0");
    }

    private static RecordBatchBuilder records(int count) {
        RecordBatchBuilder batch = new RecordBatchBuilder(1_000);
        for (int i = 0; i < count; i++) {
            batch.tryAppend(0, null, Bytes.EMPTY, List.of());
        }
        return batch;
    }

    private void append(Bytes batch) {
        byte[] bytes = batch.toByteArray();
        end = RecordBatches.assignOffsets(bytes, 0, bytes.length, end, 0);
        log.put(end - 1, Bytes.wrap(bytes));
    }

    @Test
    void laterEndAddsNoTransaction() {
        assertThat(copy(0, Checkpoint.Log.newBuilder().setEnd(9).setTransactionsEnd(5)))
                .containsExactly(5L);
    }

    private List<Long> copy(long from, long to) {
        return copy(from, Checkpoint.Log.newBuilder().setEnd(to).setTransactionsEnd(to));
    }

    private List<Long> copy(long from, Checkpoint.Log.Builder ends) {
        List<Long> offsets = new ArrayList<>();
        new LogTail(
                        new TopicPartition("t", 0),
                        ends.build(),
                        it -> log.ceilingEntry(it).getValue())
                .forEachBatch(from, batch -> batch.records().forEach(it -> offsets.add(it.offset())));
        offsets.removeIf(offset -> offset < from);
        return offsets;
    }
}
