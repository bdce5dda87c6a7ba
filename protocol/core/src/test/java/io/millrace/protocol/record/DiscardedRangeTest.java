package io.millrace.protocol.record;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.Bytes;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DiscardedRangeTest {
    /** The large ids are those of an old cluster, and of one that has been recovered. */
    @ParameterizedTest
    @ValueSource(longs = {0, 1L << 31, (1L << 45) + 7, (1L << 57) + 12_345, (1L << 62) - 1})
    void transactionIsRecognizedInACopyOfACopy(long producerId) {
        RecordBatch batch = RecordBatch.at(
                oneRecord().transactional(producerId, (short) 3, 0).build(), 0);
        for (int copies = 0; copies < 3; copies++, batch = RecordBatchFilter.copyForStandby(batch, 0, 2)) {
            batch.validateStored();
            assertThat(new DiscardedRange(0, 1, producerId).contains(batch, 0)).isTrue();
            assertThat(new DiscardedRange(0, 1, DiscardedRange.ALL_TRANSACTIONS).contains(batch, 0))
                    .isTrue();
            assertThat(new DiscardedRange(0, 1, producerId ^ (1L << 50)).contains(batch, 0))
                    .isFalse();
        }
    }

    @Test
    void plainRecordIsInNoTransaction() {
        RecordBatch copy =
                RecordBatchFilter.copyForStandby(RecordBatch.at(oneRecord().build(), 0), 0, 1);
        assertThat(new DiscardedRange(0, 1, DiscardedRange.ALL_TRANSACTIONS).contains(copy, 0))
                .isFalse();
        assertThat(new DiscardedRange(0, 1).contains(copy, 0)).isTrue();
    }

    private static RecordBatchBuilder oneRecord() {
        var builder = new RecordBatchBuilder(1_000);
        builder.tryAppend(0, null, Bytes.EMPTY, List.of());
        return builder;
    }
}
