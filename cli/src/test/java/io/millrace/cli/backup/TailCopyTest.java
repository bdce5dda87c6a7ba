package io.millrace.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.cli.support.Console;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.protocol.v1.Record;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TailCopyTest {
    private final NavigableMap<Long, Bytes> log = new TreeMap<>();
    private final BackupDirectory directory;
    private long end;

    TailCopyTest(@TempDir Path path) {
        directory = BackupDirectory.at(path.toString());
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
    void removedMarkerMakesTheSnapshotStale() {
        log.remove(6L);
        assertThatThrownBy(() -> copy(0, 7)).isInstanceOf(StaleSnapshotException.class);
    }

    @Test
    void compactedBatchMakesTheSnapshotStale() {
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

    private List<Long> copy(long from, long to) throws Exception {
        var progress = new TransferProgress(Console.ofProcess(), Long.MAX_VALUE);
        var context = new PartitionCopy.Context(directory, progress, () -> 0, 0, warning -> {});
        var tail = new TailCopy(
                context, new TopicPartition("t", 0), it -> log.ceilingEntry(it).getValue(), from, to);
        List<Long> offsets = new ArrayList<>();
        for (var chunk : tail.run()) {
            directory.read(chunk.file(), Record.parser(), it -> offsets.add(it.getOffset()));
        }
        return offsets;
    }
}
