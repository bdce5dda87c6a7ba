package io.millrace.broker.listener.sqs;

import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.request.RequestContext;
import java.util.function.BooleanSupplier;

/**
 * The context of one call.
 *
 * @param baseUrl the scheme, host and port that the client used, without a final slash
 * @param isDisconnected whether the client's connection has closed, so that no response can reach it
 * @param memory the account for reservations of the request layer. The endpoint closes it when it has encoded the
 *     response, and the HTTP listener then charges the encoded bytes.
 * @param traceId the request's header {@code X-Amzn-Trace-Id}, or empty
 */
record SqsCall(
        RequestContext caller,
        String baseUrl,
        BooleanSupplier isDisconnected,
        ResponseMemoryPool.Account memory,
        String traceId) {

    String queueUrl(String queueName) {
        return baseUrl + "/" + SqsQueue.ACCOUNT + "/" + queueName;
    }
}
