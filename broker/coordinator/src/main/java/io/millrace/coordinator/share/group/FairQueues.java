package io.millrace.coordinator.share.group;

import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.coordinator.share.state.ShareGroupState;

/**
 * The rule that the message groups of a standard SQS queue are its fairness keys.
 *
 * <p>Fairness makes a group scan to the end of its log, and track a full read-ahead. The setting is therefore not a
 * default. The group gets it when a scan finds the first message that an SQS client has sent with a message group. The
 * keys of other producers do not count, because they are often unique.
 */
final class FairQueues {
    /** A null result would count as a failure of the expression. */
    static final String BY_MESSAGE_GROUP = "key == null ? '' : key";

    private FairQueues() {}

    /** Turns on fairness, unless the group orders keys or an operator has set {@code fairness.key}, even to nothing. */
    static void onMessageGroup(ShareGroupState state) {
        if (state.settings().hasSqsDefaults()
                && !state.settings().keyOrdered()
                && !state.header().containsOverrides(ShareSettings.FAIRNESS_KEY)) {
            state.write(state.header().toBuilder().putOverrides(ShareSettings.FAIRNESS_KEY, BY_MESSAGE_GROUP));
        }
    }
}
