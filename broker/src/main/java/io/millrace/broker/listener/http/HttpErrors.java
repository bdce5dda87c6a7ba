package io.millrace.broker.listener.http;

import com.google.rpc.Code;
import io.millrace.node.error.ApiError;
import io.millrace.node.error.ErrorDescription;
import io.millrace.requests.request.ExceptionMapper;
import java.util.Map;

/**
 * The mapping of errors for HTTP. It uses the details from {@link ApiError#describe}, and converts the status code to
 * an HTTP status.
 */
final class HttpErrors {
    private static final ExceptionMapper EXCEPTION_MAPPER = new ExceptionMapper(reason -> {});

    private HttpErrors() {}

    /**
     * An error response.
     *
     * @param reason the name of a reason in {@code errors.proto}
     */
    record HttpError(int status, String reason, String message, Map<String, String> data) {
        HttpError {
            data = Map.copyOf(data);
        }
    }

    /** Converts an exception. Anything other than an API error is logged and reported as an internal error. */
    static HttpError of(Throwable thrown) {
        ApiError error = EXCEPTION_MAPPER.toApiError(thrown);
        ErrorDescription details = error.describe();
        return new HttpError(statusOf(details.code()), details.reason().name(), details.message(), details.data());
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
}
