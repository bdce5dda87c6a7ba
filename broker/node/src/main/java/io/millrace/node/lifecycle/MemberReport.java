package io.millrace.node.lifecycle;

import io.millrace.raft.model.LogPosition;

/**
 * What a broker reports to the other brokers of a group about its own member.
 *
 * @param last the end of the member's log if it is idle or passive, and otherwise {@link LogPosition#ZERO}
 */
record MemberReport(Kind kind, LogPosition last) {
    static final MemberReport UNKNOWN = new MemberReport(Kind.UNKNOWN, LogPosition.ZERO);
    static final MemberReport ACTIVE = new MemberReport(Kind.ACTIVE, LogPosition.ZERO);

    /** The ordinals are sent between brokers, so they must never change. */
    enum Kind {
        /** The broker has no such member, or that member has neither a run nor a summary. */
        UNKNOWN,
        ACTIVE,
        /** The member leads, and asks its followers to passivate. */
        IDLE_LEADER,
        /** The member has stopped. Its log stays unchanged until the broker reports something else. */
        PASSIVE
    }
}
