package io.millrace.node.cluster.controller;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.errors.ApiException;
import io.millrace.errors.ClusterError;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ProducerIdManagerTest {
    private final Deque<CompletableFuture<ProducerIdManager.Block>> allocations = new ArrayDeque<>();
    private final ProducerIdManager ids = new ProducerIdManager(
            () -> {
                CompletableFuture<ProducerIdManager.Block> allocation = new CompletableFuture<>();
                allocations.add(allocation);
                return allocation;
            },
            new Random(1));

    /** Returns the next id without its random bits. */
    private CompletableFuture<Long> next() {
        return ids.next().toCompletableFuture().thenApply(id -> id >> 20);
    }

    /**
     * Regression test. A client wrote with the id after its own, and the first record of that id's later owner was
     * acknowledged but not written.
     */
    @Test
    void nextIdIsNotPredictable() {
        List<CompletableFuture<Long>> issued = Stream.generate(() -> ids.next().toCompletableFuture())
                .limit(10)
                .toList();
        allocations.remove().complete(new ProducerIdManager.Block(7_000, 10));
        long[] sorted =
                issued.stream().mapToLong(CompletableFuture::join).sorted().toArray();
        assertThat(IntStream.range(1, sorted.length).mapToObj(i -> sorted[i] - sorted[i - 1]))
                .doesNotHaveDuplicates();
    }

    @Test
    void blockIsRequestedOnceAndIssuedOneByOne() {
        List<CompletableFuture<Long>> waiting = List.of(next(), next());
        assertThat(allocations).hasSize(1);
        allocations.remove().complete(new ProducerIdManager.Block(7_000, 3));
        assertThat(waiting).extracting(CompletableFuture::join).containsExactlyInAnyOrder(7_000L, 7_001L);
        assertThat(next().join()).isEqualTo(7_002);
        assertThat(allocations).as("the next block").hasSize(1);
    }

    @Test
    void reservedBlockIsIssuedWhileTheMetadataGroupIsUnavailable() {
        var _ = ids.reserveBlock();
        allocations.remove().complete(new ProducerIdManager.Block(7_000, 2));
        assertThat(ids.reserveBlock()).isCompleted();
        assertThat(allocations).isEmpty();

        assertThat(next()).isCompletedWithValue(7_000L);
        allocations.remove().completeExceptionally(new ClusterError.ControllerUnavailable("no leader").asException());
        assertThat(next()).isCompletedWithValue(7_001L);
    }

    @Test
    void callerWaitsForNextBlockWhenBlockIsExhausted() {
        List<CompletableFuture<Long>> waiting = new ArrayList<>(List.of(next(), next(), next()));
        allocations.remove().complete(new ProducerIdManager.Block(7_000, 2));
        assertThat(allocations).hasSize(1);
        allocations.remove().complete(new ProducerIdManager.Block(9_000, 2));
        assertThat(waiting).extracting(CompletableFuture::join).containsExactlyInAnyOrder(7_000L, 7_001L, 9_000L);
    }

    @Test
    void failureReachesAllWaitersAndNextCallRetries() {
        CompletableFuture<Long> waiting = next();
        allocations.remove().completeExceptionally(new ClusterError.ControllerUnavailable("away").asException());
        assertThatThrownBy(waiting::join).hasCauseInstanceOf(ApiException.class);
        CompletableFuture<Long> retried = next();
        allocations.remove().complete(new ProducerIdManager.Block(7_000, 1));
        assertThat(retried.join()).isEqualTo(7_000);
    }
}
