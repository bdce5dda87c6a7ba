package io.millrace.broker.listener.sqs;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.millrace.broker.listener.net.http1.Http1Request;
import io.millrace.broker.listener.net.http1.Http1Response;
import io.netty.handler.codec.http.HttpMethod;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * The older protocol of SQS. A request is a {@link QueryForm}, in the body or in the URL. A response is
 * {@link QueryXml}.
 */
enum QueryProtocol implements SqsProtocol {
    INSTANCE;

    private static final Pattern ACTION = Pattern.compile("(^|&)Action=");
    private static final Pattern ROOT_OR_QUEUE = Pattern.compile("/([0-9]++/[^/]++/?)?");

    /** A proxy can add a prefix. */
    private static final Pattern QUEUE = Pattern.compile("/[0-9]++/[^/]++/?$");

    private static final Set<String> ONLY_AT_ROOT = Set.of("CreateQueue", "ListQueues");

    /** An unsigned form counts only at the paths of SQS, because curl also sends this content type to the HTTP API. */
    static boolean matches(Http1Request head) {
        boolean isPost = head.method().equals(HttpMethod.POST);
        boolean isForm = isPost && head.mediaType().equals("application/x-www-form-urlencoded");
        return (isPost || head.method().equals(HttpMethod.GET))
                && (SqsSignature.isPresent(head)
                        || ACTION.matcher(head.rawQuery()).find()
                        || (isForm && ROOT_OR_QUEUE.matcher(head.rawPath()).matches()));
    }

    @Override
    public String actionOf(Http1Request head, byte[] body) {
        return QueryForm.actionIn(head.rawQuery().getBytes(ISO_8859_1))
                .or(() -> QueryForm.actionIn(body))
                .orElse("");
    }

    /** A request without a {@code QueueUrl} is for the queue to whose URL it was sent. */
    @Override
    public <Q> Q read(String action, Http1Request head, byte[] body, Class<Q> type) {
        ObjectNode request = new QueryForm(action, head.rawQuery(), body).toTree(type);
        if (QUEUE.matcher(head.rawPath()).find()) {
            if (ONLY_AT_ROOT.contains(action)) {
                throw SqsError.INVALID_ACTION.exception(
                        action + " is not valid at the URL of a queue. Send it to the endpoint's own URL.");
            }
            request.putIfAbsent("QueueUrl", request.textNode(head.rawPath()));
        }
        return SqsJson.read(request, type);
    }

    @Override
    public Http1Response success(String action, Object result, String requestId) {
        return response(200, QueryXml.ofResult(action, result, requestId));
    }

    @Override
    public Http1Response failure(SqsException failure, String requestId) {
        return response(failure.error().status(), QueryXml.ofError(failure, requestId));
    }

    /** A cache could otherwise repeat the response to a GET request. */
    private static Http1Response response(int status, byte[] xml) {
        return Http1Response.of(status, "text/xml; charset=UTF-8", xml).withHeader("Cache-Control", "no-store");
    }
}
