package io.millrace.coordinator.share.group;

import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.errors.ApiError;
import io.millrace.errors.RequestError;
import java.util.Map;
import java.util.Optional;

/** The rules that keep the group of a FIFO queue ordered, whichever protocol or release has created it. */
final class FifoOrder {
    private static final String ORDERING = "ordering";
    private static final String BY_KEY = "key";

    private final ShareGroupState state;
    private final ShareContext context;

    FifoOrder(ShareGroupState state, ShareContext context) {
        this.state = state;
        this.context = context;
    }

    /** Turns on key order in the group of a FIFO queue. The topic may have been created after the group. */
    void orderIfFifo() {
        if (!state.settings().keyOrdered() && context.fifoQueue(state.name).isPresent()) {
            state.write(state.header().toBuilder().putOverrides(ORDERING, BY_KEY));
        }
    }

    /** Returns an error if a change would turn off the order of a FIFO queue. */
    Optional<ApiError> check(Map<String, String> changes) {
        return changes.getOrDefault(ORDERING, BY_KEY).equals(BY_KEY)
                        || context.fifoQueue(state.name).isEmpty()
                ? Optional.empty()
                : Optional.of(new RequestError.InvalidRequest(
                        ORDERING, "must be key in the group of a FIFO queue; use a group with another name"));
    }
}
