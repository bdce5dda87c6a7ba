package io.millrace.broker.listener.sqs;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.millrace.broker.listener.net.http1.Http1Request;
import io.millrace.broker.listener.net.http1.Http1Response;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.util.AsciiString;

/** The protocol of AWS's SDKs since 2024. A header names the action, and both bodies are JSON. */
enum JsonProtocol implements SqsProtocol {
    INSTANCE;

    static final AsciiString TARGET_HEADER = AsciiString.cached("x-amz-target");

    private static final String TARGET_PREFIX = "AmazonSQS.";
    private static final String CONTENT_TYPE = "application/x-amz-json-1.0";

    private record ErrorBody(
            @JsonProperty("__type") String type,
            @JsonProperty("message") String message) {}

    /** The path does not matter. */
    static boolean matches(Http1Request head) {
        return head.method().equals(HttpMethod.POST)
                && head.header(TARGET_HEADER).isPresent();
    }

    /** The target of another service keeps its prefix, so no action has that name. */
    @Override
    public String actionOf(Http1Request head, byte[] body) {
        String target = head.header(TARGET_HEADER).orElse("");
        return target.startsWith(TARGET_PREFIX) ? target.substring(TARGET_PREFIX.length()) : target;
    }

    @Override
    public <Q> Q read(String action, Http1Request head, byte[] body, Class<Q> type) {
        return SqsJson.read(body, type);
    }

    @Override
    public Http1Response success(String action, Object result, String requestId) {
        return Http1Response.of(200, CONTENT_TYPE, SqsJson.write(result));
    }

    @Override
    public Http1Response failure(SqsException failure, String requestId) {
        SqsError error = failure.error();
        var body = new ErrorBody("com.amazonaws.sqs#" + error.type(), failure.getMessage());
        return Http1Response.of(error.status(), CONTENT_TYPE, SqsJson.write(body))
                .withHeader("x-amzn-query-error", error.code() + ";" + failure.fault());
    }
}
