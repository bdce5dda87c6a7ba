package io.millrace.broker.listener.kafka.request;

import io.millrace.errors.ApiError;
import io.millrace.errors.RequestError;
import io.millrace.requests.request.RequestContext;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** The ways in which a handler calls the API. */
public final class KafkaCalls {
    /** All clients share the broker's limit on pending requests, so one request must not use it up. */
    public static final int IN_FLIGHT_MAX = 128;

    private static final Duration WAITING_TIMEOUT = Duration.ofSeconds(30);

    private KafkaCalls() {}

    /** Calls an operation, which may throw or fail, and converts either outcome to a response. */
    public static <T, R> CompletionStage<R> call(
            KafkaRequest request,
            Supplier<CompletionStage<T>> operation,
            Function<T, R> onSuccess,
            Function<ApiError, R> onError) {
        return CompletableFuture.completedFuture(operation)
                .thenCompose(Supplier::get)
                .handle((result, thrown) ->
                        thrown == null ? onSuccess.apply(result) : onError.apply(request.error(thrown)));
    }

    /**
     * Makes a call for each key, at most {@link #IN_FLIGHT_MAX} at a time, and returns the results in the same order.
     * The calls that have to wait share one deadline, and do not start after a disconnect. The stage fails if the
     * results do not fit into the memory for requests.
     */
    public static <K, R> CompletionStage<List<R>> each(
            KafkaRequest request, Stream<K> keys, BiFunction<K, RequestContext, CompletionStage<R>> call) {
        RequestContext caller = request.context();
        long deadlineNanos = System.nanoTime() + WAITING_TIMEOUT.toNanos();
        List<K> all = keys.toList();
        // Needs no lock, because each part starts only after the previous one has completed.
        List<CompletableFuture<R>> calls = new ArrayList<>();
        CompletionStage<Void> done = CompletableFuture.completedFuture(null);
        for (int from = 0; from < all.size(); from += IN_FLIGHT_MAX) {
            List<K> part = all.subList(from, Math.min(all.size(), from + IN_FLIGHT_MAX));
            done = done.thenCompose(previous -> {
                if (request.isAbandoned()) {
                    throw new RequestError.RequestTimedOut().asException();
                }
                long remainingMillis = TimeUnit.NANOSECONDS.toMillis(deadlineNanos - System.nanoTime());
                RequestContext context =
                        calls.isEmpty() ? caller : caller.withTimeoutMillis(Math.max(1, remainingMillis));
                List<CompletableFuture<R>> started = part.stream()
                        .map(key -> call.apply(key, context)
                                .thenApply(request::keep)
                                .toCompletableFuture())
                        .toList();
                calls.addAll(started);
                return CompletableFuture.allOf(started.toArray(CompletableFuture<?>[]::new));
            });
        }
        return done.thenApply(
                last -> calls.stream().map(CompletableFuture::join).toList());
    }
}
