package io.millrace.broker.listener.kafka.request;

import io.millrace.errors.ApiError;
import io.millrace.requests.fetch.ReadContext;
import io.millrace.requests.memory.RequestBudget;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.produce.WriteContext;
import io.millrace.requests.request.RequestContext;
import io.millrace.shaded.kafka.common.message.RequestHeaderData;
import io.millrace.shaded.kafka.common.protocol.Message;
import io.millrace.shaded.kafka.common.protocol.ObjectSerializationCache;
import java.net.InetSocketAddress;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The header of a request, and its handler's access to the connection. Thread-safe. */
public final class KafkaRequest {
    /** An entry of a few bytes can have a message of a thousand, so further entries get only their error code. */
    public static final int ERROR_MESSAGES_MAX = 1_000;

    private static final int SMALL_RESULT_BYTES = 64;

    private final RequestHeaderData header;
    private final ConnectionResources resources;
    private final RequestBudget.Charge memory;
    private final Function<Throwable, ApiError> errors;
    private final Consumer<String> closer;
    private final CompletableFuture<Void> written = new CompletableFuture<>();
    private final AtomicInteger errorMessages = new AtomicInteger();
    private final AtomicLong throttleMillis = new AtomicLong();
    private volatile boolean responseOmitted;

    /**
     * Creates a request.
     *
     * @param errors converts and counts a failure
     * @param closer closes the connection
     */
    public KafkaRequest(
            RequestHeaderData header,
            ConnectionResources resources,
            RequestBudget.Charge memory,
            Function<Throwable, ApiError> errors,
            Consumer<String> closer) {
        this.header = header;
        this.resources = resources;
        this.memory = memory;
        this.errors = errors;
        this.closer = closer;
    }

    public short version() {
        return header.requestApiVersion();
    }

    /** Returns the unescaped client id, which is empty if the client sent none. */
    public String clientId() {
        return Objects.requireNonNullElse(header.clientId(), "");
    }

    public InetSocketAddress clientAddress() {
        return context().connection().remoteAddress();
    }

    /** Returns the caller, without a deadline. */
    public RequestContext context() {
        return resources.caller(clientId());
    }

    /** Returns the caller with the timeout from a request. A value that is not positive selects the default. */
    public RequestContext context(long timeoutMillis) {
        return timeoutMillis > 0 ? context().withTimeoutMillis(timeoutMillis) : context();
    }

    /** Returns the connection's writes. They continue after a disconnect, because acks=0 clients do not wait. */
    public WriteContext writes() {
        return resources.writes();
    }

    /** Returns the connection's reads, which a disconnect cancels. */
    public ReadContext reads() {
        ReadContext reads = resources.reads();
        reads.setClientId(clientId());
        return reads;
    }

    /** Returns the account of {@link #reads}, which a disconnect closes. */
    public ResponseMemoryPool.Account responseMemory() {
        return resources.responseMemory();
    }

    /** Returns the charge for this request, to which a handler adds what the request's size does not bound. */
    public RequestBudget.Charge memory() {
        return memory;
    }

    /**
     * Charges the result of one entry, if it is a part of the response. A few bytes can ask for a large result.
     *
     * @throws io.millrace.errors.ApiException if it does not fit, in which case the caller must drop it
     */
    public <R> R keep(R result) {
        if (result instanceof Message part) {
            // The objects take about twice their encoded size. The request's fields have paid for a small result.
            int encodedBytes = part.size(new ObjectSerializationCache(), version());
            if (encodedBytes > SMALL_RESULT_BYTES) {
                memory.acquire(2L * encodedBytes);
            }
        }
        return result;
    }

    /** Returns whether the connection has closed, so that further work on this request is useless. */
    public boolean isAbandoned() {
        return responseMemory().isClosed();
    }

    public ConnectionState connectionState() {
        return resources.state();
    }

    /** Runs an action once, when the response has been written, omitted or discarded. It must not block. */
    public void onResponseWritten(Runnable action) {
        var _ = written.thenRun(action);
    }

    /** Sends no response, as for acks=0. The request is still in flight until the handler's stage completes. */
    public void omitResponse() {
        responseOmitted = true;
    }

    /**
     * Closes the connection now. Requests that have not started are dropped.
     *
     * @param reason for the log; text from the client must already be escaped
     */
    public void closeConnection(String reason) {
        closer.accept(reason);
    }

    /** Converts a failure to its error, and counts it. An unexpected exception is logged. */
    public ApiError error(Throwable thrown) {
        return errors.apply(thrown);
    }

    /** Returns the error message for one entry of the response, or null if the response has too many already. */
    public @Nullable String entryMessage(Supplier<@Nullable String> message) {
        return errorMessages.incrementAndGet() <= ERROR_MESSAGES_MAX ? message.get() : null;
    }

    /** Reports at least this throttle time in the response, and delays the connection's next request. */
    public void throttle(long millis) {
        throttleMillis.accumulateAndGet(millis, Math::max);
    }

    public long throttleMillis() {
        return throttleMillis.get();
    }

    public boolean isResponseOmitted() {
        return responseOmitted;
    }

    /** Runs the actions of {@link #onResponseWritten}. Only the connection calls this. */
    public void markResponseWritten() {
        written.complete(null);
    }
}
