package io.millrace.node.lifecycle;

import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.Set;

/**
 * The model of one broker's {@code LeaderDirectory}. A higher term supersedes a lower one. Within a term, the first claim
 * stays until it is withdrawn.
 */
final class SimulatedDirectory {
    private record Claim(long term, boolean leads) {}

    /** The highest known term, and the brokers that claim the partition in it. */
    private record Known(long term, Set<Integer> claimants) {}

    private final SimulatedNode node;
    private final Map<SimulatedTopic, Claim> ownClaims = new LinkedHashMap<>();
    private final Map<SimulatedTopic, Known> known = new LinkedHashMap<>();
    private final Map<SimulatedNode, Set<SimulatedTopic>> unsent = new LinkedHashMap<>();

    SimulatedDirectory(SimulatedNode node) {
        this.node = node;
    }

    OptionalInt leaderOf(SimulatedTopic topic) {
        return knownOf(topic).claimants().stream().mapToInt(broker -> broker).findFirst();
    }

    boolean claims(SimulatedTopic topic) {
        return ownClaims.getOrDefault(topic, new Claim(0, false)).leads();
    }

    void claim(SimulatedTopic topic, long term) {
        announce(topic, new Claim(term, true));
    }

    void disclaim(SimulatedTopic topic, long term, OptionalInt leader) {
        if (leader.isEmpty() || !leader.equals(leaderOf(topic))) {
            apply(topic, node.broker, new Claim(term, false));
        }
        Claim own = ownClaims.get(topic);
        if (own != null && own.leads()) {
            announce(topic, new Claim(own.term(), false));
        }
    }

    void onConnected(SimulatedNode peer) {
        peer.directory.unsent.put(node, new LinkedHashSet<>(peer.directory.ownClaims.keySet()));
    }

    void onLost(SimulatedNode peer) {
        peer.directory.unsent.remove(node);
        known.values().forEach(entry -> entry.claimants().remove(peer.broker));
    }

    /** Sends the changed claims to the brokers that are reachable. The others get them in a later call. */
    void sendChanges() {
        unsent.forEach((peer, topics) -> {
            if (!topics.isEmpty() && node.cluster.brokers.canReach(node.broker, peer.broker)) {
                topics.forEach(topic -> send(peer, topic, Objects.requireNonNull(ownClaims.get(topic))));
                topics.clear();
            }
        });
    }

    private void send(SimulatedNode peer, SimulatedTopic topic, Claim claim) {
        peer.receiveFrom(node, () -> peer.directory.apply(topic, node.broker, claim));
    }

    private void announce(SimulatedTopic topic, Claim claim) {
        ownClaims.put(topic, claim);
        apply(topic, node.broker, claim);
        unsent.values().forEach(topics -> topics.add(topic));
        sendChanges();
    }

    private void apply(SimulatedTopic topic, int broker, Claim claim) {
        if (claim.term() > knownOf(topic).term()) {
            known.put(topic, new Known(claim.term(), new LinkedHashSet<>()));
        }
        Known entry = knownOf(topic);
        if (claim.term() == entry.term() && claim.leads()) {
            entry.claimants().add(broker);
        } else if (claim.term() == entry.term()) {
            entry.claimants().remove(broker);
        }
    }

    private Known knownOf(SimulatedTopic topic) {
        return known.computeIfAbsent(topic, any -> new Known(0, new LinkedHashSet<>()));
    }
}
