package io.millrace.coordinator.group.state;

/** Bugs that can be injected into the simulations, which must detect each of them. */
enum InjectedBug {
    NONE,
    /** A stale heartbeat is treated as current. */
    IGNORES_EPOCHS,
    /** Partitions are reassigned without waiting for their revocation. */
    DOES_NOT_WAIT_FOR_OWNERS,
    /** The coordinator responds before its decision is committed. */
    RESPONDS_BEFORE_COMMIT,
    /** A new coordinator expires the members that have not contacted it yet. */
    FORGETS_SESSIONS,
    /** A stale offset commit is applied. */
    APPLIES_STALE_COMMITS,
    /** A deposed coordinator's decision is written after its successor has loaded the log. */
    WRITES_WHEN_DEPOSED,
    /** A new coordinator starts serving before it has loaded all committed records. */
    LOADS_INCOMPLETE_LOG,
    /** Checkpoints omit the offsets, and the log is truncated before them. */
    FORGETS_OFFSETS_IN_CHECKPOINTS,
    /** A member keeps processing although it has had no response for longer than its session. */
    MEMBER_NEVER_STOPS
}
