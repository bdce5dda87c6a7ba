package io.millrace.requests.produce;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.transaction.state.ProducerIdentity;
import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.errors.TransactionError;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.PartitionKey;
import io.millrace.requests.memory.StateAllowance;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests with a coordinator and a partition whose responses the test controls. */
class TransactionNumbersTest {
    private static final ApiError ENDED = new TransactionError.InvalidTransactionState("", "ended");

    private record Sent(int write, long number, CompletableFuture<String> response) {}

    private final List<CompletableFuture<Long>> lookups = new ArrayList<>();
    private final List<Sent> sent = new ArrayList<>();
    private long nowMillis;
    private final Capacity state = new Capacity("state", 1 << 20);
    private final TransactionNumbers numbers =
            new TransactionNumbers(() -> nowMillis, new StateAllowance(state, () -> Owner.NONE));
    private boolean addPartition = true;
    private int writes;

    private CompletableFuture<String> write(int partition, int epoch) {
        int write = writes++;
        return numbers.write(
                        new TransactionNumbers.Key(
                                new TransactionalWrite("id", addPartition), new PartitionKey(1, partition)),
                        new ProducerIdentity(7, (short) epoch),
                        () -> {
                            lookups.add(new CompletableFuture<>());
                            return lookups.get(lookups.size() - 1);
                        },
                        number -> {
                            sent.add(new Sent(write, number, new CompletableFuture<>()));
                            return sent.get(sent.size() - 1).response();
                        })
                .toCompletableFuture();
    }

    private void completeWrite(int partition, int epoch) {
        CompletableFuture<String> result = write(partition, epoch);
        lookups.get(lookups.size() - 1).complete(1L);
        sent.get(sent.size() - 1).response().complete("written");
        assertThat(result).isCompletedWithValue("written");
    }

    private static ApiError errorOf(CompletableFuture<String> result) {
        assertThat(result).isCompletedExceptionally();
        return result.handle((value, thrown) -> ((ApiException) ApiException.unwrap(thrown)).error())
                .join();
    }

    @Test
    void manyWaitingWritesShareOneLookupAndKeepTheirOrder() {
        List<CompletableFuture<String>> results =
                IntStream.range(0, 20_000).mapToObj(i -> write(0, 0)).toList();
        assertThat(sent).isEmpty();

        lookups.get(0).complete(5L);

        assertThat(lookups).hasSize(1);
        assertThat(sent).hasSameSizeAs(results).allMatch(one -> one.number() == 5);
        assertThat(sent).extracting(Sent::write).isSorted();
    }

    @Test
    void writeDoesNotOvertakeOneThatWaitsForAnOlderLookup() {
        var first = write(0, 0);
        nowMillis += TransactionNumbers.REUSE_MILLIS + 1;
        var second = write(0, 0);
        var otherPartition = write(1, 0);

        lookups.get(1).complete(5L);
        lookups.get(2).complete(5L);
        assertThat(sent).extracting(Sent::write).containsExactly(2);
        lookups.get(0).complete(5L);

        assertThat(sent).extracting(Sent::write).containsExactly(2, 0, 1);
        assertThat(List.of(first, second, otherPartition)).noneMatch(CompletableFuture::isDone);
    }

    @Test
    void numberIsReusedOnlyWithinAnEpochThatBelongsToOneTransaction() {
        completeWrite(0, 0);
        completeWrite(0, 0);
        assertThat(lookups).hasSize(1);

        completeWrite(0, 1);
        assertThat(lookups).hasSize(2);

        addPartition = false;
        completeWrite(0, 1);
        completeWrite(0, 1);
        assertThat(lookups).hasSize(4);
    }

    @Test
    void leastRecentlyUsedNumberIsEvicted() {
        int max = TransactionNumbers.IDLE_ENTRIES_MAX;
        IntStream.rangeClosed(0, max).forEach(partition -> completeWrite(partition, 0));

        completeWrite(max, 0);
        assertThat(lookups).hasSize(max + 1);
        completeWrite(0, 0);
        assertThat(lookups).hasSize(max + 2);
    }

    @Test
    void failedLookupIsRetriableAndIsNotCached() {
        var result = write(0, 0);
        lookups.get(0)
                .completeExceptionally(
                        new RequestError.OutcomeUnknown("t", OptionalInt.empty(), "failover").asException());

        assertThat(errorOf(result)).isInstanceOf(RequestError.CoordinatorUnavailable.class);
        assertThat(sent).isEmpty();
        completeWrite(0, 0);
    }

    @Test
    void rejectedWriteReportsTheCoordinatorsError() {
        var result = write(0, 0);
        lookups.get(0).complete(1L);
        sent.get(0).response().completeExceptionally(ENDED.asException());
        ApiError fenced = new TransactionError.TransactionFenced("id");
        lookups.get(1).completeExceptionally(fenced.asException());

        assertThat(errorOf(result)).isEqualTo(fenced);
    }

    @Test
    void rejectedWriteDoesNotJoinTheNextTransaction() {
        var result = write(0, 0);
        lookups.get(0).complete(1L);
        sent.get(0).response().completeExceptionally(ENDED.asException());
        lookups.get(1).complete(2L);

        assertThat(errorOf(result)).isInstanceOf(TransactionError.ConcurrentTransactions.class);
        assertThat(sent).hasSize(1);
        completeWrite(0, 0);
        assertThat(lookups).hasSize(3);
    }

    @Test
    void numbersBeyondTheLimitOfTheBrokerAreNotCached() {
        state.add(Owner.NONE, state.limit() - TransactionNumbers.ENTRY_BYTES);
        List.of(0, 1, 0, 1).forEach(partition -> completeWrite(partition, 0));

        assertThat(lookups).hasSize(3);
    }
}
