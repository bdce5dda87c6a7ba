package io.millrace.client.internal.producer;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * A result of a producer, or a stage that depends on one. Results are delivered in order, so a callback that waits for
 * a later result would wait for itself. Such a wait throws {@link IllegalStateException} instead, except for the
 * results of the callback's own sends; see {@link NestedCallback}.
 */
class ProducerFuture<T> extends CompletableFuture<T> {
    private final DefaultProducer producer;

    private final @Nullable CallbackInvocation sender;

    ProducerFuture(DefaultProducer producer) {
        this(producer, CallbackInvocation.current());
    }

    private ProducerFuture(DefaultProducer producer, @Nullable CallbackInvocation sender) {
        this.sender = sender;
        this.producer = producer;
    }

    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
        return new ProducerFuture<>(producer, null); // A stage can also depend on the results of other senders.
    }

    @Override
    public T join() {
        checkMayWait();
        return super.join();
    }

    @Override
    public T get() throws InterruptedException, ExecutionException {
        checkMayWait();
        return super.get();
    }

    @Override
    public T get(long timeout, TimeUnit unit) throws InterruptedException, ExecutionException, TimeoutException {
        checkMayWait();
        return super.get(timeout, unit);
    }

    private void checkMayWait() {
        boolean isOwnSend = sender != null && sender == CallbackInvocation.current();
        if (!isDone() && !isOwnSend) {
            producer.checkNotInCallback();
        }
    }
}
