package io.millrace.client.internal.consumer;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import org.jspecify.annotations.Nullable;

/**
 * A group member's subscription, and whether the coordinator has accepted it. If the coordinator rejects a change, the
 * last accepted subscription is restored. Guarded by the monitor of {@link GroupMember}.
 */
final class SubscriptionTracker {
    private @Nullable TopicSubscription current;

    /** The last subscription that the coordinator accepted, or null. */
    private @Nullable TopicSubscription accepted;

    /** The sequence number of the heartbeat that carried {@link #accepted}. */
    private long acceptedSequence;

    /** The error for a rejected change, until it is reported to the application. */
    private @Nullable MillraceException rejection;

    private boolean needsSending;

    /** Returns null if the member is not subscribed. */
    @Nullable TopicSubscription current() {
        return current;
    }

    void change(TopicSubscription subscription) {
        current = subscription;
        needsSending = true;
        rejection = null;
    }

    void clear() {
        current = null;
        accepted = null;
        rejection = null;
    }

    /** Makes the next heartbeat carry the subscription. */
    void resend() {
        needsSending = true;
    }

    /** Returns whether a heartbeat in the given member epoch must carry the subscription, and records it as sent. */
    boolean includeInHeartbeat(long memberEpoch) {
        boolean joining = memberEpoch == 0;
        boolean include = joining || needsSending;
        // Send it once more after joining. If several heartbeats precede the first response, the coordinator may
        // apply only the first of them.
        needsSending = joining;
        return include;
    }

    void onAccepted(TopicSubscription sent, long heartbeatSequence) {
        if (heartbeatSequence > acceptedSequence) {
            accepted = sent;
            acceptedSequence = heartbeatSequence;
        }
    }

    /**
     * Handles a heartbeat error if it rejects a change from a previously accepted subscription.
     *
     * @param sent the subscription that was current when the heartbeat was sent
     * @return whether the error was handled, so that the member can continue
     */
    boolean handleRejection(TopicSubscription sent, MillraceException error) {
        boolean invalid = error.errorCode() == ErrorCode.INVALID_REQUEST
                || error.errorCode() == ErrorCode.INVALID_TOPIC_NAME
                || error.errorCode() == ErrorCode.NOT_AUTHORIZED;
        if (!invalid || accepted == null || sent.equals(accepted)) {
            return false;
        }
        if (sent.equals(current)) {
            current = accepted;
            rejection = error;
        }
        return true;
    }

    /** Records that the member may not read the offsets of its subscription. It is reported like a rejected change. */
    void onAccessDenied(MillraceException error) {
        rejection = error;
    }

    /** Returns the error for a rejected change once, and otherwise null. */
    @Nullable MillraceException takeRejection() {
        MillraceException error = rejection;
        rejection = null;
        return error;
    }
}
