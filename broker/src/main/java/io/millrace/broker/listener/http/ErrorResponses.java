package io.millrace.broker.listener.http;

import com.google.rpc.Code;
import io.millrace.broker.listener.net.http1.Http1Request;
import io.millrace.broker.listener.net.http1.Http1Response;
import io.millrace.broker.listener.net.http1.Http1Response.Header;
import io.millrace.broker.listener.net.http1.HttpException;
import io.millrace.broker.listener.sqs.SqsEndpoint;
import io.millrace.common.net.ClientText;
import io.millrace.errors.ErrorDescription;
import io.millrace.requests.request.ExceptionMapper;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The error responses of the HTTP port, in the format that the client of each path expects. */
final class ErrorResponses {
    private static final ExceptionMapper EXCEPTION_MAPPER = new ExceptionMapper(reason -> {});
    private static final int MESSAGE_LENGTH_MAX = 1_000;
    private static final List<Header> CHALLENGES = List.of(
            new Header("WWW-Authenticate", "Basic realm=\"millrace\", charset=\"UTF-8\""),
            new Header("WWW-Authenticate", "Bearer realm=\"millrace\""));

    record ErrorBody(String reason, String message, Map<String, String> data) {}

    private ErrorResponses() {}

    /**
     * Maps an exception to the same error that a gRPC client would get, with the corresponding HTTP status.
     *
     * @param request null if the head could not be decoded
     */
    static Http1Response of(@Nullable Http1Request request, Throwable thrown) {
        if (thrown instanceof HttpException error) {
            String message = ClientText.escape(String.valueOf(error.getMessage()), MESSAGE_LENGTH_MAX);
            return of(request, error.status(), new ErrorBody(error.reason(), message, Map.of()), error.headers());
        }
        ErrorDescription error = EXCEPTION_MAPPER.toApiError(thrown).describe();
        int status = statusOf(error.code());
        // The console has its own login form. A challenge would open the browser's password dialog.
        boolean challenges = status == 401 && request != null && !BrowserSessions.isFromConsole(request);
        return of(
                request,
                status,
                new ErrorBody(error.reason().name(), error.message(), ProtoJson.errorData(error.data())),
                challenges ? CHALLENGES : List.of());
    }

    private static Http1Response of(@Nullable Http1Request request, int status, ErrorBody body, List<Header> headers) {
        if (request != null && SqsEndpoint.matches(request)) {
            return SqsEndpoint.refusal(request, status, body.message());
        }
        Http1Response response = request != null && RegistryResponses.matches(request)
                ? RegistryResponses.error(request, status, body)
                : Json.of(status, body);
        return response.withHeaders(headers).withHeaders(ConsoleFiles.SECURITY_HEADERS);
    }

    private static int statusOf(Code code) {
        return switch (code) {
            case INVALID_ARGUMENT, OUT_OF_RANGE -> 400;
            case UNAUTHENTICATED -> 401;
            case PERMISSION_DENIED -> 403;
            case NOT_FOUND -> 404;
            case ALREADY_EXISTS, FAILED_PRECONDITION, ABORTED -> 409;
            case RESOURCE_EXHAUSTED -> 429;
            case UNIMPLEMENTED -> 501;
            case UNAVAILABLE -> 503;
            case DEADLINE_EXCEEDED -> 504;
            default -> 500;
        };
    }

    static HttpException notFound() {
        return new HttpException(404, "NOT_FOUND", "no such endpoint");
    }
}
