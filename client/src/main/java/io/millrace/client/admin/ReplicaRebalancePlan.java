package io.millrace.client.admin;

import java.util.List;

/**
 * The replica reassignments that even out the load on the brokers, relative to their capacity. Immutable.
 *
 * @param reassignments the first 1,000 reassignments; empty if the replicas are already balanced
 * @param brokers the load of each broker that is eligible to host replicas
 * @param recommended whether the imbalance is large enough to justify a rebalance
 * @param inProgress whether a rebalance is running; it continues until the replicas are balanced or it is stopped
 */
public record ReplicaRebalancePlan(
        List<ReassignmentPlan.Reassignment> reassignments,
        List<BrokerLoad> brokers,
        boolean recommended,
        boolean inProgress) {
    /**
     * Creates a plan from copies of the given lists.
     *
     * @param reassignments the first 1,000 reassignments
     * @param brokers the load of each broker that is eligible to host replicas
     * @param recommended whether the imbalance is large enough to justify a rebalance
     * @param inProgress whether a rebalance is running
     */
    public ReplicaRebalancePlan {
        reassignments = List.copyOf(reassignments);
        brokers = List.copyOf(brokers);
    }

    /**
     * A broker's load before and after a plan. Immutable.
     *
     * @param brokerId the id of the broker
     * @param before the load once the reassignments already in progress have finished
     * @param after the load after all reassignments of the plan
     */
    public record BrokerLoad(int brokerId, Load before, Load after) {}

    /**
     * The load on one broker. Immutable.
     *
     * @param replicas the number of replicas that it hosts
     * @param preferredLeaders the number of partitions for which it is the preferred leader
     * @param bytesInPerSecond the write rate of its replicas, as reported by their leaders a few seconds ago
     * @param sizeBytes the total size of its replicas, as reported by their leaders a few seconds ago
     * @param relativeLoad the combined load relative to the broker's capacity; the mean of all brokers is 1
     */
    public record Load(
            int replicas, int preferredLeaders, long bytesInPerSecond, long sizeBytes, double relativeLoad) {}
}
