package io.millrace.partition.replica.api;

/** The reason why a leadership transfer failed. The constant names are part of the wire format. */
public enum TransferFailure {
    /** The target has no voting replica. */
    NOT_A_VOTER("it has no voting replica"),
    /** The target is already the leader. */
    ALREADY_LEADER("it is already the leader"),
    /** The target is unreachable, or its replica does not respond. */
    UNREACHABLE("it cannot be reached"),
    /** The target lacks committed records. Writes would be blocked while it catches up. */
    BEHIND("it has not caught up"),
    /** Another transfer is in progress. */
    BUSY("a leadership transfer is already in progress"),
    /** The target did not take over within an election timeout. */
    TRANSFER_TIMED_OUT("it did not take over in time"),
    /** No target was given, and no replica is eligible. */
    NO_ELIGIBLE_REPLICA("no other replica could take over"),
    /** Reported by the requesting broker: the partition has no leader. */
    NO_LEADER("the partition currently has no leader"),
    /** Reported by the requesting broker: the request timed out, and the transfer may or may not have happened. */
    NO_RESPONSE("the leader did not respond in time");

    private final String text;

    TransferFailure(String text) {
        this.text = text;
    }

    /** Returns a description, phrased to follow the name of the target broker. */
    public String text() {
        return text;
    }
}
