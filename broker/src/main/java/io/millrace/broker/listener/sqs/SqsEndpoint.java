package io.millrace.broker.listener.sqs;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.google.common.base.Suppliers;
import io.millrace.broker.listener.net.ClientConnection;
import io.millrace.broker.listener.net.http1.Http1Call;
import io.millrace.broker.listener.net.http1.Http1Request;
import io.millrace.broker.listener.net.http1.Http1Response;
import io.millrace.requests.Apis;
import io.millrace.requests.metrics.SqsMeters;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.util.AsciiString;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/** The entry point of SQS requests, which the HTTP listener has authenticated and read completely. Thread-safe. */
public final class SqsEndpoint {
    /** Some SDKs escape a character of one byte as six. */
    public static final int BODY_BYTES_MAX = 6 * SqsQueue.MESSAGE_BYTES_MAX + (256 << 10);

    /** A larger request takes too long for an event loop. */
    private static final int SMALL_BODY_BYTES_MAX = 16 << 10;

    private static final Set<String> MESSAGE_ACTIONS = Set.of(
            "SendMessage",
            "SendMessageBatch",
            "ReceiveMessage",
            "DeleteMessage",
            "DeleteMessageBatch",
            "ChangeMessageVisibility",
            "ChangeMessageVisibilityBatch");

    private static final AsciiString TARGET_HEADER = AsciiString.cached("x-amz-target");
    private static final String TARGET_PREFIX = "AmazonSQS.";
    private static final String CREDENTIALS_HINT = "Run 'millrace user create-key USER', set AWS_ACCESS_KEY_ID and"
            + " AWS_SECRET_ACCESS_KEY as it prints them, and unset AWS_SESSION_TOKEN.";
    private static final String JSON = "application/x-amz-json-1.0";
    private static final Pattern QUERY_PARAMETER = Pattern.compile("(^|&)(Action|X-Amz-Signature)=");
    private static final Pattern ROOT_OR_QUEUE = Pattern.compile("/([0-9]++/[^/]++/?)?");

    private record ErrorBody(
            @JsonProperty("__type") String type,
            @JsonProperty("message") String message) {}

    private final Apis apis;
    private final boolean allowsChanges;
    private final SqsMeters meters;
    private final Supplier<Map<String, SqsAction<?>>> actions;

    /** @param allowsChanges false if {@code http.read-only} is on */
    public SqsEndpoint(Apis apis, boolean allowsChanges, SqsMeters meters) {
        this.meters = meters;
        this.apis = apis;
        this.allowsChanges = allowsChanges;
        this.actions = Suppliers.<Map<String, SqsAction<?>>>memoize(() -> SqsActions.byName(apis));
    }

    /** Returns whether a request is meant for this endpoint. Its path does not matter. */
    public static boolean matches(Http1Request request) {
        return request.method().equals(HttpMethod.POST)
                && request.header(TARGET_HEADER).isPresent();
    }

    /** Returns whether a request may wait for messages, like a fetch. */
    public static boolean mayWait(Http1Request request) {
        return matches(request) && targetOf(request).equals("ReceiveMessage");
    }

    /** Returns whether a request only sends, receives or settles a few small messages, which takes little time. */
    public static boolean isSmall(Http1Request request, byte[] body) {
        return body.length <= SMALL_BODY_BYTES_MAX && matches(request) && MESSAGE_ACTIONS.contains(targetOf(request));
    }

    /**
     * Recognizes SQS's older query protocol without the body, which is not read before authentication. A form counts
     * only at the paths of SQS, because curl also sends this content type to the HTTP API by default.
     */
    public static boolean isQueryProtocol(Http1Request request) {
        if (matches(request)) {
            return false;
        }
        boolean isSigned =
                SqsSignature.isSignature(request.header("Authorization").orElse(""));
        boolean isForm = request.mediaType().equals("application/x-www-form-urlencoded");
        return isSigned
                || QUERY_PARAMETER.matcher(request.rawQuery()).find()
                || (isForm && ROOT_OR_QUEUE.matcher(request.rawPath()).matches());
    }

