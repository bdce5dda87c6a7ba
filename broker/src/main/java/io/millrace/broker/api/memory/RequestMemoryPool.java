package io.millrace.broker.api.memory;

import io.millrace.broker.error.ApiError;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * The memory budget for incoming produce requests, limited per connection and in total. A message is accounted for from
 * its first byte, before any of it is buffered, until its call has a response. In a stream, which responds to each
 * message separately, it is accounted for until it has fully arrived. After that, {@code WriteContext} accounts for it
 * in a second pool. Thread-safe.
 */
public final class RequestMemoryPool {
    private final LongSupplier connectionBytesMax;
    private final LongSupplier bytesMax;
    private final AtomicLong bytes = new AtomicLong();
    /** The bytes held by each connection. Connections that hold none are absent. */
    private final ConcurrentMap<String, Long> connections = new ConcurrentHashMap<>();

    /** Creates a pool. Both limits are read for each message. */
    public RequestMemoryPool(LongSupplier connectionBytesMax, LongSupplier bytesMax) {
        this.connectionBytesMax = connectionBytesMax;
        this.bytesMax = bytesMax;
    }

    /** Opens a lease for one call. */
    public Lease open(String connection) {
        return new Lease(connection);
    }

    public long bytes() {
        return bytes.get();
    }

    private void acquire(String connection, long size) {
        if (size == 0) {
            return;
        }
        long connectionLimit = connectionBytesMax.getAsLong();
        long totalLimit = bytesMax.getAsLong();
        connections.compute(connection, (key, held) -> {
            long before = held == null ? 0 : held;
            if (before + size > connectionLimit) {
                throw new ApiError.Overloaded("too many bytes are pending on this connection", connectionLimit)
                        .asException();
            }
            long all = bytes.get();
            while (all + size <= totalLimit && !bytes.compareAndSet(all, all + size)) {
                all = bytes.get();
            }
            if (all + size > totalLimit) {
                throw new ApiError.Overloaded("too many bytes are pending on this broker", totalLimit).asException();
            }
            return before + size;
        });
    }

    private void release(String connection, long size) {
        if (size > 0) {
            bytes.addAndGet(-size);
            connections.computeIfPresent(connection, (key, held) -> held == size ? null : held - size);
        }
    }

    /** The memory held by one call. */
    public final class Lease {
        private final String connection;
        private long incomplete;
        private long complete;
        private boolean responded;

        private Lease(String connection) {
            this.connection = connection;
        }

        /**
         * Reserves memory for a message that starts to arrive.
         *
         * @throws io.millrace.broker.error.ApiException OVERLOADED if there is not enough
         */
        public synchronized void reserve(long size) {
            acquire(connection, size);
            incomplete += size;
        }

        /** Records that the message has fully arrived and was passed on. */
        public synchronized void onMessageComplete() {
            if (responded) {
                release(connection, incomplete);
            } else {
                complete += incomplete;
            }
            incomplete = 0;
        }

        /** Releases the memory of an incomplete message, because no more input will arrive. */
        public synchronized void onInputEnd() {
            release(connection, incomplete);
            incomplete = 0;
        }

        /** Records that the call's response has started, and releases the memory of complete messages. */
        public synchronized void onResponse() {
            responded = true;
            release(connection, complete);
            complete = 0;
        }
    }
}
