package io.millrace.protocol.net;

import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.SelectableChannel;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * A single-threaded event loop for non-blocking channels. It calls each channel when the channel is ready, and closes
 * all channels when it stops. Nothing that runs on the loop may block.
 */
public final class EventLoop implements Closeable {
    /**
     * A periodic task of the loop.
     *
     * @param millis the delay between two runs
     */
    public record Tick(long millis, Runnable work) {
        public static final Tick NONE = new Tick(TimeUnit.HOURS.toMillis(1), () -> {});
    }

    private static final int READ_BUFFER_BYTES = 256 * 1024;

    private final Selector selector;
    private final ByteBuffer readBuffer = ByteBuffer.allocateDirect(READ_BUFFER_BYTES);
    private final Tick tick;
    private final Consumer<Throwable> onError;
    private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();

    private volatile boolean started;
    private volatile boolean closed;

    /**
     * Creates a loop that is not running yet; see {@link #start}.
     *
     * @param onError receives the exceptions of channels and tasks
     */
    public EventLoop(Tick tick, Consumer<Throwable> onError) throws IOException {
        this.selector = Selector.open();
        this.tick = tick;
        this.onError = onError;
    }

    /** Starts the loop on a new daemon thread. */
    public void start(String threadName) {
        Thread thread = new Thread(this::run, threadName);
        thread.setDaemon(true);
        started = true;
        thread.start();
    }

    /** Registers a non-blocking channel. Call it on the loop's thread, or before the loop starts. */
    public SelectionKey register(SelectableChannel channel, int interestOps, ChannelHandler handler)
            throws ClosedChannelException {
        return channel.register(selector, interestOps, handler);
    }

    /** Returns the read buffer that all channels share. A channel must consume all that it reads before it returns. */
    public ByteBuffer readBuffer() {
        return readBuffer;
    }

    /** Runs a task on the loop's thread. Thread-safe. */
    public void execute(Runnable task) {
        tasks.add(task);
        selector.wakeup();
    }

    /** Stops the loop and closes all channels asynchronously. Thread-safe. */
    @Override
    public void close() {
        closed = true;
        selector.wakeup();
        if (!started) {
            ChannelHandler.closeQuietly(selector);
        }
    }

    private void run() {
        try {
            long nextTickMillis = nowMillis();
            while (!closed) {
                selector.select(this::onReady, Math.max(1, nextTickMillis - nowMillis()));
                for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
                    runSafely(task);
                }
                if (nowMillis() >= nextTickMillis) {
                    runSafely(tick.work());
                    nextTickMillis = nowMillis() + tick.millis();
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException("The selector failed; closing all connections of this event loop", e);
        } finally {
            List.copyOf(selector.keys()).forEach(key -> runSafely(((ChannelHandler) key.attachment())::close));
            ChannelHandler.closeQuietly(selector);
        }
    }

    /** Runs a task and reports its failure. A failure must not stop the loop, because all channels depend on it. */
    private void runSafely(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) {
            onError.accept(e);
        }
    }

    private void onReady(SelectionKey key) {
        ChannelHandler channel = (ChannelHandler) key.attachment();
        try {
            channel.onReady();
        } catch (IOException | RuntimeException | Error e) {
            onError.accept(e);
            runSafely(channel::close);
        }
    }

    private static long nowMillis() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }
}
