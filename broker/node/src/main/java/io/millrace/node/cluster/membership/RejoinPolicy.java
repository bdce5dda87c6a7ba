package io.millrace.node.cluster.membership;

/** Whether a broker that is detached from the Akka cluster may stop, so that its owner can start it again. */
public enum RejoinPolicy {
    /** The owner does not restart the broker. */
    NEVER,
    ALWAYS,
    /**
     * The broker may restart only if it has been a member during this run. This applies after a restart in order to
     * rejoin. If the join fails again, for example because the cluster port is blocked, further restarts would not
     * help.
     */
    AFTER_JOINING
}
