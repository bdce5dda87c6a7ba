package io.millrace.raft.core;

import io.millrace.raft.membership.ChangeRejection;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.membership.MembershipChange;
import java.util.Optional;

/** The rules for when a leader may start a membership change (Ongaro's Raft dissertation, §4.1). */
final class ConfChangeRules {
    /**
     * Returns why the change cannot start now, or empty if it can.
     *
     * @param lastChangeIndex the index of the entry that established the current membership
     * @param firstIndexOfTerm the first index of the leader's term
     * @param caughtUp whether the affected member has caught up with the log
     */
    Optional<ChangeRejection> rejection(
            MembershipChange change,
            Membership current,
            long lastChangeIndex,
            long firstIndexOfTerm,
            long commitIndex,
            boolean caughtUp) {
        if (!committedInTerm(firstIndexOfTerm, commitIndex)) {
            return Optional.of(ChangeRejection.NOTHING_COMMITTED_IN_TERM);
        } else if (lastChangeIndex > commitIndex) {
            return Optional.of(ChangeRejection.CHANGE_IN_PROGRESS); // §4.1: one server at a time
        } else if (change instanceof MembershipChange.Promote && current.contains(change.node()) && !caughtUp) {
            return change.rejection(current).or(() -> Optional.of(ChangeRejection.NOT_CAUGHT_UP));
        }
        return change.rejection(current);
    }

    /**
     * Returns whether the leader has committed an entry in its term. This is Ongaro's correction to §4.1 (raft-dev, 10
     * July 2015). Without it, concurrent changes by two leaders can overwrite a committed entry:
     *
     * <pre>
     * voters are 1, 2, 3, 4
     * term 1   leader 1 appends C = {1,2,3,4,5} to its own log only, and stops
     * term 2   leader 2, elected by 2, 3, 4, appends D = {2,3,4} and commits it with 2 and 3
     * term 3   1 is elected by 1, 4, 5 (a majority of C, none of which has D) and overwrites D
     * </pre>
     */
    private static boolean committedInTerm(long firstIndexOfTerm, long commitIndex) {
        return commitIndex >= firstIndexOfTerm;
    }
}
