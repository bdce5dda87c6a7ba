package io.millrace.raft.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.record.RecordBatch;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.Payload;
import java.nio.ByteBuffer;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LogSliceTest {

    @ParameterizedTest
    @CsvSource({"100, 1", "20000, 3"})
    void onlySmallEntriesAreConcatenated(int valueBytes, int chunks) {
        List<Entry> entries = List.of(
                data(1, 0, valueBytes),
                new Entry(2, 1, EntryType.NOOP, Payload.EMPTY),
                data(3, 1, valueBytes),
                data(4, 2, valueBytes));
        LogSlice slice = LogSlice.from(entries, 0, 1 << 20);
        assertThat(slice.chunks()).hasSize(chunks);
        assertThat(slice.batches()).extracting(RecordBatch::baseOffset).containsExactly(0L, 1L, 2L);
        assertThat(slice.baseOffset()).isZero();
        assertThat(slice.nextOffset()).isEqualTo(3);
        assertThat(slice.sizeBytes())
                .isEqualTo(entries.stream()
                        .mapToInt(entry -> entry.payload().sizeBytes())
                        .sum());

        LogSlice second = LogSlice.from(entries, 1, 1);
        assertThat(second.baseOffset()).isEqualTo(1);
        assertThat(second.nextOffset()).isEqualTo(2);
        assertThat(LogSlice.from(entries, 3, 1 << 20)).isEqualTo(LogSlice.EMPTY);
    }

    @Test
    void detachedSliceDoesNotKeepTheRestOfItsEntry() {
        Payload entry = Payload.wrap(new byte[1_000]);

        assertThat(LogSlice.of(entry.slice(0, 200)).detached().chunks().get(0).array())
                .hasSize(200);
        assertThat(LogSlice.of(entry.slice(0, 900)).detached().chunks().get(0).array())
                .isSameAs(entry.array());
    }

    private static Entry data(long index, long offset, int valueBytes) {
        byte[] batch = RaftFixtures.batch("x".repeat(valueBytes)).toByteArray();
        ByteBuffer.wrap(batch).putLong(0, offset); // the base offset field of the batch
        return new Entry(index, 1, EntryType.DATA, Payload.wrap(batch));
    }
}
