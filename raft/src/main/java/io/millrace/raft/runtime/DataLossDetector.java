package io.millrace.raft.runtime;

import io.millrace.raft.message.HardState;
import io.millrace.raft.model.LogPosition;
import java.util.Optional;
import java.util.function.LongSupplier;

/**
 * Detects at startup whether a member has lost any of its durable state.
 *
 * <pre>
 * journal   log             conclusion
 * empty     never created   new member, or a joining one if it did not bootstrap the group
 * empty     no entries      new member that stopped before anything happened
 * empty     entries         journal lost
 * older     entries         journal tail lost: a term is always journaled before its entries are written
 * present   never created   log lost: the log is created durably before the first journal write
 * present   corrupted       part of the log lost
 * present   incomplete      acknowledged entries may be lost, because the redo log was corrupt
 * present   present         nothing lost
 * </pre>
 * A journal lost before the log has its first entry goes undetected. At most a vote is forgotten in that case.
 *
 * <p>The replacement hard state is journaled before a new log is created, so that the loss is still detected after a
 * crash between the two steps.
 */
final class DataLossDetector {
    /** The state in which the log was found. */
    enum LogState {
        NEVER_CREATED,
        PRESENT,
        /** Intact, but it may end before an entry that it has acknowledged. */
        INCOMPLETE,
        /** Corrupted, and quarantined so that a new log can be created. */
        CORRUPTED
    }

    private DataLossDetector() {}

    /**
     * Returns the hard state to start with instead of the journaled one, or empty if nothing was lost.
     *
     * @param isBootstrapMember whether the member was part of the group when it was created
     * @param incarnations supplies a random incarnation
     */
    static Optional<HardState> replacementHardState(
            HardState journal,
            LogState logState,
            LogPosition last,
            boolean isBootstrapMember,
            LongSupplier incarnations) {
        boolean journalIsEmpty = journal.equals(HardState.INITIAL);
        boolean journalIsTruncated = last.term() > journal.term();
        boolean isComplete = journalIsEmpty
                ? isBootstrapMember && logState != LogState.CORRUPTED && last.index() == 0
                : logState == LogState.PRESENT && !journalIsTruncated;
        if (isComplete) {
            return Optional.empty();
        }
        long term = Math.max(journal.term(), last.term());
        return Optional.of(HardState.recovering(
                term,
                term == journal.term() ? journal.vote() : Optional.empty(),
                journalIsEmpty || journalIsTruncated || logState == LogState.INCOMPLETE
                        ? incarnations.getAsLong()
                        : HardState.nextIncarnation(journal.incarnation())));
    }
}
