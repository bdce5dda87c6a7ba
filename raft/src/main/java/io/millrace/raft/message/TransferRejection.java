package io.millrace.raft.message;

/** The reason why a leadership transfer was rejected. */
public enum TransferRejection {
    NOT_LEADER,
    /** A transfer to this or another member is already in progress. */
    TRANSFERRING,
    /** The target cannot be elected. */
    NOT_A_VOTER,
    /** The target is already the leader. */
    ALREADY_LEADER,
    /** The target has not responded recently. */
    TARGET_UNRESPONSIVE
}
