package io.millrace.broker.listener.grpc.transport;

import java.util.ArrayDeque;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The complete messages of one call that its service has not taken yet.
 *
 * <p>The queue withholds their bytes from the stream's flow-control window, which slows down the client. The bytes of a
 * partial message are not withheld, so a message may be larger than the window. A call therefore buffers at most one
 * window and one message.
 *
 * <p>Thread-safe, for one producer and one consumer.
 */
final class RequestQueue {
    private static final CompletableFuture<Void> READY = CompletableFuture.completedFuture(null);

    private final Queue<RequestMessage> messages = new ArrayDeque<>(1);
    private long queuedBytes;
    private long withheldBytes;
    private boolean ended;
    private boolean cancelled;
    private @Nullable CompletableFuture<Void> waiter;

    void add(RequestMessage message) {
        synchronized (this) {
            messages.add(message);
            queuedBytes += message.wireBytes();
        }
        wakeConsumer();
    }

    /** Records that the client has sent its last message. */
    void end() {
        synchronized (this) {
            ended = true;
        }
        wakeConsumer();
    }

    /** Drops all messages, because the call has ended. */
    void cancel() {
        synchronized (this) {
            cancelled = true;
            messages.clear();
            queuedBytes = 0;
        }
        wakeConsumer();
    }

    /** Returns a future that completes when {@link #take} may be called. */
    synchronized CompletableFuture<Void> whenReady() {
        if (isReady()) {
            return READY;
        }
        waiter = new CompletableFuture<>();
        return waiter;
    }

    /**
     * Removes the next message. Returns empty after the last one.
     *
     * @throws CancellationException if the call has ended
     */
    synchronized Optional<RequestMessage> take() {
        if (cancelled) {
            throw new CancellationException("The call has ended");
        }
        RequestMessage message = messages.poll();
        queuedBytes -= message == null ? 0 : message.wireBytes();
        return Optional.ofNullable(message);
    }

    synchronized boolean isEmpty() {
        return messages.isEmpty();
    }

    /** Returns the bytes that could be returned to the flow-control window now. */
    synchronized long returnableBytes() {
        return Math.max(0, withheldBytes - queuedBytes);
    }

    /** Counts newly received bytes, and returns the bytes that the caller must return to the flow-control window. */
    synchronized int updateWindow(int receivedBytes) {
        withheldBytes += receivedBytes;
        long returned = returnableBytes();
        withheldBytes -= returned;
        return (int) returned;
    }

    private synchronized boolean isReady() {
        return !messages.isEmpty() || ended || cancelled;
    }

    private void wakeConsumer() {
        CompletableFuture<Void> waiting;
        synchronized (this) {
            if (!isReady()) {
                return; // the consumer has already taken the new message, and waits for the next one
            }
            waiting = waiter;
            waiter = null;
        }
        if (waiting != null) {
            waiting.complete(null);
        }
    }
}
