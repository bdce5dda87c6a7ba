package io.millrace.broker.group.state;

/** What a broken implementation might do: the simulations must find each. */
enum Flaw {
    NONE,
    /** A heartbeat that comes late is taken for one of now. */
    IGNORES_EPOCHS,
    /** Partitions are given on as soon as they are taken away. */
    DOES_NOT_WAIT_FOR_OWNERS,
    /** Answers before the decision is committed. */
    ANSWERS_BEFORE_COMMIT,
    /** A new coordinator takes members for dead whom it has not heard yet. */
    FORGETS_SESSIONS,
    /** A commit that was overtaken holds. */
    LETS_OFFSETS_GO_BACK,
    /** What a deposed coordinator decides is written after its successor has read the log. */
    WRITES_WHEN_DEPOSED,
    /** A new coordinator begins before it has read all that is committed. */
    READS_TOO_LITTLE,
    /** The log is cut before its last checkpoint, and that has no offsets. */
    FORGETS_OFFSETS_IN_CHECKPOINTS,
    /** A member acts on although nobody has answered it for long. */
    MEMBER_NEVER_STOPS
}
