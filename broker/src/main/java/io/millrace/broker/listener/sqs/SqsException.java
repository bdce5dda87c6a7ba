package io.millrace.broker.listener.sqs;

import io.millrace.common.net.ClientText;
import io.millrace.errors.ApiException;
import io.millrace.errors.ErrorDescription;
import io.millrace.requests.request.ExceptionMapper;
import java.util.Objects;

/** An error for an SQS client. It has no stack trace, because these errors are expected. */
final class SqsException extends RuntimeException {
    private static final int MESSAGE_LENGTH_MAX = 1_000;

    private final SqsError error;

    SqsException(SqsError error, String message) {
        super(ClientText.escape(message, MESSAGE_LENGTH_MAX), null, false, false);
        this.error = error;
    }

    /** Converts any failure. The mapper counts the errors of the request layer, and logs unexpected exceptions. */
    static SqsException of(Throwable thrown, ExceptionMapper errors) {
        if (ApiException.unwrap(thrown) instanceof SqsException expected) {
            return expected;
        }
        ErrorDescription description = errors.toApiError(thrown).describe();
        return SqsError.of(description).exception(description.message());
    }

    SqsError error() {
        return error;
    }

    /** Returns the side that has caused the error, as both protocols name it. */
    String fault() {
        return error.isSenderFault() ? "Sender" : "Receiver";
    }

    @Override
    public String getMessage() {
        return Objects.requireNonNull(super.getMessage());
    }
}
