package io.millrace.partition.hosting;

/**
 * The reason why one run of a replica cannot continue.
 *
 * @param problem a description for clients and operators
 */
public record ReplicaFailure(Kind kind, String problem) {
    /** Whether another run can succeed. */
    public enum Kind {
        /** The replica has set a damaged log aside, or has new settings. The next run can start at once. */
        NEEDS_RESTART,
        /**
         * A disk operation or an actor has failed. The failed operation is never repeated, because a second fsync can
         * succeed without the data. The next run takes the log through recovery instead.
         */
        TRANSIENT,
        /** Like {@link #TRANSIENT}, with a full disk as the only cause. */
        OUT_OF_SPACE,
        /** The replica needs an operator, or has violated an invariant. Only a restart of the broker runs it again. */
        PERMANENT
    }
}
