package io.millrace.client.internal.producer;

import io.millrace.client.internal.network.Calls;
import io.millrace.client.internal.network.Futures;
import io.millrace.protocol.v1.InitProducerRequest;
import io.millrace.protocol.v1.MessageServiceGrpc;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The producer id that the cluster assigned to a producer. It is requested when the first batch is sent. Thread-safe.
 */
final class ProducerIdentity {
    private final Calls calls;
    private final Duration attemptTimeout;
    private @Nullable CompletableFuture<Long> id;

    ProducerIdentity(Calls calls, Duration attemptTimeout) {
        this.calls = calls;
        this.attemptTimeout = attemptTimeout;
    }

    /**
     * Returns the producer id, and requests one if necessary. After a failure, the next call sends a new request.
     *
     * @param exhausted an id that can no longer be used; if it is the current id, a new one is requested
     * @param timeout the timeout of a new request; it does not apply to a request that is already in flight
     */
    CompletableFuture<Long> get(long exhausted, Duration timeout) {
        CompletableFuture<Long> asked = new CompletableFuture<>();
        synchronized (this) {
            CompletableFuture<Long> known = id;
            if (known != null && !known.isCompletedExceptionally() && !(known.isDone() && known.join() == exhausted)) {
                return known;
            }
            id = asked;
        }
        Futures.then(
                // Safe to retry: a lost response only wastes an id.
                calls.call(new Calls.Request<>(
                        MessageServiceGrpc.getInitProducerMethod(),
                        InitProducerRequest.getDefaultInstance(),
                        Calls.Route.AnyBroker.ANY,
                        true,
                        attemptTimeout,
                        timeout)),
                reply -> asked.complete(reply.message().getProducerId()),
                asked::completeExceptionally);
        return asked;
    }
}
