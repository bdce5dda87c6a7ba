package io.millrace.broker.listener.grpc;

import akka.grpc.javadsl.Metadata;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.headers.RawHeader;
import io.millrace.requests.request.RequestContext;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;

/**
 * The source of a gRPC call's {@link RequestContext}. Akka gRPC passes only a request's headers to a service, so an
 * internal header refers to the context of the open call. Thread-safe.
 */
final class CallContexts {
    private static final String HEADER = "millrace-caller";
    private static final Pattern TIMEOUT = Pattern.compile("[0-9]{1,8}[HMSmun]");
    private static final Map<String, RequestContext> OPEN_CALLS = new ConcurrentHashMap<>();
    private static final AtomicLong LAST_CALL_ID = new AtomicLong();

    private CallContexts() {}

    /** Adds the internal header, and removes any that the client sent. Every request must pass through here. */
    static HttpRequest attach(HttpRequest request, RequestContext caller, CompletionStage<Void> callEnded) {
        String call = Long.toString(LAST_CALL_ID.incrementAndGet());
        OPEN_CALLS.put(call, caller);
        var _ = callEnded.thenRun(() -> OPEN_CALLS.remove(call));
        return request.removeHeader(HEADER).addHeader(RawHeader.create(HEADER, call));
    }

    /**
     * Returns the context of a call.
     *
     * @throws CancellationException if the call has already ended
     */
    static RequestContext of(Metadata call) {
        RequestContext context = call.getText(HEADER)
                .map(OPEN_CALLS::get)
                .orElseThrow(() -> new CancellationException("The call has ended"));
        return call.getText("grpc-timeout")
                .flatMap(CallContexts::parseMillis)
                .map(context::withTimeoutMillis)
                .orElse(context);
    }

    /** Parses a gRPC timeout, which is at most eight digits and a unit. Returns empty for anything else. */
    static Optional<Long> parseMillis(String text) {
        if (!TIMEOUT.matcher(text).matches()) {
            return Optional.empty();
        }
        long amount = Long.parseLong(text.substring(0, text.length() - 1));
        return Optional.of(
                switch (text.charAt(text.length() - 1)) {
                    case 'H' -> amount * 3_600_000;
                    case 'M' -> amount * 60_000;
                    case 'S' -> amount * 1_000;
                    case 'm' -> amount;
                    case 'u' -> amount / 1_000;
                    default -> amount / 1_000_000;
                });
    }
}
