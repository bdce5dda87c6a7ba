package io.millrace.broker.cluster;

import io.millrace.broker.storage.ClusterRecord;
import io.millrace.controller.metadata.Endpoint;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * The status that a broker reports to peers that are looking for a cluster.
 *
 * @param nodeId unique to this incarnation of the broker; identifies a broker that is reachable under several addresses
 * @param http its advertised HTTP address
 * @param configuredVoters its setting {@code cluster.metadata-voters}
 * @param cluster the cluster that its data directory belongs to; empty for a new directory
 * @param members the members of the Akka cluster that it has joined, including itself; empty if it has joined none
 */
record BrokerStatus(
        String nodeId,
        int brokerId,
        String directoryId,
        String clusterName,
        Endpoint http,
        Set<Integer> configuredVoters,
        Optional<ClusterRecord> cluster,
        List<Node> members) {
    /**
     * A member of an Akka cluster.
     *
     * @param address the address of its cluster port
     * @param available whether it is up and reachable
     */
    record Node(int brokerId, Endpoint address, boolean available) {}

    BrokerStatus {
        configuredVoters = Collections.unmodifiableSet(new TreeSet<>(configuredVoters));
        members = List.copyOf(members);
    }

    Optional<String> clusterId() {
        return cluster.map(record -> record.identity().clusterId());
    }

    /** Returns whether this broker's cluster has replaced the other broker's in a disaster recovery. */
    boolean hasReplacedClusterOf(BrokerStatus other) {
        return cluster.isPresent()
                && other.clusterId()
                        .filter(cluster.get().identity().replacedClusterIds()::contains)
                        .isPresent();
    }

    /** Returns the error for a broker whose cluster this broker's cluster has replaced. */
    String fencingMessage() {
        return "this data directory is fenced: 'millrace recover' has replaced its cluster with "
                + clusterId().orElseThrow() + ", according to broker " + brokerId + " at " + http
                + ". If this broker is a survivor in that plan, run 'millrace recover --confirm' here too."
                + " Otherwise move the directory away, keep it, and start with an empty one; see docs/guides/recovery.md";
    }

    /** Returns the ids of the available members, or an empty set if this broker is not one of them. */
    Set<Integer> availableBrokers() {
        Set<Integer> ids = members.stream()
                .filter(Node::available)
                .map(Node::brokerId)
                .collect(Collectors.toCollection(TreeSet::new));
        return ids.contains(brokerId) ? ids : Set.of();
    }
}
