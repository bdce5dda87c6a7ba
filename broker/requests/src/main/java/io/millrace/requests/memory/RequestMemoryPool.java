package io.millrace.requests.memory;

import io.millrace.errors.RequestError;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.function.LongSupplier;

/**
 * The limit on each connection's produce requests that wait for their partition. The partition gateway enforces the
 * limit across all connections. Thread-safe.
 */
public final class RequestMemoryPool {
    private final LongSupplier connectionBytesMax;

    /** The bytes held by each connection. Connections that hold none are absent. */
    private final ConcurrentMap<String, Long> connections = new ConcurrentHashMap<>();

    /** Creates a pool. The limit is read for each request. */
    public RequestMemoryPool(LongSupplier connectionBytesMax) {
        this.connectionBytesMax = connectionBytesMax;
    }

    /**
     * Reserves memory for a request.
     *
     * @throws io.millrace.errors.ApiException OVERLOADED if the connection would exceed its limit
     */
    public void reserve(String connection, long bytes) {
        long limit = connectionBytesMax.getAsLong();
        connections.compute(connection, (key, held) -> {
            long total = (held == null ? 0 : held) + bytes;
            if (total > limit) {
                throw new RequestError.Overloaded(
                                "too many bytes are pending on this connection (millrace.client.connection-bytes)",
                                limit)
                        .asException();
            }
            return total == 0 ? null : total;
        });
    }

    /** Releases the memory of a successful {@link #reserve}. */
    public void release(String connection, long bytes) {
        connections.computeIfPresent(connection, (key, held) -> held == bytes ? null : held - bytes);
    }
}
