package io.millrace.client.admin;

import io.millrace.client.common.HostPort;
import java.util.List;
import java.util.OptionalInt;

/**
 * The cluster, as seen by the responding broker. Immutable.
 *
 * @param clusterId the unique id of the cluster
 * @param controllerId the id of the broker that runs the controller; empty if unknown
 * @param brokers all registered brokers that have this client's listener, including those that are down
 */
public record ClusterDescription(String clusterId, OptionalInt controllerId, List<BrokerDescription> brokers) {
    /**
     * Creates a description with a copy of the list of brokers.
     *
     * @param clusterId the unique id of the cluster
     * @param controllerId the id of the broker that runs the controller
     * @param brokers all registered brokers that have this client's listener, including those that are down
     */
    public ClusterDescription {
        brokers = List.copyOf(brokers);
    }

    /**
     * A registered broker. Immutable.
     *
     * @param id the id of the broker
     * @param address its address on the listener that this client uses
     * @param httpAddress the address of its HTTP management API, as {@code host:port}
     * @param alive whether the responding broker can reach it
     * @param listeners its listeners other than the default one; empty without DESCRIBE on the cluster
     */
    public record BrokerDescription(
            int id, HostPort address, String httpAddress, boolean alive, List<ListenerDescription> listeners) {}

    /**
     * A named client listener of a broker. Immutable.
     *
     * @param name its name in {@code millrace.listeners}
     * @param address its advertised address
     * @param securityProtocol PLAINTEXT, SSL, SASL_SSL or SASL_PLAINTEXT
     */
    public record ListenerDescription(String name, HostPort address, String securityProtocol) {}
}
