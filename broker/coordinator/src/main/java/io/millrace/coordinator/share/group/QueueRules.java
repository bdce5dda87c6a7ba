package io.millrace.coordinator.share.group;

import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.errors.ApiError;
import io.millrace.errors.RequestError;
import java.util.Map;
import java.util.Optional;

/** The rules that give the group of an SQS queue SQS's behavior, whichever protocol or release has created it. */
final class QueueRules {
    private static final String ORDERING = "ordering";
    private static final String BY_KEY = "key";
    private static final String DEFAULTS = "defaults";

    private final ShareGroupState state;
    private final ShareContext context;

    QueueRules(ShareGroupState state, ShareContext context) {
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

    /**
     * Gives the group the defaults of a poll. Those of other protocols limit the retries, and an SQS client would see
     * neither that limit nor the dead letters. It sees both if they have a named topic, so such a group keeps its
     * limit. So does one for which an operator has chosen {@code defaults=millrace}.
     */
    void adoptDefaults(ShareCommand.Poll poll) {
        String wanted = poll.getNewGroupSettingsOrDefault(DEFAULTS, "");
        boolean hasChoice =
                state.header().containsOverrides(DEFAULTS) && !state.settings().kafkaDefaults();
        if (wanted.equals("sqs")
                && !hasChoice
                && state.settings().deadLetterTopic().isEmpty()) {
            state.write(state.header().toBuilder().putOverrides(DEFAULTS, wanted));
        }
    }
}
