package io.millrace.broker.listener.sqs;

import com.google.common.base.Suppliers;
import io.millrace.broker.listener.net.ClientConnection;
import io.millrace.broker.listener.net.http1.Http1Call;
import io.millrace.broker.listener.net.http1.Http1Request;
import io.millrace.broker.listener.net.http1.Http1Response;
import io.millrace.broker.listener.net.http1.HttpException;
import io.millrace.requests.Apis;
import io.millrace.requests.metrics.SqsMeters;
import io.netty.handler.codec.http.HttpMethod;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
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

    private static final Set<String> IAM_ACTIONS = Set.of("AddPermission", "RemovePermission");

    private static final String CREDENTIALS_HINT = "Run 'millrace user create-key USER', set AWS_ACCESS_KEY_ID and"
            + " AWS_SECRET_ACCESS_KEY as it prints them, and unset AWS_SESSION_TOKEN.";
    private static final Pattern PRESIGNED = Pattern.compile("(^|&)X-Amz-Signature=");

    private final Apis apis;
    private final boolean allowsChanges;
    private final SqsMeters meters;
    private final Supplier<Map<String, SqsAction<?>>> actions;

    /**
     * @param allowsChanges false if {@code http.read-only} is on
     * @param disksEncrypted the value of {@code sqs.disks-encrypted}
     */
    public SqsEndpoint(Apis apis, boolean allowsChanges, boolean disksEncrypted, SqsMeters meters) {
        this.meters = meters;
        this.apis = apis;
        this.allowsChanges = allowsChanges;
        this.actions = Suppliers.<Map<String, SqsAction<?>>>memoize(() -> SqsActions.byName(apis, disksEncrypted));
    }

    /** Returns whether a request is meant for this endpoint. */
    public static boolean matches(Http1Request request) {
        return SqsProtocol.of(request).isPresent();
    }

    /**
     * Checks a request that {@link #matches}, before its authentication.
     *
     * @throws HttpException if it has a presigned URL
     */
    public static void checkHead(Http1Request request) {
        if (!request.rawQuery().isEmpty()
                && PRESIGNED.matcher(request.rawQuery()).find()) {
            throw HttpException.malformed("presigned URLs are not supported; sign it in the Authorization header");
        }
    }

    /** Returns whether a request may wait for messages, like a fetch. */
    public static boolean mayWait(Http1Request request, byte[] body) {
        return actionOf(request, body).equals("ReceiveMessage");
    }

    /** Returns whether a request only sends, receives or settles a few small messages, which takes little time. */
    public static boolean isSmall(Http1Request request, byte[] body) {
        return body.length <= SMALL_BODY_BYTES_MAX && MESSAGE_ACTIONS.contains(actionOf(request, body));
    }

    private static String actionOf(Http1Request request, byte[] body) {
        return SqsProtocol.of(request)
                .map(protocol -> protocol.actionOf(request, body))
                .orElse("");
    }

    /** Runs the action of a request that {@link #matches}. The stage never fails. */
    public CompletionStage<Http1Response> handle(Http1Call http) {
        ClientConnection connection = http.connection();
        SqsCall call = new SqsCall(
                http.caller(),
                baseUrl(http),
                () -> !connection.isOpen(),
                apis.responseMemory().open(http.caller()),
                http.request().header("X-Amzn-Trace-Id").orElse(""));
        SqsProtocol protocol = SqsProtocol.of(http.request()).orElseThrow();
        String action = protocol.actionOf(http.request(), http.body());
        long startNanos = System.nanoTime();
        return CompletableFuture.completedFuture(action)
                .thenCompose(name -> permittedAction(name, http.request()).run(protocol, http, call))
                .thenApply(result -> withRequestId(id -> protocol.success(action, result, id)))
                .exceptionally(thrown -> errorResponse(http.request(), SqsException.of(thrown, apis.errors())))
                .whenComplete((response, thrown) -> {
                    call.memory().close();
                    meters.recordRequest(
                            actions.get().containsKey(action) ? action : SqsMeters.UNSUPPORTED,
                            System.nanoTime() - startNanos,
                            thrown != null || response.status() >= 400);
                });
    }

    private SqsAction<?> permittedAction(String name, Http1Request request) {
        SqsAction<?> action = actions.get().get(name);
        if (name.isEmpty()) {
            throw SqsError.MISSING_ACTION.exception(
                    "The request needs the header X-Amz-Target, or the parameter Action.");
        } else if (action == null) {
            SqsError error = IAM_ACTIONS.contains(name) ? SqsError.UNSUPPORTED_OPERATION : SqsError.INVALID_ACTION;
            throw error.exception("Millrace does not support the action '" + name
                    + "'. It supports these actions of SQS: "
                    + String.join(", ", actions.get().keySet()) + ".");
        } else if (action.isChange() && !allowsChanges) {
            throw SqsError.ACCESS_DENIED.exception(
                    name + " is not allowed, because millrace.http.read-only is on for this broker.");
        } else if (action.isChange() && request.method().equals(HttpMethod.GET) && !SqsSignature.isPresent(request)) {
            // Any web page can make a browser send a GET request without an Origin, but cannot add this header.
            throw SqsError.ACCESS_DENIED.exception(name + " is not allowed in a GET request without a signature in"
                    + " the Authorization header, because a web page could have sent it. Use POST.");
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
    public static Http1Response refusal(Http1Request request, int status, String message) {
        SqsError error = switch (status) {
            case 401 -> SqsError.INVALID_CLIENT_TOKEN_ID;
            case 403 -> SqsError.ACCESS_DENIED;
            case 429 -> SqsError.REQUEST_THROTTLED;
            case 408, 503, 504 -> SqsError.SERVICE_UNAVAILABLE;
            default -> status < 500 ? SqsError.INVALID_PARAMETER_VALUE : SqsError.INTERNAL_FAILURE;
        };
        return errorResponse(request, error.exception(status == 401 ? message + ". " + CREDENTIALS_HINT : message));
    }

    /** Returns the response for a request that names an existing access key, but has no valid signature. */
    public static Http1Response wrongSignature(Http1Request request, String message) {
        return errorResponse(request, SqsError.SIGNATURE_DOES_NOT_MATCH.exception(message));
    }

    private static Http1Response errorResponse(Http1Request request, SqsException failure) {
        return withRequestId(id -> SqsProtocol.of(request).orElseThrow().failure(failure, id));
    }

    private static Http1Response withRequestId(Function<String, Http1Response> response) {
        ThreadLocalRandom random = ThreadLocalRandom.current();
        String id = new UUID(random.nextLong(), random.nextLong()).toString();
        return response.apply(id).withHeader("x-amzn-RequestId", id);
    }
}
