package io.millrace.api.request;

import static io.millrace.api.request.ErrorDescriptions.description;
import static io.millrace.partition.net.ClientText.escape;

import com.google.rpc.Code;
import io.millrace.api.request.ErrorDescriptions.ErrorDescription;
import io.millrace.node.error.ApiError;
import io.millrace.protocol.v1.ErrorReason;
import java.util.Optional;

/** The part of {@link ErrorDescriptions} that covers routes. */
final class RouteErrors {
    private RouteErrors() {}

    /** Returns empty if the error is not about routes. */
    static Optional<ErrorDescription> describe(ApiError apiError) {
        if (apiError instanceof ApiError.UnknownRoute f) {
            String message = "route '" + escape(f.route()) + "' does not exist";
            return Optional.of(description(Code.NOT_FOUND, ErrorReason.UNKNOWN_ROUTE, message)
                    .with("route", f.route()));
        } else if (apiError instanceof ApiError.RouteAlreadyExists f) {
            String message =
                    "route '" + escape(f.route()) + "' exists with other topics or another filter; delete it first";
            return Optional.of(description(Code.ALREADY_EXISTS, ErrorReason.ROUTE_ALREADY_EXISTS, message)
                    .with("route", f.route()));
        }
        return Optional.empty();
    }
}
