package io.millrace.errors;

import static io.millrace.common.net.ClientText.escape;
import static io.millrace.errors.ErrorDescription.error;
import static io.millrace.errors.ErrorDescription.quote;

import com.google.rpc.Code;
import io.millrace.common.serialization.SerialName;
import io.millrace.protocol.v1.ErrorReason;

/** An error of a scheduled message or a route. */
public sealed interface DeliveryError extends ApiError {
    @SerialName("unknown-scheduled-message")
    record UnknownScheduledMessage(String id) implements DeliveryError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.NOT_FOUND,
                            ErrorReason.UNKNOWN_SCHEDULED_MESSAGE,
                            "scheduled message " + quote(id) + " does not exist, or finished too long ago")
                    .with("id", escape(id));
        }
    }

    @SerialName("too-many-scheduled-messages")
    record TooManyScheduledMessages(long limit) implements DeliveryError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.RESOURCE_EXHAUSTED,
                            ErrorReason.TOO_MANY_SCHEDULED_MESSAGES,
                            "too many pending messages; millrace.scheduler.max-pending is " + limit
                                    + "; cancel messages, or wait for their delivery")
                    .with("limit", limit);
        }
    }

    @SerialName("unknown-route")
    record UnknownRoute(String route) implements DeliveryError {
        @Override
        public ErrorDescription describe() {
            String message = "route " + quote(route) + " does not exist";
            return error(Code.NOT_FOUND, ErrorReason.UNKNOWN_ROUTE, message).with("route", route);
        }
    }

    @SerialName("route-already-exists")
    record RouteAlreadyExists(String route) implements DeliveryError {
        @Override
        public ErrorDescription describe() {
            String message = "route " + quote(route) + " exists with other topics or another filter; delete it first";
            return error(Code.ALREADY_EXISTS, ErrorReason.ROUTE_ALREADY_EXISTS, message)
                    .with("route", route);
        }
    }
}
