package io.millrace.broker.listener.sqs;

import io.millrace.broker.listener.net.http1.Http1Call;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;

/**
 * An action of SQS with its handler.
 *
 * @param isChange whether it changes a queue or its messages. {@code http.read-only} forbids such an action, and in a
 *     GET request it needs a signature.
 * @param requestType a record; see {@link SqsJson}
 * @param handler returns the response record, or {@link #NO_RESULT}. It must not block. It may throw or fail with an
 *     {@link SqsException}, or with an error of the request layer.
 */
record SqsAction<Q>(
        String name, boolean isChange, Class<Q> requestType, BiFunction<Q, SqsCall, CompletionStage<?>> handler) {

    /** The response of an action that returns nothing. */
    static final Map<String, String> NO_RESULT = Map.of();

    /** Creates an action that changes nothing. Like any action, it is served in both protocols. */
    static <Q> SqsAction<Q> query(String name, Class<Q> type, BiFunction<Q, SqsCall, CompletionStage<?>> handler) {
        return new SqsAction<>(name, false, type, handler);
    }

    /** Creates an action that changes a queue or its messages. */
    static <Q> SqsAction<Q> change(String name, Class<Q> type, BiFunction<Q, SqsCall, CompletionStage<?>> handler) {
        return new SqsAction<>(name, true, type, handler);
    }

    CompletionStage<?> run(SqsProtocol protocol, Http1Call http, SqsCall call) {
        return handler.apply(protocol.read(name, http.request(), http.body(), requestType), call);
    }
}
