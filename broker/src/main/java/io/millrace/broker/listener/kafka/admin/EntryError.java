package io.millrace.broker.listener.kafka.admin;

import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.shaded.kafka.common.protocol.Errors;
import org.jspecify.annotations.Nullable;

/**
 * The error code and message of one entry of a response.
 *
 * @param cause the error of the API, or null if the handler itself refused the entry
 */
record EntryError(
        Errors error, @Nullable String message, @Nullable ApiError cause) {
    static final EntryError NONE = new EntryError(Errors.NONE, null, null);

    /** A message can quote the request, and must still fit into a Kafka string. */
    private static final int MESSAGE_LENGTH_MAX = 2_000;

    /** The failure of an entry that cannot be translated to an API request. */
    static final class Refusal extends RuntimeException {
        private static final long serialVersionUID = 1L;

        private final Errors error;

        Refusal(Errors error, String message) {
            super(message, null, false, false);
            this.error = error;
        }
    }

    EntryError {
        if (message != null && message.length() > MESSAGE_LENGTH_MAX) {
            message = message.substring(0, MESSAGE_LENGTH_MAX) + "...";
        }
    }

    static EntryError of(Throwable thrown, KafkaRequest request) {
        if (ApiException.unwrap(thrown) instanceof Refusal refusal) {
            return new EntryError(refusal.error, request.entryMessage(refusal::getMessage), null);
        }
        ApiError cause = request.error(thrown);
        if (cause instanceof RequestError.InvalidRequest invalid
                && invalid.field().equals("settings")) {
            return new EntryError(Errors.INVALID_CONFIG, request.entryMessage(invalid::problem), cause);
        } else if (cause instanceof RequestError.InvalidRequest invalid
                && invalid.field().equals("assignment")) {
            return new EntryError(Errors.INVALID_REPLICA_ASSIGNMENT, request.entryMessage(invalid::problem), cause);
        }
        return new EntryError(KafkaErrors.of(cause), request.entryMessage(() -> KafkaErrors.message(cause)), cause);
    }

    /** Returns this error with another code if it has the given cause. */
    EntryError mapping(Class<? extends ApiError> type, Errors replacement) {
        return type.isInstance(cause) ? new EntryError(replacement, message, cause) : this;
    }

    short code() {
        return error.code();
    }
}
