package io.millrace.broker.listener.kafka.admin;

import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.requests.request.RequestContext;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The execution of a request's entries, a few at a time and within one deadline. An entry that has not started by the
 * deadline fails with REQUEST_TIMED_OUT. Thread-safe.
 */
final class EntryRunner {
    /** The limit for entries that the controller or a coordinator handles one at a time. */
    static final int IN_FLIGHT_MAX = 8;

    /** The timeout of a request that has none. */
    private static final int DEFAULT_TIMEOUT_MILLIS = 30_000;

    /** The work for one entry. It may throw. */
    @FunctionalInterface
    interface Step<E, R> {
        CompletionStage<R> start(E entry, RequestContext context);
    }

    private final KafkaRequest request;
    private final long deadlineNanos;
    private final int inFlightMax;

    EntryRunner(KafkaRequest request) {
        this(request, 0);
    }

    /** Starts the deadline. A timeout that is not positive selects the default. */
    EntryRunner(KafkaRequest request, int timeoutMillis) {
        this(request, timeoutMillis, IN_FLIGHT_MAX);
    }

    /** @param inFlightMax a higher limit, for entries that are committed together */
    EntryRunner(KafkaRequest request, int timeoutMillis, int inFlightMax) {
        this.inFlightMax = Math.max(IN_FLIGHT_MAX, inFlightMax);
        this.request = request;
        this.deadlineNanos = System.nanoTime()
                + TimeUnit.MILLISECONDS.toNanos(timeoutMillis > 0 ? timeoutMillis : DEFAULT_TIMEOUT_MILLIS);
    }

    /** Returns the keys that occur more than once. */
    static <E, K extends Comparable<K>> Set<K> duplicates(Collection<E> entries, Function<E, K> key) {
        Set<K> seen = new HashSet<>();
        return entries.stream().map(key).filter(one -> !seen.add(one)).collect(Collectors.toSet());
    }

    /** Returns the first entry for each key. */
    static <E> List<E> distinct(Collection<E> entries, Function<E, String> key) {
        Set<String> seen = new HashSet<>();
        return entries.stream().filter(entry -> seen.add(key.apply(entry))).toList();
    }

    /** Runs entries that have no result except their error, which is {@link EntryError#NONE} for a success. */
    <E, T, R> CompletionStage<List<R>> change(
            Collection<E> entries, Step<E, T> step, BiFunction<E, EntryError, R> result) {
        return run(
                entries,
                (entry, context) -> step.start(entry, context).thenApply(done -> result.apply(entry, EntryError.NONE)),
                result);
    }

    /** Returns the results in the order of the entries. */
    <E, R> CompletionStage<List<R>> run(Collection<E> entries, Step<E, R> step, BiFunction<E, EntryError, R> failure) {
        List<E> all = List.copyOf(entries);
        AtomicReferenceArray<R> results = new AtomicReferenceArray<>(all.size());
        AtomicInteger next = new AtomicInteger();
        IntFunction<CompletionStage<Void>> start =
                index -> one(all.get(index), step, failure).thenAccept(result -> results.set(index, result));
        // Each worker runs one entry at a time and then takes the next one, so a slow entry delays only its worker.
        CompletableFuture<?>[] workers = new CompletableFuture<?>[Math.min(inFlightMax, all.size())];
        for (int i = 0; i < workers.length; i++) {
            CompletableFuture<Void> worker = new CompletableFuture<>();
            workers[i] = worker;
            advance(worker, next, all.size(), start);
        }
        return CompletableFuture.allOf(workers)
                .thenApply(done ->
                        IntStream.range(0, all.size()).mapToObj(results::get).toList());
    }

    /** Runs a single step. Its failure becomes a result. */
    <E, R> CompletionStage<R> one(E entry, Step<E, R> step, BiFunction<E, EntryError, R> failure) {
        return CompletableFuture.completedFuture(entry)
                .thenCompose(same -> step.start(entry, context()))
                .exceptionally(thrown -> failure.apply(entry, EntryError.of(thrown, request)));
    }

    /** Starts entries until one has to wait. It loops, because recursion over completed stages overflows the stack. */
    private static void advance(
            CompletableFuture<Void> worker, AtomicInteger next, int count, IntFunction<CompletionStage<Void>> start) {
        for (int index = next.getAndIncrement(); index < count; index = next.getAndIncrement()) {
            CompletableFuture<Void> started = start.apply(index).toCompletableFuture();
            if (!started.isDone() || started.isCompletedExceptionally()) {
                var _ = started.whenComplete((done, thrown) -> {
                    if (thrown == null) {
                        advance(worker, next, count, start);
                    } else {
                        worker.completeExceptionally(thrown);
                    }
                });
                return;
            }
        }
        worker.complete(null);
    }

    private RequestContext context() {
        long remainingMillis = TimeUnit.NANOSECONDS.toMillis(deadlineNanos - System.nanoTime());
        if (remainingMillis <= 0 || request.isAbandoned()) {
            throw new EntryError.Refusal(
                    Errors.REQUEST_TIMED_OUT,
                    "The request timed out before this entry was started. Send fewer entries or a longer timeout.");
        }
        return request.context(remainingMillis);
    }
}
