package io.millrace.requests.fetch;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.errors.ApiException;
import io.millrace.errors.PartitionError;
import io.millrace.errors.RequestError;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.model.Payload;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class MultiPartitionFetchTest {
    /** A single-partition fetch in flight. */
    private record SentFetch(int partition, int minBytes, boolean waits, CompletableFuture<PartitionReply> response) {
        void found(int bytes) {
            response.complete(new PartitionReply.Fetched(1, LogSlice.of(Payload.wrap(new byte[bytes])), 0, 10));
        }

        void failed() {
            response.completeExceptionally(new RequestError.RequestTimedOut().asException());
        }
    }

    private final List<SentFetch> sentFetches = new ArrayList<>();
    private final List<Integer> cancelled = new ArrayList<>();

    private MultiPartitionFetch fetch(int partitions, int minBytes, boolean mayWait) {
        List<MultiPartitionFetch.FetchSpec> requests = IntStream.range(0, partitions)
                .mapToObj(p -> new MultiPartitionFetch.FetchSpec(
                        "orders", p, 0, 100, new PartitionTarget("orders", 7, p), null))
                .toList();
        return new MultiPartitionFetch(
                requests,
                minBytes,
                mayWait,
                (target, offset, maxBytes, atLeast, waits) -> {
                    SentFetch sent = new SentFetch(target.partition(), atLeast, waits, new CompletableFuture<>());
                    sentFetches.add(sent);
                    return new MultiPartitionFetch.PendingFetch(
                            sent.response(), () -> cancelled.add(target.partition()));
                },
                thrown -> ((ApiException) thrown).error());
    }

    private SentFetch sent(int partition, boolean waits) {
        return sentFetches.stream()
                .filter(q -> q.partition() == partition
                        && q.waits() == waits
                        && !q.response().isDone())
                .findFirst()
                .orElseThrow();
    }

    private static List<Integer> sizes(CompletableFuture<List<MultiPartitionFetch.Outcome>> outcomes) {
        return outcomes.join().stream()
                .map(outcome -> outcome.fetched() == null
                        ? -1
                        : outcome.fetched().batches().sizeBytes())
                .toList();
    }

    @Test
    void availableDataIsReturnedTogether() {
        MultiPartitionFetch fetch = fetch(3, 1, true);
        var outcomes = fetch.start().toCompletableFuture();
        sent(2, false).found(30);
        sent(0, false).found(0);
        assertThat(outcomes).isNotDone();
        sent(1, false).found(20);
        assertThat(sizes(outcomes)).containsExactly(0, 20, 30);
        assertThat(sentFetches).noneMatch(SentFetch::waits);
    }

    @Test
    void firstPartitionWithDataEndsWaitAndCancelsOthers() {
        MultiPartitionFetch fetch = fetch(2, 1, true);
        var outcomes = fetch.start().toCompletableFuture();
        sent(0, false).found(0);
        sent(1, false).found(0);
        assertThat(outcomes).isNotDone();
        sent(1, true).found(5);
        assertThat(sizes(outcomes)).containsExactly(0, 5);
        assertThat(cancelled).containsExactly(0);
    }

    @Test
    void delayedFetchAsksForMoreThanPartitionReturned() {
        MultiPartitionFetch fetch = fetch(2, 100, true);
        var outcomes = fetch.start().toCompletableFuture();
        sent(0, false).found(40);
        sent(1, false).found(0);
        assertThat(sent(0, true).minBytes()).isEqualTo(41);
        sent(0, true).found(60);
        assertThat(sent(0, true).minBytes()).isEqualTo(61);
        sent(1, true).found(40);
        assertThat(sizes(outcomes)).containsExactly(60, 40);
    }

    @Test
    void expiredWaitReturnsAvailableData() {
        MultiPartitionFetch fetch = fetch(2, 100, true);
        var outcomes = fetch.start().toCompletableFuture();
        sent(0, false).found(40);
        sent(1, false).found(0);
        sent(0, true).found(40);
        assertThat(sizes(outcomes)).containsExactly(40, 0);
    }

    @Test
    void errorIsReturnedWithoutWaitingForMinBytes() {
        MultiPartitionFetch fetch = fetch(2, 100, true);
        var outcomes = fetch.start().toCompletableFuture();
        sent(0, false).failed();
        assertThat(outcomes).isNotDone();
        sent(1, false).found(3);
        assertThat(sizes(outcomes)).containsExactly(-1, 3);
        assertThat(outcomes.join().get(0).error()).isEqualTo(new RequestError.RequestTimedOut());
    }

    @Test
    void unresponsivePartitionIsSkipped() {
        MultiPartitionFetch fetch = fetch(3, 1, true);
        var outcomes = fetch.start().toCompletableFuture();
        sent(1, false).found(9);
        sent(2, false).found(0);
        assertThat(outcomes).isNotDone();
        fetch.skipSlowPartitions();
        assertThat(sizes(outcomes)).containsExactly(-1, 9, 0);
        assertThat(outcomes.join().get(0).error()).isInstanceOf(PartitionError.NoLeader.class);
        assertThat(cancelled).containsExactly(0);
    }

    @Test
    void fetchWithoutWaitQueriesEachPartitionOnce() {
        MultiPartitionFetch fetch = fetch(2, 1, false);
        var outcomes = fetch.start().toCompletableFuture();
        sent(0, false).found(0);
        sent(1, false).found(0);
        assertThat(sizes(outcomes)).containsExactly(0, 0);
        assertThat(sentFetches).hasSize(2);
    }
}
