package io.millrace.client.admin;

import java.util.List;

/**
 * The leadership transfers that even out the load on the brokers. Immutable.
 *
 * @param transfers the leadership transfers; empty if the leaders are already balanced
 * @param brokers the load of each broker that hosts replicas
 */
public record LeaderRebalancePlan(List<Transfer> transfers, List<LeaderLoad> brokers) {

    /**
     * Creates a plan from copies of the given lists.
     *
     * @param transfers the leadership transfers
     * @param brokers the load of each broker that hosts replicas
     */
    public LeaderRebalancePlan {
        transfers = List.copyOf(transfers);
        brokers = List.copyOf(brokers);
    }

    /**
     * One leadership transfer. Immutable.
     *
     * @param topic the name of the topic
     * @param partition the partition number
     * @param from the id of the current leader
     * @param to the id of the new leader
     * @param reason a human-readable reason for the transfer
     */
    public record Transfer(String topic, int partition, int from, int to, String reason) {}

    /**
     * A broker's leader load, relative to the mean of all brokers, which is 1. Immutable.
     *
     * @param brokerId the id of the broker
     * @param before the load as reported by the brokers a few seconds ago
     * @param after the expected load after all transfers
     */
    public record LeaderLoad(int brokerId, double before, double after) {}
}
