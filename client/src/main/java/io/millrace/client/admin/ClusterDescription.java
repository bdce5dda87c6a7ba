package io.millrace.client.admin;

import io.millrace.client.common.HostPort;
import java.util.List;
import java.util.OptionalInt;

/**
 * The cluster, as seen by the responding broker. Immutable.
 *
 * @param clusterId the unique id of the cluster
 * @param controllerId the id of the broker that runs the controller; empty if unknown
 * @param brokers all registered brokers, including those that are down
 */
public record ClusterDescription(String clusterId, OptionalInt controllerId, List<BrokerDescription> brokers) {
    /**
     * Creates a description with a copy of the list of brokers.
     *
     * @param clusterId the unique id of the cluster
     * @param controllerId the id of the broker that runs the controller
     * @param brokers all registered brokers, including those that are down
     */
    public ClusterDescription {
        brokers = List.copyOf(brokers);
    }

    /**
     * A registered broker. Immutable.
     *
     * @param id the id of the broker
     * @param address the address of its client listener
     * @param httpAddress the address of its HTTP management API, as {@code host:port}
     * @param alive whether the responding broker can reach it
     */
    public record BrokerDescription(int id, HostPort address, String httpAddress, boolean alive) {}
}
