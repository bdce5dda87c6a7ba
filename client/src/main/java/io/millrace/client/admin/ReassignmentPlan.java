package io.millrace.client.admin;

import io.millrace.protocol.TopicPartition;
import java.util.List;

/**
 * The partition reassignments that an operation started, or would start in a dry run. Immutable.
 *
 * @param reassignments the reassignments
 * @param brokers the load of every registered broker before and after the reassignments
 * @param warnings human-readable warnings; for example, about partitions that get two replicas, which tolerate no
 *     failure
 */
public record ReassignmentPlan(
        List<Reassignment> reassignments, List<ReplicaRebalancePlan.BrokerLoad> brokers, List<String> warnings) {
    /**
     * Creates a plan from copies of the given lists.
     *
     * @param reassignments the reassignments
     * @param brokers the load of every registered broker before and after the reassignments
     * @param warnings human-readable warnings
     */
    public ReassignmentPlan {
        reassignments = List.copyOf(reassignments);
        brokers = List.copyOf(brokers);
        warnings = List.copyOf(warnings);
    }

    /**
     * The planned reassignment of one partition. Immutable.
     *
     * @param partition the topic and partition
     * @param from the ids of the brokers that host the partition, or the target of an earlier reassignment
     * @param to the ids of the target brokers, with the preferred leader first
     * @param reason a human-readable reason for the reassignment
     */
    public record Reassignment(TopicPartition partition, List<Integer> from, List<Integer> to, String reason) {
        /**
         * Creates a reassignment from copies of the given lists.
         *
         * @param partition the topic and partition
         * @param from the ids of the brokers that host the partition, or the target of an earlier reassignment
         * @param to the ids of the target brokers, with the preferred leader first
         * @param reason a human-readable reason for the reassignment
         */
        public Reassignment {
            from = List.copyOf(from);
            to = List.copyOf(to);
        }
    }
}
