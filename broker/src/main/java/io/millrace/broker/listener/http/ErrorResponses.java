package io.millrace.broker.listener.http;

import akka.http.javadsl.model.AttributeKey;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.StatusCodes;
import akka.http.javadsl.model.headers.RawHeader;
import com.google.rpc.Code;
import io.millrace.common.net.ClientText;
import io.millrace.errors.ErrorDescription;
import io.millrace.requests.request.ExceptionMapper;
import java.util.List;
import java.util.Map;

/** The error responses of the HTTP API. */
final class ErrorResponses {
    /** The content of an error response, for paths that have another error format. */
    static final AttributeKey<ErrorBody> BODY = AttributeKey.create("millrace-error", ErrorBody.class);

    private static final ExceptionMapper EXCEPTION_MAPPER = new ExceptionMapper(reason -> {});
    private static final int MESSAGE_LENGTH_MAX = 1_000;
    private static final List<HttpHeader> CHALLENGES = List.of(
            RawHeader.create("WWW-Authenticate", "Basic realm=\"millrace\", charset=\"UTF-8\""),
            RawHeader.create("WWW-Authenticate", "Bearer realm=\"millrace\""));

    record ErrorBody(String reason, String message, Map<String, String> data) {}

    private ErrorResponses() {}

    static HttpResponse of(int status, String reason, String message) {
        return of(status, new ErrorBody(reason, ClientText.escape(message, MESSAGE_LENGTH_MAX), Map.of()));
    }

    /** Maps an exception to the same error that a gRPC client would get, with the corresponding HTTP status. */
    static HttpResponse of(Throwable thrown) {
        if (thrown instanceof HttpException httpException) {
            return of(httpException.status, httpException.reason, String.valueOf(httpException.getMessage()));
        }
        ErrorDescription error = EXCEPTION_MAPPER.toApiError(thrown).describe();
        HttpResponse response = of(
                statusOf(error.code()),
                new ErrorBody(error.reason().name(), error.message(), ProtoJson.errorData(error.data())));
        return response.status().equals(StatusCodes.UNAUTHORIZED) ? response.addHeaders(CHALLENGES) : response;
    }

    private static HttpResponse of(int status, ErrorBody body) {
        return Json.of(status, body).addAttribute(BODY, body);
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

    /** An error that exists only in the HTTP API. */
    static final class HttpException extends RuntimeException {
        private final int status;
        private final String reason;

        HttpException(int status, String reason, String message) {
            super(message, null, false, false);
            this.status = status;
            this.reason = reason;
        }
    }
}
