package io.millrace.node.lifecycle;

import io.millrace.common.pacing.Backoff;
import io.millrace.partition.routing.ReplicaId;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The exchange of {@link MemberReport}s with the other brokers, for many groups at a time. Pure.
 *
 * <p>A request has the states of some local replicas, and its response has the states of the same groups' replicas on
 * the other broker. Requests are numbered, and each is one <em>round</em>. One request to each broker is in flight, and
 * it is repeated until it has a response. A broker that connects gets the states of all replicas. Each state is read
 * when it is sent, and messages between two brokers stay in order, so the last report that arrives is the newest.
 */
final class ReportExchange {
    private static final int GROUPS_PER_REQUEST = 2_000;

    private static final class Peer {
        final Set<ReplicaId> unsent = new LinkedHashSet<>();
        BrokerStatus status = BrokerStatus.UNKNOWN;

        /** This broker's fitness in the latest request to the peer. */
        Fitness announced = Fitness.UNKNOWN;

        /** The round of the request in flight, or 0 if there is none. */
        long round;

        TimerQueue.@Nullable Timer repetition;
    }

    private final LifecycleContext context;
    private final Map<Integer, Peer> peers = new TreeMap<>();
    private long round;

    ReportExchange(LifecycleContext context) {
        this.context = context;
    }

    /** Returns the number of the latest round that has begun. */
    long round() {
        return round;
    }

    boolean isConnected(int broker) {
        return peers.containsKey(broker);
    }

    BrokerStatus statusOf(int broker) {
        Peer peer = peers.get(broker);
        return peer == null ? BrokerStatus.UNKNOWN : peer.status;
    }

    /** Includes a replica in the next request to each of these brokers. */
    void report(ReplicaId id, List<Integer> brokers) {
        for (int broker : brokers) {
            Optional.ofNullable(peers.get(broker)).ifPresent(peer -> peer.unsent.add(id));
        }
    }

    void onConnected(int broker) {
        Peer peer = new Peer();
        peers.put(broker, peer);
        forEachSharedWith(broker, replica -> {
            peer.unsent.add(replica.id);
            replica.advance();
        });
    }

    void onLost(int broker) {
        context.timers.cancel(Objects.requireNonNull(peers.remove(broker)).repetition);
        forEachSharedWith(broker, replica -> replica.onReport(broker, MemberReport.UNKNOWN, 0));
    }

    void onReports(int broker, ReportBatch batch) {
        Peer peer = peers.get(broker);
        if (peer == null) {
            return; // The sender repeats its request.
        }
        Fitness before = peer.status.fitness();
        peer.status = batch.status();
        batch.reports()
                .forEach((id, report) -> Optional.ofNullable(context.replicas.get(id))
                        .ifPresent(replica -> replica.onReport(broker, report, batch.response() ? batch.round() : 0)));
        if (peer.status.fitness() != before) {
            forEachSharedWith(broker, ReplicaLifecycle::advance);
        }
        if (!batch.response()) {
            send(broker, batch.round(), true, batch.reports().keySet());
        } else if (batch.round() == peer.round) {
            peer.round = 0;
            context.timers.cancel(peer.repetition);
        }
    }

    /** Begins a round with each broker for which there is news, unless one is in flight. */
    void sendChanges() {
        Fitness fitness = context.conditions.fitness();
        peers.forEach((broker, peer) -> {
            if (peer.announced != fitness) {
                // Send a request even if the fitness changes back, because a response may carry the temporary value.
                peer.announced = Fitness.UNKNOWN;
            }
            if (peer.round == 0 && (!peer.unsent.isEmpty() || peer.announced != fitness)) {
                List<ReplicaId> ids =
                        peer.unsent.stream().limit(GROUPS_PER_REQUEST).toList();
                ids.forEach(peer.unsent::remove);
                peer.round = ++round;
                peer.announced = fitness;
                sendRequest(broker, peer, ids);
            }
        });
    }

    private void sendRequest(int broker, Peer peer, List<ReplicaId> ids) {
        send(broker, peer.round, false, ids);
        peer.repetition = context.timers.schedule(
                context.nowMillis + Backoff.FAULT.delayMillis(), () -> sendRequest(broker, peer, ids));
    }

    private void send(int broker, long number, boolean isResponse, Collection<ReplicaId> ids) {
        Map<ReplicaId, MemberReport> reports = new LinkedHashMap<>();
        for (ReplicaId id : ids) {
            ReplicaLifecycle replica = context.replicas.get(id);
            reports.put(id, replica == null ? MemberReport.UNKNOWN : replica.report());
        }
        context.effects.add(new LifecycleEffect.SendReports(
                broker, new ReportBatch(number, isResponse, context.status(), reports)));
    }

    private void forEachSharedWith(int broker, Consumer<ReplicaLifecycle> action) {
        context.replicas.values().stream()
                .filter(replica -> replica.hasPeerOn(broker))
                .forEach(action);
    }
}
