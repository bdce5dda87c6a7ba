package io.millrace.cluster.chaos;

import java.util.List;

/**
 * A fault with a start time and a duration.
 *
 * @param beginMillis the time since the start of the run
 * @param brokers the affected broker for KILL and PAUSE; the brokers isolated from all others for PARTITION and ONE_WAY
 * @param breaksConnections whether healing resets the connections and drops data in flight, instead of delivering it
 *     late
 */
record Fault(Kind kind, long beginMillis, long durationMillis, List<Integer> brokers, boolean breaksConnections) {
    enum Kind {
        /** SIGKILL, followed by a restart when the fault ends. */
        KILL,
        /** SIGSTOP, followed by SIGCONT when the fault ends. */
        PAUSE,
        /** A network partition in both directions. */
        PARTITION,
        /** A partition that blocks only the connections opened by the affected brokers. */
        ONE_WAY
    }

    int broker() {
        return brokers.get(0);
    }

    long endMillis() {
        return beginMillis + durationMillis;
    }

    @Override
    public String toString() {
        return kind + " broker " + broker() + " for " + durationMillis + " ms"
                + (breaksConnections ? ", connections reset at the end" : "");
    }
}