    /** Returns the error for every request of the query protocol, in its XML. */
    public static Http1Response queryProtocolRefusal() {
        String xml = "<ErrorResponse><Error><Type>Sender</Type><Code>" + SqsError.UNSUPPORTED_OPERATION.code()
                + "</Code><Message>Millrace supports only the JSON protocol of SQS, but this client uses the older"
                + " query protocol or a presigned URL. Send the request with an AWS SDK from 2024 or later."
                + "</Message></Error></ErrorResponse>";
        return Http1Response.of(400, "text/xml; charset=UTF-8", xml.getBytes(StandardCharsets.UTF_8));
    }

    /** Runs the action of a request. The stage never fails. */
    public CompletionStage<Http1Response> handle(Http1Call http) {
        ClientConnection connection = http.connection();
        SqsCall call = new SqsCall(
                http.caller(),
                baseUrl(http),
                () -> !connection.isOpen(),
                apis.responseMemory().open(http.caller()),
                http.request().header("X-Amzn-Trace-Id").orElse(""));
        String target = targetOf(http.request());
        long startNanos = System.nanoTime();
        return CompletableFuture.completedFuture(target)
                .thenCompose(name -> actionOf(name).run(http.body(), call))
                .thenApply(result -> response(200, result))
                .exceptionally(thrown -> errorResponse(SqsException.of(thrown, apis.errors())))
                .whenComplete((response, thrown) -> {
                    call.memory().close();
                    meters.recordRequest(
                            actions.get().containsKey(target) ? target : SqsMeters.UNSUPPORTED,
                            System.nanoTime() - startNanos,
                            thrown != null || response.status() >= 400);
                });
    }

    /** Returns the name of the action. The target of another service keeps its prefix, so no action has that name. */
    private static String targetOf(Http1Request request) {
        String target = request.header(TARGET_HEADER).orElse("");
        return target.startsWith(TARGET_PREFIX) ? target.substring(TARGET_PREFIX.length()) : target;
    }

    private SqsAction<?> actionOf(String target) {
        SqsAction<?> action = actions.get().get(target);
        if (action == null) {
            throw SqsError.UNSUPPORTED_OPERATION.exception("Millrace does not support the action '" + target
                    + "'. It supports these actions of SQS: "
                    + String.join(", ", actions.get().keySet()) + ".");
        } else if (action.isChange() && !allowsChanges) {
            throw SqsError.ACCESS_DENIED.exception(
                    action.name() + " is not allowed, because millrace.http.read-only is on for this broker.");
        }
        return action;
    }

    /** A proxy that terminates TLS reports the client's scheme. A client that lies changes only its own URLs. */
    private static String baseUrl(Http1Call http) {
        boolean isTls = http.request()
                .header("X-Forwarded-Proto")
                .map(scheme -> scheme.equalsIgnoreCase("https"))
                .orElse(http.connection().tlsSession().isPresent());
        String host = http.request().host();
        return (isTls ? "https://" : "http://") + (host.isEmpty() ? "localhost" : host);
    }

    /** Returns the response for a request that the HTTP listener has refused with this status. */
    public static Http1Response refusal(int status, String message) {
        SqsError error = switch (status) {
            case 401 -> SqsError.INVALID_CLIENT_TOKEN_ID;
            case 403 -> SqsError.ACCESS_DENIED;
            case 429 -> SqsError.REQUEST_THROTTLED;
            case 408, 503, 504 -> SqsError.SERVICE_UNAVAILABLE;
            default -> status < 500 ? SqsError.INVALID_PARAMETER_VALUE : SqsError.INTERNAL_FAILURE;
        };
        return errorResponse(error.exception(status == 401 ? message + ". " + CREDENTIALS_HINT : message));
    }

    /** Returns the response for a request that names an existing access key, but has no valid signature. */
    public static Http1Response wrongSignature(String message) {
        return errorResponse(SqsError.SIGNATURE_DOES_NOT_MATCH.exception(message));
    }

    private static Http1Response errorResponse(SqsException failure) {
        SqsError error = failure.error();
        return response(error.status(), new ErrorBody("com.amazonaws.sqs#" + error.type(), failure.getMessage()))
                .withHeader("x-amzn-query-error", error.code() + (error.status() < 500 ? ";Sender" : ";Receiver"));
    }

    private static Http1Response response(int status, Object content) {
        ThreadLocalRandom random = ThreadLocalRandom.current();
        return Http1Response.of(status, JSON, SqsJson.write(content))
                .withHeader("x-amzn-RequestId", new UUID(random.nextLong(), random.nextLong()).toString());
    }
}
