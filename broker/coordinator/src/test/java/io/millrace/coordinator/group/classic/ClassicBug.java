package io.millrace.coordinator.group.classic;

/** A bug that the simulation plants around the state machine, to show that its checks can fail. */
enum ClassicBug {
    NONE,
    /** Responses are sent before the records are committed. */
    RESPONDS_BEFORE_COMMIT,
    /** A generation is stored only with its assignment, as in Kafka, so a failover can reuse its number. */
    GENERATION_NOT_STORED,
    /** The assignment is not stored. */
    ASSIGNMENT_NOT_STORED,
    /** The new member id of a restarted static member is not stored. */
    REPLACEMENT_NOT_STORED,
    /** A commit is accepted with any generation. */
    COMMIT_IGNORES_GENERATION,
    /** A commit of a static member is accepted with any member id. */
    COMMIT_IGNORES_FENCING,
    /** The leader's assignment is accepted with any generation. */
    SYNC_IGNORES_GENERATION,
    /** The timeouts never fire once the first generation exists. */
    NO_TIMEOUTS
}
