package io.millrace.raft.passivation;

import io.millrace.raft.model.LogPosition;

/**
 * What a broker reports to the other brokers of a group about its own member.
 *
 * @param last the end of the member's log if it is idle or passive, and otherwise {@link LogPosition#ZERO}
 */
public record MemberReport(Kind kind, LogPosition last) {
    public static final MemberReport UNKNOWN = new MemberReport(Kind.UNKNOWN, LogPosition.ZERO);
    public static final MemberReport ACTIVE = new MemberReport(Kind.ACTIVE, LogPosition.ZERO);

    /** The ordinals are sent between brokers, so they must never change. */
    public enum Kind {
        /** The broker has no such member, or has not opened it yet. */
        UNKNOWN,
        ACTIVE,
        /** The member leads, and asks its followers to passivate. */
        IDLE_LEADER,
        /** The member has stopped. Its log stays unchanged until the broker reports something else. */
        PASSIVE
    }
}
