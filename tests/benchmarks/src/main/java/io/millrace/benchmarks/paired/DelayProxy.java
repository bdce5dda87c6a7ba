package io.millrace.benchmarks.paired;

import java.io.IOException;
import java.io.InputStream;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * A TCP proxy that delays all bytes in both directions, for kernels without netem. It keeps reading while earlier bytes
 * wait, so the delay does not limit the throughput. TCP's own acknowledgements are not delayed. Thread-safe.
 */
final class DelayProxy implements AutoCloseable {
    private static final int CHUNK_BYTES_MAX = 128 << 10;

    /** Per connection and direction. Only a stalled receiver lets this many reads accumulate. */
    private static final int CHUNKS_MAX = 1_024;

    /** The bytes of one read, or none at the end of the stream. */
    private record Chunk(ByteBuffer bytes, long dueNanos) {}

    private final List<ServerSocket> listeners = new CopyOnWriteArrayList<>();
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private volatile Duration delay = Duration.ZERO;

    /** Sets the one-way delay of all connections, including open ones. */
    void setDelay(Duration oneWay) {
        delay = oneWay;
    }

    /** Forwards the connections to {@code address} to {@code target}, and returns the bound port. */
    int forward(SocketAddress address, SocketAddress target) throws IOException {
        ServerSocket listener = new ServerSocket();
        listeners.add(listener);
        listener.bind(address);
        threads.execute(() -> {
            try {
                while (true) {
                    Socket caller = listener.accept();
                    threads.execute(() -> connect(caller, target));
                }
            } catch (IOException e) {
                // The proxy is closed.
            }
        });
        return listener.getLocalPort();
    }

    private void connect(Socket caller, SocketAddress target) {
        try (caller;
                Socket callee = new Socket()) {
            callee.connect(target);
            threads.execute(() -> copy(callee, caller));
            copy(caller, callee);
        } catch (IOException e) {
            // The target is not listening yet, and the caller will retry.
        }
    }

    private void copy(Socket source, Socket sink) {
        BlockingQueue<Chunk> chunks = new ArrayBlockingQueue<>(CHUNKS_MAX);
        Future<?> reader = threads.submit(() -> read(source, chunks));
        try (source;
                sink) {
            sink.setTcpNoDelay(true);
            for (Chunk chunk = chunks.take(); chunk.bytes().hasRemaining(); chunk = chunks.take()) {
                while (chunk.dueNanos() - System.nanoTime() > 0) {
                    LockSupport.parkNanos(chunk.dueNanos() - System.nanoTime());
                }
                sink.getOutputStream().write(chunk.bytes().array());
            }
        } catch (IOException | InterruptedException e) {
            reader.cancel(true);
        }
    }

    private @Nullable Void read(Socket source, BlockingQueue<Chunk> chunks) throws InterruptedException {
        byte[] buffer = new byte[CHUNK_BYTES_MAX];
        try {
            InputStream in = source.getInputStream();
            for (int count = in.read(buffer); count > 0; count = in.read(buffer)) {
                long dueNanos = System.nanoTime() + delay.toNanos();
                chunks.put(new Chunk(ByteBuffer.wrap(Arrays.copyOf(buffer, count)), dueNanos));
            }
        } catch (IOException e) {
            // A reset ends the stream too.
        }
        chunks.put(new Chunk(ByteBuffer.allocate(0), 0));
        return null;
    }

    @Override
    public void close() throws IOException {
        for (ServerSocket listener : listeners) {
            listener.close();
        }
        threads.shutdownNow();
    }
}
