package io.millrace.controller.api;

import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.errors.ApiError;
import java.util.Optional;

/** The controller's decision about a request: either a metadata command to commit, or an immediate response. */
public sealed interface ControllerResult {

    /**
     * A command to propose. The response is sent after the command has been applied.
     *
     * @param plan the response to send on success, where the command's result is not enough
     */
    record Submit(MetadataCommand command, Optional<ControllerReply.Plan> plan) implements ControllerResult {
        public Submit(MetadataCommand command) {
            this(command, Optional.empty());
        }
    }

    /** A response without a metadata change: the request is rejected, is a dry run, or needs no change. */
    record Respond(ControllerReply reply) implements ControllerResult {}

    /** Returns the response that rejects the request with this error. */
    static ControllerResult failed(ApiError error) {
        return new Respond(new ControllerReply.Failed(error));
    }
}
