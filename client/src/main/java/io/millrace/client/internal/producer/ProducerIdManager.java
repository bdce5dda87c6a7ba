package io.millrace.client.internal.producer;

import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.protocol.v1.InitProducerRequest;
import io.millrace.protocol.v1.MessageServiceGrpc;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The producer id that the cluster assigned to a producer. It is requested when the first batch is sent. Thread-safe.
 */
final class ProducerIdManager {
    private final RetryingCaller caller;
    private final Duration attemptTimeout;
    private @Nullable CompletableFuture<Long> id;

    ProducerIdManager(RetryingCaller caller, Duration attemptTimeout) {
        this.caller = caller;
        this.attemptTimeout = attemptTimeout;
    }

    /**
     * Returns the producer id, and requests one if necessary. After a failure, the next call sends a new request.
     *
     * @param exhaustedId an id that can no longer be used; if it is the current id, a new one is requested
     * @param timeout the timeout of a new request; it does not apply to a request that is already in flight
     */
    CompletableFuture<Long> get(long exhaustedId, Duration timeout) {
        CompletableFuture<Long> request = new CompletableFuture<>();
        synchronized (this) {
            CompletableFuture<Long> current = id;
            if (current != null
                    && !current.isCompletedExceptionally()
                    && !(current.isDone() && current.join() == exhaustedId)) {
                return current;
            }
            id = request;
        }
        Futures.onComplete(
                // Safe to retry: a lost response only wastes an id.
                caller.call(new RetryingCaller.Request<>(
                        MessageServiceGrpc.getInitProducerMethod(),
                        InitProducerRequest.getDefaultInstance(),
                        RetryingCaller.Route.AnyBroker.ANY,
                        true,
                        attemptTimeout,
                        timeout)),
                reply -> request.complete(reply.message().getProducerId()),
                request::completeExceptionally);
        return request;
    }
}
