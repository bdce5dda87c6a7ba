package io.millrace.requests.fetch;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.PartitionKey;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.model.Payload;
import io.millrace.requests.memory.ResponseMemoryPool;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ReadMemoryTest {
    private static final int BATCH_BYTES = 900_000;
    private static final LogSlice BATCH = LogSlice.of(Payload.wrap(new byte[BATCH_BYTES]));

    private final ResponseMemoryPool pool = new ResponseMemoryPool(() -> 4_000_000);
    private final ReadMemory memory =
            new ReadMemory(pool.open("a").newReservation(), Runnable::run, 1, () -> Long.MAX_VALUE);

    private ReadMemory.Gate gate(int partition) {
        return memory.gate(new PartitionKey(1, partition));
    }

    /** Reads three partitions, whose loads complete in the given order. Returns those that were admitted. */
    private CompletableFuture<List<Integer>> fetch(Integer... order) {
        return memory.run(() -> {
                    assertThat(memory.reserve(16_000, 0)).isEqualTo(16_000);
                    var gates = List.of(gate(0), gate(1), gate(2));
                    List<Integer> admitted = Stream.of(order)
                            .filter(i -> gates.get(i).admits(BATCH))
                            .toList();
                    assertThat(pool.bytes()).isGreaterThanOrEqualTo((long) admitted.size() * BATCH_BYTES);
                    memory.complete(BATCH_BYTES);
                    return CompletableFuture.completedFuture(admitted);
                })
                .toCompletableFuture();
    }

    @Test
    void onlyTheFirstPartitionWithRecordsExceedsTheBudget() {
        assertThat(fetch(1, 2)).isCompletedWithValue(List.of(1));
    }

    @Test
    void slowFirstPartitionIsNotStarvedByFasterOnes() {
        pool.open("b").newReservation().resize(2_500_000); // leaves memory for one batch

        assertThat(fetch(2, 1, 0)).isCompletedWithValue(List.of(0));
    }

    @Test
    void fetchWaitsForItsFirstBatchAndHoldsNothingMeanwhile() {
        ResponseMemoryPool.Reservation other = pool.open("b").newReservation();
        other.resize(3_500_000);
        var result = fetch(0, 1, 2);
        assertThat(result).isNotDone();
        assertThat(pool.bytes()).isEqualTo(3_500_000);

        other.release();
        assertThat(result).isCompletedWithValue(List.of(0));
    }

    @Test
    void loadThatEndsAfterTheResponseReservesNothing() {
        ReadMemory.Gate late = gate(0);
        memory.complete(0);

        assertThat(late.admits(BATCH)).isFalse();
        assertThat(pool.bytes()).isZero();
    }
}
