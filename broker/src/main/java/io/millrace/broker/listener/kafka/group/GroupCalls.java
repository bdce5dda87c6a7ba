package io.millrace.broker.listener.kafka.group;

import io.millrace.broker.api.request.AccessControl;
import io.millrace.broker.api.request.RequestContext;
import io.millrace.broker.classic.ClassicCommand;
import io.millrace.broker.classic.ClassicError;
import io.millrace.broker.error.ApiError;
import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.shaded.kafka.common.acl.AclOperation;
import io.millrace.shaded.kafka.common.errors.RetriableException;
import io.millrace.shaded.kafka.common.protocol.Errors;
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
import org.jspecify.annotations.Nullable;

/** The steps that the group handlers share: calling the API, and choosing Kafka's error code for a failure. */
final class GroupCalls {
    /** All clients share the broker's limit on pending requests, so one request must not use it up. */
    static final int IN_FLIGHT_MAX = 128;

    private static final Duration WAITING_TIMEOUT = Duration.ofSeconds(30);

    private GroupCalls() {}

    /** Calls an operation, which may throw or fail, and converts either outcome to a response. */
    static <T, R> CompletionStage<R> call(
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
     * The calls that have to wait share one deadline.
     */
    static <K, R> CompletionStage<List<R>> each(
            RequestContext caller, Stream<K> keys, BiFunction<K, RequestContext, CompletionStage<R>> call) {
        long deadlineNanos = System.nanoTime() + WAITING_TIMEOUT.toNanos();
        List<K> all = keys.toList();
        List<CompletableFuture<R>> calls = new ArrayList<>();
        CompletionStage<Void> done = CompletableFuture.completedFuture(null);
        for (int from = 0; from < all.size(); from += IN_FLIGHT_MAX) {
            List<K> part = all.subList(from, Math.min(all.size(), from + IN_FLIGHT_MAX));
            done = done.thenCompose(previous -> {
                long remainingMillis = TimeUnit.NANOSECONDS.toMillis(deadlineNanos - System.nanoTime());
                RequestContext context =
                        calls.isEmpty() ? caller : caller.withTimeoutMillis(Math.max(1, remainingMillis));
                List<CompletableFuture<R>> started = part.stream()
                        .map(key -> call.apply(key, context).toCompletableFuture())
                        .toList();
                calls.addAll(started);
                return CompletableFuture.allOf(started.toArray(CompletableFuture<?>[]::new));
            });
        }
        return done.thenApply(
                last -> calls.stream().map(CompletableFuture::join).toList());
    }

    /**
     * Returns the code for an error of a whole group. Every temporary failure becomes NOT_COORDINATOR, because that is
     * the only retriable code that all clients accept in all group responses.
     */
    static short code(ApiError error) {
        if (error instanceof ApiError.InvalidRequest invalid && invalid.field().equals("group")) {
            return Errors.INVALID_GROUP_ID.code();
        } else if (error instanceof ApiError.FencedMemberEpoch) {
            return Errors.STALE_MEMBER_EPOCH.code();
        }
        Errors mapped = KafkaErrors.of(error);
        return (mapped.exception() instanceof RetriableException ? Errors.NOT_COORDINATOR : mapped).code();
    }

    /** Returns a bit for each operation that the caller may perform on the group (KIP-430). */
    static int authorizedOperations(AccessControl access, String group, KafkaRequest request) {
        return Stream.of(Operation.READ, Operation.DELETE, Operation.DESCRIBE)
                .filter(operation -> access.allows(request.context(), operation, Resource.group(group)))
                .mapToInt(
                        operation -> 1 << AclOperation.valueOf(operation.name()).code())
                .sum();
    }

    static short code(ClassicError error) {
        return Errors.valueOf(error.name()).code();
    }

    static ClassicCommand.Identity identity(String memberId, @Nullable String instanceId) {
        return new ClassicCommand.Identity(memberId, orEmpty(instanceId));
    }

    static String orEmpty(@Nullable String text) {
        return text == null ? "" : text;
    }

    static @Nullable String orNull(String text) {
        return text.isEmpty() ? null : text;
    }
}
