package io.millrace.broker.cluster;

import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.ClusterEvent;
import akka.cluster.Member;
import akka.cluster.typed.Cluster;
import akka.cluster.typed.Subscribe;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.millrace.broker.config.BrokerSettings;
import io.millrace.broker.security.tls.BrokerTls;
import io.millrace.broker.storage.StartupException;
import io.millrace.partition.hosting.BrokerRole;
import io.millrace.partition.raft.transport.PeerConnections;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Supplier;

/**
 * The setup of this broker's {@link PeerConnections}, which it keeps in line with the cluster's members. Each member
 * publishes its replication port as the role {@code replication-<port>}, so the others learn the port together with the
 * membership.
 */
public final class ReplicationNetwork {
    private static final String ROLE_PREFIX = "replication-";
    private static final String ROLES = "akka.cluster.roles";
    private static final String OUTBOUND_HOST = "akka.remote.artery.advanced.tcp.outbound-client-hostname";
    /** The send queue limit per peer. Beyond it the peer is down or far behind, and Raft will resend. */
    private static final long QUEUE_BYTES_MAX = 64L << 20;
    /**
     * The frame size limit. An entry is sent in one frame, and is normally no larger than a request. After
     * deduplication, however, the remaining records may grow to their decompressed size.
     */
    private static final int FRAME_BYTES_MAX = 80 << 20;
    /** Brokers send their handshake at once, so even a large cluster has few connections without one. */
    private static final int HANDSHAKES_MAX = 512;

    private ReplicationNetwork() {}

    /**
     * Binds the replication port.
     *
     * @param descriptorsMax the share of the file descriptor limit for connections to this port
     * @throws StartupException if the port is unavailable
     */
    public static PeerConnections open(
            BrokerSettings settings, Supplier<String> clusterId, long descriptorsMax, Optional<BrokerTls> tls) {
        BrokerSettings.Cluster cluster = settings.cluster();
        InetSocketAddress listen = new InetSocketAddress(cluster.bind().host(), cluster.bindReplicationPort());
        String outboundHost = settings.akka().getString(OUTBOUND_HOST);
        // The largest entry must fit, or it could never be replicated.
        long largestFrameBytes = settings.decompressedBytesMax() + settings.decompressedBytesMax() / 4L;
        PeerConnections.Limits limits = new PeerConnections.Limits(
                FRAME_BYTES_MAX,
                QUEUE_BYTES_MAX,
                Math.max(cluster.receiveBytesMax(), largestFrameBytes),
                cluster.receiveTimeout(),
                (int) Math.max(1, Math.min(HANDSHAKES_MAX, descriptorsMax)));
        try {
            return PeerConnections.open(new PeerConnections.Settings(
                    listen,
                    Optional.of(outboundHost).filter(host -> !host.isEmpty()),
                    cluster.name() + "@" + cluster.address(),
                    clusterId,
                    limits,
                    tls.map(BrokerPeerTls::new)));
        } catch (IOException e) {
            throw new StartupException(
                    "millrace.cluster.replication-port: cannot listen on " + listen + ": " + e.getMessage(), e);
        }
    }

    /** Returns the actor system's configuration with the role that publishes the replication port. */
    public static Config withRole(BrokerSettings settings) {
        List<String> roles = new ArrayList<>(settings.akka().getStringList(ROLES));
        roles.add(ROLE_PREFIX + settings.cluster().replicationPort());
        return ConfigFactory.parseMap(Map.of(ROLES, roles)).withFallback(settings.akka());
    }

    /** Returns an actor that connects to each member when it is Up, and disconnects when it is removed. */
    public static Behavior<ClusterEvent.ClusterDomainEvent> membershipListener(PeerConnections connections) {
        return Behaviors.setup(context -> {
            Cluster cluster = Cluster.get(context.getSystem());
            cluster.subscriptions().tell(Subscribe.create(context.getSelf(), ClusterEvent.ClusterDomainEvent.class));
            return Behaviors.receive(ClusterEvent.ClusterDomainEvent.class)
                    .onMessage(ClusterEvent.MemberUp.class, up -> {
                        Member member = up.member();
                        if (!member.uniqueAddress().equals(cluster.selfMember().uniqueAddress())) {
                            addPeer(connections, member);
                        }
                        return Behaviors.same();
                    })
                    .onMessage(ClusterEvent.MemberRemoved.class, removed -> {
                        connections.removePeer(removed.member().address().hostPort());
                        return Behaviors.same();
                    })
                    .onAnyMessage(other -> Behaviors.same())
                    .build();
        });
    }

    private static void addPeer(PeerConnections connections, Member member) {
        OptionalInt port = portOf(member);
        OptionalInt brokerId = BrokerRole.brokerIn(member.getRoles());
        if (port.isPresent() && brokerId.isPresent()) {
            String host = member.address().getHost().orElseThrow();
            connections.addPeer(
                    member.address().hostPort(),
                    brokerId.getAsInt(),
                    InetSocketAddress.createUnresolved(host, port.getAsInt()));
        }
    }

    /** Returns a member's replication port, or empty if its version has none. */
    private static OptionalInt portOf(Member member) {
        return member.getRoles().stream()
                .filter(role -> role.matches(ROLE_PREFIX + "[0-9]{1,5}"))
                .mapToInt(role -> Integer.parseInt(role.substring(ROLE_PREFIX.length())))
                .findFirst();
    }
}
