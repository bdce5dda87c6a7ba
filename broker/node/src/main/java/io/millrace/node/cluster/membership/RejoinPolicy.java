package io.millrace.node.cluster.membership;

/** Whether a broker that is detached from the Akka cluster may stop, so that its owner can start it again. */
public enum RejoinPolicy {
    /** The owner does not restart the broker. */
    NEVER,
    ALWAYS,
    /** The previous run ended in order to rejoin. If this one cannot join, another restart would not help either. */
    AFTER_JOINING
}
