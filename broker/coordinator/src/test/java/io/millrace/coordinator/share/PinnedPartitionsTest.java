package io.millrace.coordinator.share;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.format.ReaderPosition;
import io.millrace.node.routing.PartitionTarget;
import java.util.function.LongUnaryOperator;
import org.junit.jupiter.api.Test;

class PinnedPartitionsTest {
    private static final long FINISHED_PER_CHECK = 1_000_000;

    private final PinnedPartitions pinned = new PinnedPartitions();

    @Test
    void readerThatFollowsABusyTopicAtADistancePinsNothing() {
        run(finished -> finished - 5 * FINISHED_PER_CHECK);
        assertThat(pinned.pins()).isEmpty();
    }

    @Test
    void readerThatKeepsFallingBehindPinsThePartitionUntilItCatchesUp() {
        run(finished -> finished / 100);
        assertThat(pinned.pins()).extracting(PinnedPartitions.Pin::reader).containsExactly("consumer group g");

        observe(100 * FINISHED_PER_CHECK, 100 * FINISHED_PER_CHECK);
        assertThat(pinned.pins()).isEmpty();
    }

    private void run(LongUnaryOperator readerOffset) {
        for (long check = 10; check < 100; check++) {
            observe(check * FINISHED_PER_CHECK, readerOffset.applyAsLong(check * FINISHED_PER_CHECK));
        }
    }

    private void observe(long finished, long offset) {
        var reader = ReaderPosition.newBuilder().setName("g").setOffset(offset);
        pinned.observe(new PartitionTarget("t", 1, 0), finished, reader.build());
    }
}
