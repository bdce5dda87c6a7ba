package io.millrace.api.request;

import static io.millrace.api.request.ErrorDescriptions.description;
import static io.millrace.partition.net.ClientText.escape;

import com.google.rpc.Code;
import io.millrace.api.request.ErrorDescriptions.ErrorDescription;
import io.millrace.node.error.ApiError;
import io.millrace.protocol.v1.ErrorReason;
import java.util.Optional;

/** The part of {@link ErrorDescriptions} that covers delayed messages and half messages. */
final class SchedulerErrors {
    private SchedulerErrors() {}

    /** Returns empty if the error is not about the scheduler. */
    static Optional<ErrorDescription> describe(ApiError apiError) {
        if (apiError instanceof ApiError.UnknownScheduledMessage f) {
            return Optional.of(description(
                            Code.NOT_FOUND,
                            ErrorReason.UNKNOWN_SCHEDULED_MESSAGE,
                            "scheduled message '" + escape(f.id()) + "' does not exist, or finished too long ago")
                    .with("id", escape(f.id())));
        } else if (apiError instanceof ApiError.TooManyScheduledMessages f) {
            return Optional.of(description(
                            Code.RESOURCE_EXHAUSTED,
                            ErrorReason.TOO_MANY_SCHEDULED_MESSAGES,
                            "too many pending messages; millrace.scheduler.max-pending is " + f.limit()
                                    + "; cancel messages, or wait for their delivery")
                    .with("limit", f.limit()));
        }
        return Optional.empty();
    }
}
