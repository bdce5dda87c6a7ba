package io.millrace.broker.listener.sqs;

import io.millrace.broker.listener.net.http1.Http1Request;
import io.millrace.broker.listener.net.http1.Http1Response;
import java.util.Optional;

/** An encoding of SQS's requests and responses in HTTP. The actions see only their records, in every protocol. */
sealed interface SqsProtocol permits JsonProtocol, QueryProtocol {
    /** Recognizes a request of SQS by its head, because the body is not read before authentication. */
    static Optional<SqsProtocol> of(Http1Request head) {
        if (JsonProtocol.matches(head)) {
            return Optional.of(JsonProtocol.INSTANCE);
        }
        return QueryProtocol.matches(head) ? Optional.of(QueryProtocol.INSTANCE) : Optional.empty();
    }

    /** Returns the name of the action, or the empty string. It decodes no body, so an event loop may call it. */
    String actionOf(Http1Request head, byte[] body);

    /**
     * Parses the request of an action.
     *
     * @param type a record; see {@link SqsJson}
     * @throws SqsException if the request is malformed
     */
    <Q> Q read(String action, Http1Request head, byte[] body, Class<Q> type);

    /** @param result the response record of the action, or {@link SqsAction#NO_RESULT} */
    Http1Response success(String action, Object result, String requestId);

    Http1Response failure(SqsException failure, String requestId);
}
