package io.millrace.broker.listener.kafka.request;

import io.millrace.requests.fetch.ReadContext;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.produce.WriteContext;
import io.millrace.requests.request.RequestContext;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The API contexts of one connection. Each is opened when a request first needs it. Thread-safe. */
public final class ConnectionResources {
    /** The parts of the API that open the contexts. */
    public record Factory(
            Function<RequestContext, WriteContext> writes,
            BiFunction<RequestContext, ResponseMemoryPool.Account, ReadContext> reads,
            ResponseMemoryPool responseMemory) {}

    /** The approximate heap size of a context. */
    private static final int CONTEXT_BYTES = 1 << 10;

    private final Factory factory;
    private final ConnectionState state = new ConnectionState();
    private final RequestContext caller;
    private final ResponseMemoryPool.Account responseMemory;
    /** The caller with the latest client id, which rarely changes. */
    private volatile RequestContext latestCaller;

    private @Nullable WriteContext writes;
    private @Nullable ReadContext reads;

    public ConnectionResources(Factory factory, RequestContext caller) {
        this.factory = factory;
        this.caller = caller;
        this.latestCaller = caller;
        this.responseMemory = factory.responseMemory().open(caller);
    }

    ConnectionState state() {
        return state;
    }

    RequestContext caller(String clientId) {
        RequestContext current = latestCaller.withClientId(clientId);
        latestCaller = current;
        return current;
    }

    ResponseMemoryPool.Account responseMemory() {
        return responseMemory;
    }

    synchronized WriteContext writes() {
        if (writes == null) {
            writes = factory.writes().apply(caller);
            chargeContext();
        }
        return writes;
    }

    synchronized ReadContext reads() {
        if (reads == null) {
            reads = factory.reads().apply(caller, responseMemory);
            chargeContext();
        }
        return reads;
    }

    /** An open connection can read and write even if the pool is full. The number of connections limits the excess. */
    private void chargeContext() {
        var _ = responseMemory.state().tryAdd(CONTEXT_BYTES);
    }

    /** See {@link ReadContext#shortenWait}. */
    public void shortenFetchWait() {
        reads().shortenWait();
    }

    /** Cancels the reads and releases the response memory, because the connection is closed. */
    public void closeReads() {
        // Close the account first. A read context that is opened after the check below then finds it closed.
        responseMemory.close();
        ReadContext opened;
        synchronized (this) {
            opened = reads;
        }
        if (opened != null) {
            opened.close();
        }
    }

    /** Closes the write context and the state. Call it after the last request has completed. */
    public synchronized void closeWrites() {
        state.close();
        if (writes != null) {
            writes.close();
        }
    }
}
