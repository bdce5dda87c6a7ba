package io.millrace.cluster.chaos;

import java.util.List;

/**
 * A fault with a start time and a duration.
 *
 * @param beginMillis the time since the start of the run
 * @param brokers the affected broker, or the two ends of the link for LINK and LINK_ONE_WAY, or all brokers for some
 *     POWER_LOSS faults; empty for the store
 * @param breaksConnections whether healing resets the connections and drops data in flight, instead of delivering it
 *     late
 */
public record Fault(
        Kind kind, long beginMillis, long durationMillis, List<Integer> brokers, boolean breaksConnections) {
    public enum Kind {
        /** SIGKILL, followed by a restart when the fault ends. */
        KILL,
        /** SIGTERM, followed by a restart when the fault ends. */
        RESTART,
        /** Like KILL, and one kind of the broker's files is damaged. */
        FILE_DAMAGE,
        /** Like RESTART, and half of the broker's logs are replaced by those of other partitions. */
        FOREIGN_LOGS,
        /** Like RESTART, and the newest segment of each partition is emptied. */
        EMPTIED_LOGS,
        /** The data directory is copied. At the end, the broker is killed, and restarts on that copy or parts of it. */
        OLDER_DIRECTORY,
        /** SIGSTOP, followed by SIGCONT when the fault ends. */
        PAUSE,
        /** A network partition in both directions. */
        PARTITION,
        /** A partition that blocks only the traffic from the affected broker. */
        ONE_WAY,
        /** A cut between two brokers in both directions. */
        LINK,
        /** A cut that blocks only the traffic from the first broker to the second. */
        LINK_ONE_WAY,
        /** The object store closes its connections and refuses new ones. */
        STORE_DOWN,
        /** Requests to the object store and its responses are held back. */
        STORE_HANGS,
        /** The object store rejects the brokers' credentials. */
        STORE_DENIES,
        /** Writes to the data disk block. */
        DISK_HANGS,
        /** Writes to the disk of the log file block. */
        LOG_HANGS,
        /** The data disk returns I/O errors. At the end, the broker is restarted on the repaired disk. */
        DISK_FAILS,
        /** Another file takes the data disk below half of its reserve. */
        DISK_FULL,
        /** The brokers die, and their disks lose all writes that were not fsynced. */
        POWER_LOSS,
        /** The wall clock steps, and steps back at the end. */
        CLOCK_STEP;

        boolean destroysData() {
            return this == FILE_DAMAGE || this == FOREIGN_LOGS || this == EMPTIED_LOGS || this == OLDER_DIRECTORY;
        }
    }

    public int broker() {
        return brokers.get(0);
    }

    /** Returns whether this fault blocks the traffic from one broker to a different one. */
    public boolean cuts(int from, int to) {
        return switch (kind) {
            case PARTITION -> from == broker() || to == broker();
            case ONE_WAY -> from == broker();
            case LINK -> brokers.containsAll(List.of(from, to));
            case LINK_ONE_WAY -> brokers.equals(List.of(from, to));
            default -> false;
        };
    }

    public long endMillis() {
        return beginMillis + durationMillis;
    }

    @Override
    public String toString() {
        return kind + (brokers.isEmpty() ? "" : brokers.size() > 2 ? " of all brokers" : " broker " + broker())
                + (brokers.size() == 2 ? " to " + brokers.get(1) : "") + " for " + durationMillis + " ms"
                + (breaksConnections ? ", connections reset at the end" : "");
    }
}
