package io.millrace.client.internal.producer;

import io.millrace.client.internal.network.Calls;
import io.millrace.client.internal.network.Futures;
import io.millrace.protocol.v1.InitProducerRequest;
import io.millrace.protocol.v1.MessageServiceGrpc;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** The id that the cluster gave a producer; asked for when the first batch is sent. Thread-safe. */
final class ProducerIdentity {
    private final Calls calls;
    private final Duration attemptTimeout;
    private @Nullable CompletableFuture<Long> id;

    ProducerIdentity(Calls calls, Duration attemptTimeout) {
        this.calls = calls;
        this.attemptTimeout = attemptTimeout;
    }

    /**
     * The id, or the failure to get one; after a failure the next call asks again.
     *
     * @param exhausted an id that is of no use any more: another one is got then
     * @param timeout for getting one, unless somebody else has asked before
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
                // An attempt without an answer costs an id, of which there are enough.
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
