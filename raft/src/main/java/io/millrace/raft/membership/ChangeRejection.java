package io.millrace.raft.membership;

/** The reason why a membership change was rejected. */
public enum ChangeRejection {
    NOT_LEADER,
    /** The leader has not yet committed an entry in its term. This is transient. */
    NOTHING_COMMITTED_IN_TERM,
    /** The previous change is not committed yet. */
    CHANGE_IN_PROGRESS,
    /** A leadership transfer is in progress. Retry with the next leader. */
    TRANSFERRING,
    /** The learner is too far behind to be promoted. */
    NOT_CAUGHT_UP,
    NOT_A_MEMBER,
    /** The change would leave the group without voters. */
    LAST_VOTER,
    /** The change would have no effect. */
    UNCHANGED
}
