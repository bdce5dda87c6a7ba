package io.millrace.broker.cluster;

import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.eventstream.EventStream;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.cluster.Member;
import akka.cluster.typed.Cluster;
import io.millrace.controller.metadata.Endpoint;
import io.millrace.partition.hosting.BrokerRole;
import io.millrace.partition.raft.transport.PeerConnections;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.IntPredicate;
import java.util.function.Supplier;

/**
 * The actor that probes the registered brokers to which this broker has no connection (decision 036).
 *
 * <p>Brokers of one cluster can end up in two Akka clusters, for example when one was paused while the others
 * restarted. Akka never merges them, so the brokers of the smaller one restart and join the larger one. The probe also
 * keeps a broker with an empty data directory from bootstrapping; see {@link BootstrapService#noteRequest}.
 */
public final class SplitWatchdog extends AbstractBehavior<SplitWatchdog.Command> {
    static final Duration PROBE_INTERVAL = Duration.ofMillis(500);

    /** Published on the event stream when a disaster recovery has replaced this broker's cluster. The broker exits. */
    public record ClusterReplaced(String reason) {}

    sealed interface Command {}

    private enum Probe implements Command {
        INSTANCE
    }

    private record Probed(int brokerId, Optional<BrokerStatus> status) implements Command {}

    private final Supplier<BrokerStatus> self;
    private final IntPredicate connected;
    private final BiFunction<Integer, Endpoint, CompletionStage<Optional<BrokerStatus>>> probe;
    private final Runnable rejoin;
    private final Set<Integer> probesInFlight = new HashSet<>();

    /** The foreign cluster id that was last logged for each broker id. */
    private final Map<Integer, String> loggedForeign = new HashMap<>();

    public static Behavior<?> of(ActorSystem<?> system, BootstrapService service, PeerConnections connections) {
        Cluster cluster = Cluster.get(system);
        PeerClient client = new PeerClient(system, service.tls());
        return create(
                () -> service.status(cluster),
                broker -> isConnected(cluster, connections, broker),
                (broker, http) -> client.status(http, service.statusRequest(OptionalInt.of(broker))),
                () -> ClusterRemoval.downSelf(system));
    }

    private static boolean isConnected(Cluster cluster, PeerConnections connections, int broker) {
        for (Member member : cluster.state().getMembers()) {
            if (member.hasRole(BrokerRole.of(broker))
                    && connections.isConnected(member.address().hostPort())) {
                return true;
            }
        }
        return false;
    }

    /**
     * Creates the behavior.
     *
     * @param connected tests whether the replication connection to a broker is open; it closes seconds before the
     *     failure detector notices that a process has exited
     * @param rejoin leaves this Akka cluster and restarts the broker
     */
    static Behavior<Command> create(
            Supplier<BrokerStatus> self,
            IntPredicate connected,
            BiFunction<Integer, Endpoint, CompletionStage<Optional<BrokerStatus>>> probe,
            Runnable rejoin) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
            timers.startTimerWithFixedDelay(Probe.INSTANCE, PROBE_INTERVAL);
            return new SplitWatchdog(context, self, connected, probe, rejoin);
        }));
    }

    private SplitWatchdog(
            ActorContext<Command> context,
            Supplier<BrokerStatus> self,
            IntPredicate connected,
            BiFunction<Integer, Endpoint, CompletionStage<Optional<BrokerStatus>>> probe,
            Runnable rejoin) {
        super(context);
        this.self = self;
        this.connected = connected;
        this.probe = probe;
        this.rejoin = rejoin;
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessageEquals(Probe.INSTANCE, this::onProbe)
                .onMessage(Probed.class, this::onProbed)
                .build();
    }

    private Behavior<Command> onProbe() {
        BrokerStatus status = self.get();
        Set<Integer> local = status.availableBrokers();
        if (local.isEmpty()) {
            return this;
        }
        status.cluster().orElseThrow().members().httpEndpoints().forEach((broker, http) -> {
            boolean missing = broker != status.brokerId() && !(local.contains(broker) && connected.test(broker));
            if (missing && probesInFlight.add(broker)) {
                getContext()
                        .pipeToSelf(
                                probe.apply(broker, http),
                                (peer, failure) -> new Probed(broker, failure == null ? peer : Optional.empty()));
            }
        });
        return this;
    }

    private Behavior<Command> onProbed(Probed probed) {
        probesInFlight.remove(probed.brokerId());
        BrokerStatus status = self.get();
        BrokerStatus peer = probed.status().orElse(null);
        if (peer == null || peer.clusterId().isEmpty()) {
            return this;
        }
        if (peer.hasReplacedClusterOf(status)) {
            getContext()
                    .getSystem()
                    .eventStream()
                    .tell(new EventStream.Publish<>(new ClusterReplaced(peer.fencingMessage())));
            return this;
        }
        if (!peer.clusterId().equals(status.clusterId())) {
            logForeign(probed.brokerId(), peer);
            return this;
        }
        boolean isMemberOfPeerCluster = peer.members().stream().anyMatch(node -> node.brokerId() == status.brokerId());
        if (isMemberOfPeerCluster || !isGreater(peer.availableBrokers(), status.availableBrokers())) {
            return this;
        }
        getContext()
                .getLog()
                .warn(
                        "Brokers {} have formed the cluster without this broker, whose side has only {}; restarting to join them",
                        peer.availableBrokers(),
                        status.availableBrokers());
        rejoin.run();
        return Behaviors.stopped();
    }

    private void logForeign(int brokerId, BrokerStatus peer) {
        String clusterId = peer.clusterId().orElseThrow();
        if (!clusterId.equals(loggedForeign.put(brokerId, clusterId))) {
            getContext()
                    .getLog()
                    .error(
                            "The address of broker {} leads to another cluster, {}, which is ignored. If broker {} lost its data"
                                    + " directory, stop it, empty the directory and start it with millrace.cluster.seeds set",
                            brokerId,
                            clusterId,
                            brokerId);
        }
    }

    /**
     * Returns whether this side must join the other. This is true for exactly one of two sides. A broker that is on
     * both sides counts for the other one.
     */
    static boolean isGreater(Set<Integer> remote, Set<Integer> local) {
        Set<Integer> localOnly = new TreeSet<>(local);
        localOnly.removeAll(remote);
        if (remote.isEmpty() || localOnly.isEmpty()) {
            return false;
        }
        return remote.size() == localOnly.size()
                ? Collections.min(remote) < Collections.min(localOnly)
                : remote.size() > localOnly.size();
    }
}
