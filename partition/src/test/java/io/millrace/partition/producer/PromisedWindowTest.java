package io.millrace.partition.producer;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.memory.ProducerMemory;
import java.util.List;
import java.util.Optional;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Tests a deduplication window that refuses new records rather than forget old ones early. */
class PromisedWindowTest {
    private static final long WINDOW_MILLIS = 300_000;
    private static final long START_MILLIS = 1L << 40;

    private long index;
    private long nextOffset;

    private static DedupWindow window(int recordsMax) {
        return new DedupWindow(new DedupBounds(WINDOW_MILLIS, recordsMax, Optional.of("id"), true));
    }

    private static ContentHash id(long number) {
        return new ContentHash(1, number * 0x9E3779B97F4A7C15L);
    }

    private void append(DedupWindow window, long millis, int count) {
        List<ContentHash> ids = LongStream.range(nextOffset, nextOffset + count)
                .mapToObj(PromisedWindowTest::id)
                .toList();
        window.onAppended(++index, millis, nextOffset, ids);
        nextOffset += count;
    }

    private void commit(DedupWindow window, long millis, int count) {
        append(window, millis, count);
        window.onCommitted(index);
    }

    @Test
    void fullWindowRefusesNewIdsUntilOldOnesExpire() {
        DedupWindow window = window(3);
        commit(window, START_MILLIS, 5);
        long lastMillis = START_MILLIS + WINDOW_MILLIS;

        assertThat(window.find(id(0), nextOffset, lastMillis)).hasValue(0);
        assertThat(window.refuses(List.of(id(0), ContentHash.NONE), nextOffset, lastMillis))
                .isFalse();
        assertThat(window.refuses(List.of(id(9)), nextOffset, lastMillis)).isTrue();
        assertThat(window.refuses(List.of(id(9)), nextOffset, lastMillis + 1)).isFalse();
    }

    @Test
    void recordFromAWrongClockDoesNotKeepLaterOnes() {
        DedupWindow window = window(1_000);
        commit(window, 2 * START_MILLIS, 1);
        commit(window, START_MILLIS, 1);
        commit(window, START_MILLIS + WINDOW_MILLIS + 1, 1);

        assertThat(window.size()).isEqualTo(1);
    }

    @Test
    void fiveThousandIdsPerSecondFitIntoAHeapOfOneGibibyte() {
        DedupWindow window = window(Integer.MAX_VALUE);
        for (int second = 0; second < 330; second++) {
            commit(window, START_MILLIS + 1_000L * second, 5_000);
        }

        assertThat(window.size()).isEqualTo(301 * 5_000);
        assertThat(window.heapBytes())
                .isLessThan(ProducerMemory.Limits.of(1L << 30, 0, 0).partBytesMax());
    }

    @Test
    void copyIsNotAffectedByItsOriginal() {
        DedupWindow window = window(1_000);
        commit(window, START_MILLIS, 40);
        append(window, START_MILLIS, 3);
        DedupWindow copy = window.committedCopy();

        window.onTruncated(index);
        commit(window, START_MILLIS + WINDOW_MILLIS + 1, 100);

        for (long offset = 0; offset < nextOffset; offset++) {
            assertThat(copy.latest(id(offset)).orElse(-1)).isEqualTo(offset < 40 ? offset : -1);
        }
    }
}
