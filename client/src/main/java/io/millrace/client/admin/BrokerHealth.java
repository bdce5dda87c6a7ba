package io.millrace.client.admin;

import java.time.Instant;
import java.util.List;
import java.util.OptionalLong;

/**
 * The health of one broker, as reported by that broker. Immutable.
 *
 * @param brokerId the id of the broker
 * @param version the Millrace version that the broker runs
 * @param status the severity of its worst problem
 * @param problems its problems, most severe first
 * @param leaders the number of partitions that it leads
 * @param replicas the number of replicas assigned to it
 * @param underReplicated the number of under-replicated partitions that it reports; these are partitions that it leads
 *     and leaderless partitions that it is responsible for reporting, so the counts of all brokers add up to the
 *     cluster's total
 * @param lagEntriesMax the largest follower lag among the partitions that it leads, in log entries
 * @param diskFreeBytes the free disk space in bytes; empty if it has not been measured yet
 * @param diskReserveBytes the disk space that the broker keeps free, in bytes
 */
public record BrokerHealth(
        int brokerId,
        String version,
        Status status,
        List<Problem> problems,
        int leaders,
        int replicas,
        int underReplicated,
        long lagEntriesMax,
        OptionalLong diskFreeBytes,
        long diskReserveBytes) {
    /**
     * Creates a health report with a copy of the list of problems.
     *
     * @param brokerId the id of the broker
     * @param version the Millrace version that the broker runs
     * @param status the severity of its worst problem
     * @param problems its problems, most severe first
     * @param leaders the number of partitions that it leads
     * @param replicas the number of replicas assigned to it
     * @param underReplicated the number of under-replicated partitions that it reports
     * @param lagEntriesMax the largest follower lag among the partitions that it leads, in log entries
     * @param diskFreeBytes the free disk space in bytes
     * @param diskReserveBytes the disk space that the broker keeps free, in bytes
     */
    public BrokerHealth {
        problems = List.copyOf(problems);
    }

    /** The severity of a problem, or the highest severity of several problems. */
    public enum Status {
        /** There are no problems. */
        OK,
        /** All requests are served, but fault tolerance is reduced. */
        WARNING,
        /** Some requests are not served, or will not be unless an operator intervenes. */
        CRITICAL
    }

    /**
     * One kind of problem and the resources that it affects. Immutable.
     *
     * @param name the kind of problem, such as {@code UNDER_REPLICATED}; later releases may add more
     * @param severity how serious the problem is
     * @param count the total number of affected resources
     * @param since when the broker first observed the problem, by the broker's clock
     * @param remedy human-readable advice on how to fix the problem
     * @param affected the first few affected resources
     */
    public record Problem(
            String name, Status severity, int count, Instant since, String remedy, List<Affected> affected) {
        /**
         * Creates a problem with a copy of the list of affected resources.
         *
         * @param name the kind of problem, such as {@code UNDER_REPLICATED}
         * @param severity how serious the problem is
         * @param count the total number of affected resources
         * @param since when the broker first observed the problem, by the broker's clock
         * @param remedy human-readable advice on how to fix the problem
         * @param affected the first few affected resources
         */
        public Problem {
            affected = List.copyOf(affected);
        }
    }

    /**
     * A resource that is affected by a problem. Immutable.
     *
     * @param subject the affected partition, replica or broker
     * @param detail a human-readable description of its condition
     * @param since when the broker first observed the problem, by the broker's clock; the problem itself may be older
     */
    public record Affected(String subject, String detail, Instant since) {}
}
