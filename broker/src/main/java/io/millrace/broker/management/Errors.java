package io.millrace.broker.management;

import akka.http.javadsl.model.HttpResponse;
import io.millrace.broker.grpc.HttpErrors;
import io.millrace.broker.grpc.ProtoJson;
import java.util.Map;

/** The error responses of the HTTP API. */
final class Errors {
    private record Problem(String reason, String message, Map<String, String> data) {}

    private Errors() {}

    static HttpResponse of(int status, String reason, String message) {
        return Json.of(status, new Problem(reason, message, Map.of()));
    }

    /** Maps an exception to the same error that a gRPC client would get, with the corresponding HTTP status. */
    static HttpResponse of(Throwable thrown) {
        if (thrown instanceof Refused refused) {
            return of(refused.status, refused.reason, String.valueOf(refused.getMessage()));
        }
        HttpErrors.HttpError error = HttpErrors.of(thrown);
        return Json.of(error.status(), new Problem(error.reason(), error.message(), ProtoJson.errorData(error.data())));
    }

    /** An error that exists only in the HTTP API. */
    static final class Refused extends RuntimeException {
        private final int status;
        private final String reason;

        Refused(int status, String reason, String message) {
            super(message, null, false, false);
            this.status = status;
            this.reason = reason;
        }
    }
}
