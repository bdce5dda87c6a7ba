package io.millrace.node.lifecycle;

/** What the replicas of a broker can do for their groups, the best first. The names are sent to other brokers. */
enum Fitness {
    CAN_LEAD,
    /** The broker's disk is nearly full, or the broker is shutting down. */
    CAN_FOLLOW,
    /** The broker's disk is full. */
    CANNOT_APPEND,
    /** The broker is unreachable, or has not reported its fitness yet. */
    UNKNOWN
}
