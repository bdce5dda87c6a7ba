package io.millrace.broker.listener.kafka.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.broker.listener.kafka.request.ConnectionResources;
import io.millrace.broker.listener.kafka.request.KafkaCalls;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.common.memory.MemoryPool;
import io.millrace.errors.TopicError;
import io.millrace.requests.memory.RequestBudget;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.request.ConnectionId;
import io.millrace.requests.request.ExceptionMapper;
import io.millrace.requests.request.RequestContext;
import io.millrace.shaded.kafka.common.message.RequestHeaderData;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.testing.Await;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class EntryRunnerTest {
    private static final int LONG_TIMEOUT_MILLIS = 3_600_000;
    private static final List<Integer> ENTRIES =
            IntStream.range(0, 20_000).boxed().toList();

    private final KafkaRequest request = new KafkaRequest(
            new RequestHeaderData(),
            new ConnectionResources(
                    new ConnectionResources.Factory(
                            caller -> {
                                throw new AssertionError("no writes");
                            },
                            (caller, account) -> {
                                throw new AssertionError("no reads");
                            },
                            new ResponseMemoryPool(() -> 1)),
                    RequestContext.anonymous(ConnectionId.UNKNOWN)),
            new RequestBudget(new MemoryPool("in_flight_bytes", 1 << 20)).open("tenant"),
            new ExceptionMapper(reason -> {})::toApiError,
            reason -> {});

    @Test
    void fewEntriesAreInFlightAndResultsKeepTheirOrder() {
        Deque<Runnable> inFlight = new ArrayDeque<>();
        var results = new EntryRunner(request, LONG_TIMEOUT_MILLIS)
                .run(
                        ENTRIES,
                        (entry, context) -> CompletableFuture.supplyAsync(() -> entry, inFlight::add),
                        (entry, error) -> -1);

        assertThat(inFlight).hasSize(EntryRunner.IN_FLIGHT_MAX);
        while (!inFlight.isEmpty()) {
            inFlight.removeLast().run();
            assertThat(inFlight.size()).isLessThanOrEqualTo(EntryRunner.IN_FLIGHT_MAX);
        }
        assertThat(results).isCompletedWithValue(ENTRIES);
    }

    @Test
    void noEntryOrCallStartsAfterADisconnect() {
        Deque<Runnable> inFlight = new ArrayDeque<>();
        var entries = new EntryRunner(request, LONG_TIMEOUT_MILLIS)
                .run(
                        ENTRIES,
                        (entry, context) -> CompletableFuture.supplyAsync(() -> entry, inFlight::add),
                        (entry, error) -> -1);
        var calls = KafkaCalls.each(
                request,
                ENTRIES.stream(),
                (entry, context) -> CompletableFuture.supplyAsync(() -> entry, inFlight::add));

        request.responseMemory().close();
        List.copyOf(inFlight).forEach(Runnable::run);

        assertThat(inFlight).hasSize(EntryRunner.IN_FLIGHT_MAX + KafkaCalls.IN_FLIGHT_MAX);
        assertThat(entries).isDone();
        assertThat(calls).isDone();
    }

    /** The later calls complete at once, as denied ones do. That must not overflow the stack. */
    @Test
    void fewCallsAreInFlightAndResultsKeepTheirOrder() {
        List<Integer> keys = IntStream.range(0, 200_000).boxed().toList();
        Deque<Runnable> inFlight = new ArrayDeque<>();
        var results = KafkaCalls.each(
                request,
                keys.stream(),
                (key, caller) -> key < 1_000
                        ? CompletableFuture.supplyAsync(() -> key, inFlight::add)
                        : CompletableFuture.completedFuture(key));

        while (!inFlight.isEmpty()) {
            assertThat(inFlight.size()).isLessThanOrEqualTo(KafkaCalls.IN_FLIGHT_MAX);
            inFlight.removeLast().run();
        }
        assertThat(results).isCompletedWithValue(keys);
    }

    @Test
    void entriesThatFailAtOnceDoNotOverflowTheStack() {
        var results = new EntryRunner(request, LONG_TIMEOUT_MILLIS)
                .change(
                        ENTRIES,
                        (entry, context) -> {
                            throw new TopicError.UnknownTopic("t").asException();
                        },
                        (entry, error) -> error.error());

        assertThat(results.toCompletableFuture().join())
                .hasSameSizeAs(ENTRIES)
                .containsOnly(Errors.UNKNOWN_TOPIC_OR_PARTITION);
    }

    @Test
    void onlyTheFirstErrorsHaveAMessage() {
        var results = new EntryRunner(request, LONG_TIMEOUT_MILLIS)
                .change(
                        ENTRIES,
                        (entry, context) -> CompletableFuture.failedFuture(
                                new EntryError.Refusal(Errors.INVALID_REQUEST, "refused")),
                        (entry, error) -> error);

        assertThat(results.toCompletableFuture().join())
                .filteredOn(error -> error.message() != null)
                .hasSize(KafkaRequest.ERROR_MESSAGES_MAX);
    }

    /** The remaining time is rounded down, so a timeout of 1 ms ends with the next tick of the clock. */
    @Test
    void entryIsNotStartedAfterTheDeadline() {
        EntryRunner runner = new EntryRunner(request, 1);
        long start = System.nanoTime();
        Await.until("the clock ticks", () -> System.nanoTime() != start);

        var results = runner.change(
                List.of(1),
                (entry, context) -> CompletableFuture.completedFuture(entry),
                (entry, error) -> error.error());

        assertThat(results).isCompletedWithValue(List.of(Errors.REQUEST_TIMED_OUT));
    }
}
