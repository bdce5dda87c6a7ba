package io.millrace.coordinator.scheduler.state;

/**
 * The status of a message in the scheduler.
 *
 * <pre>
 *  PENDING ── time ────┬─▶ DELIVERING ─▶ DELIVERED
 *  PREPARED ── commit ─┘        └──────▶ REJECTED ──┬─▶ DEAD_LETTER
 *      └── no decision ────────────────▶ UNDECIDED ─┘
 * </pre>
 *
 * Only PENDING and PREPARED can become CANCELLED. A message becomes LOST if its payload is missing or it is skipped.
 */
public enum MessageStatus {
    PENDING,
    PREPARED,
    DELIVERING,
    UNDECIDED,
    REJECTED,
    DELIVERED,
    CANCELLED,
    DEAD_LETTER,
    LOST;

    public boolean isFinished() {
        return this == DELIVERED || this == CANCELLED || this == DEAD_LETTER || this == LOST;
    }

    /** Returns whether the message still has to be written to the dead-letter topic. */
    public boolean needsDeadLetter() {
        return this == UNDECIDED || this == REJECTED;
    }
}
