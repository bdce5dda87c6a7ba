package io.millrace.controller.metadata;

/** The reason for a reassignment. */
public enum ReassignmentCause {
    /** An operator requested it. */
    REQUESTED,
    /** One of the partition's brokers is draining. */
    DRAIN,
    /**
     * One of the partition's brokers has been down for too long. The reassignment is reverted if the broker returns
     * before it completes.
     */
    BROKER_LOST,
    /** The load on the brokers was unbalanced. */
    BALANCE,
    /** An internal topic had fewer than three replicas or a majority in one rack, and the cluster has grown. */
    CLUSTER_GROWTH
}
