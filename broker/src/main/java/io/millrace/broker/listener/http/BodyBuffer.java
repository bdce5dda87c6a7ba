package io.millrace.broker.listener.http;

import akka.util.ByteString;
import io.millrace.common.net.ReceiveMemoryPool;
import io.millrace.errors.RequestError;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;

/**
 * One HTTP request body while it arrives. It is charged to a {@link ReceiveMemoryPool}, and takes no more data while it
 * waits for its admission. That wait does not count against its timeout. One thread appends at a time.
 */
final class BodyBuffer implements AutoCloseable {
    private static final Executor AFTER_TICK =
            CompletableFuture.delayedExecutor(ReceiveMemoryPool.TICK.toNanos(), TimeUnit.NANOSECONDS, Runnable::run);

    private final ReceiveMemoryPool pool;
    private final ReceiveMemoryPool.Account account;
    private final int lengthMax;
    private final Consumer<Throwable> abort;
    private final Executor executor;
    private volatile CompletableFuture<Void> admitted = new CompletableFuture<>();
    private volatile boolean closed;
    private byte[] bytes = new byte[0];
    private int size;

    /**
     * Creates a buffer, and starts its timeout.
     *
     * @param lengthMax the declared length, or the size limit of a chunked body
     * @param abort fails the stream of the body; called on any thread
     */
    BodyBuffer(
            ReceiveMemoryPool pool,
            Object holder,
            int lengthMax,
            Duration timeout,
            Consumer<Throwable> abort,
            Executor executor) {
        this.executor = executor;
        this.pool = pool;
        this.lengthMax = lengthMax;
        this.abort = abort;
        this.account =
                pool.openForFrames(() -> holder, new ReceiveMemoryPool.Sender(), this::onEvicted, this::onAdmitted);
        AFTER_TICK.execute(() -> tick(timeout));
    }

    /**
     * Adds a chunk. The stage completes when the next one may be read. A waiting chunk is not charged, like those in
     * Akka's own buffers: the port's connection limit bounds them.
     */
    CompletionStage<BodyBuffer> append(ByteString chunk) {
        int needed = size + chunk.size();
        if (needed > bytes.length) {
            CompletableFuture<Void> admission = new CompletableFuture<>();
            admitted = admission;
            int capacity = Math.min(2 * needed, account.requestBuffer(lengthMax, needed));
            if (account.isWaiting()) {
                return admission.thenComposeAsync(done -> append(chunk), executor);
            }
            account.charge(capacity - bytes.length);
            bytes = Arrays.copyOf(bytes, capacity);
        }
        account.onProgress(chunk.size());
        // Copied, because a body of one-byte chunks would otherwise take many times its size.
        chunk.asByteBuffer().get(bytes, size, chunk.size());
        size = needed;
        return CompletableFuture.completedFuture(this);
    }

    ByteString content() {
        return ByteString.fromArray(bytes, 0, size);
    }

    private void tick(Duration remaining) {
        if (closed) {
            return;
        }
        pool.tick(System.nanoTime());
        Duration left = account.isWaiting() ? remaining : remaining.minus(ReceiveMemoryPool.TICK);
        if (left.toNanos() > 0) {
            AFTER_TICK.execute(() -> tick(left));
        } else {
            abort.accept(new TimeoutException());
        }
    }

    private void onAdmitted() {
        admitted.complete(null);
    }

    private void onEvicted() {
        admitted.complete(null); // The stream sees its failure only after the pending chunk.
        abort.accept(new RequestError.Overloaded("too many request bodies are being received", pool.bytesMax())
                .asException());
    }

    /** Also drops the bytes, because the timer refers to this object until its next tick. */
    @Override
    public void close() {
        closed = true;
        bytes = new byte[0];
        account.close();
    }
}
