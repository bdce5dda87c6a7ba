package io.millrace.broker.membership;

import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.ClusterEvent;
import akka.cluster.Member;
import akka.cluster.typed.Cluster;
import akka.cluster.typed.Subscribe;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.millrace.broker.config.BrokerSettings;
import io.millrace.broker.data.RefusedException;
import io.millrace.partition.link.PeerLinks;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Opens this broker's {@link PeerLinks}, and keeps them to the members of the cluster. Which port a member has for them, the others know from a role
 * of it, {@code replication-<port>}: so they know it as soon as the member itself.
 */
public final class ReplicationLinks {
    private static final String ROLE_PREFIX = "replication-";
    private static final String ROLES = "akka.cluster.roles";
    private static final String OUTBOUND_HOST = "akka.remote.artery.advanced.tcp.outbound-client-hostname";
    /** Of one other broker: then it is either away or hopelessly behind, and Raft sends again. */
    private static final long QUEUE_BYTES_MAX = 64L << 20;
    /**
     * An entry goes in one piece. Normally it is as large as a request at most; but where records are left out that were there
     * before, the others may become as large as they are when decompressed.
     */
    private static final int FRAME_BYTES_MAX = 80 << 20;

    private ReplicationLinks() {}

    /** @throws RefusedException if the port cannot be had */
    public static PeerLinks open(
            BrokerSettings settings, Supplier<String> clusterId, Predicate<SocketChannel> admission) {
        BrokerSettings.Cluster cluster = settings.cluster();
        InetSocketAddress listen = new InetSocketAddress(cluster.bind().host(), cluster.bindReplicationPort());
        String outboundHost = settings.akka().getString(OUTBOUND_HOST);
        try {
            PeerLinks links = PeerLinks.open(new PeerLinks.Settings(
                    listen,
                    Optional.of(outboundHost).filter(host -> !host.isEmpty()),
                    cluster.name() + "@" + cluster.address(),
                    clusterId,
                    FRAME_BYTES_MAX,
                    QUEUE_BYTES_MAX,
                    admission));
            if (cluster.bindReplicationPort() == 0 && settings.needsPort(links.port())) {
                try (links) { // which keeps the port until there is another
                    return open(settings, clusterId, admission);
                }
            }
            return links;
        } catch (IOException e) {
            throw new RefusedException(
                    "millrace.cluster.replication-port: cannot listen on " + listen + ": " + e.getMessage(), e);
        }
    }

    /** What the actor system is to be started with, so that others find the port. */
    public static Config withRole(BrokerSettings settings, PeerLinks links) {
        int port = settings.cluster().replicationPort();
        List<String> roles = new ArrayList<>(settings.akka().getStringList(ROLES));
        roles.add(ROLE_PREFIX + (port == 0 ? links.port() : port));
        return ConfigFactory.parseMap(Map.of(ROLES, roles)).withFallback(settings.akka());
    }

    /** Keeps links to all members that are up, from the first to the last. */
    public static Behavior<ClusterEvent.ClusterDomainEvent> keeper(PeerLinks links) {
        return Behaviors.setup(context -> {
            Cluster cluster = Cluster.get(context.getSystem());
            cluster.subscriptions().tell(Subscribe.create(context.getSelf(), ClusterEvent.ClusterDomainEvent.class));
            return Behaviors.receive(ClusterEvent.ClusterDomainEvent.class)
                    .onMessage(ClusterEvent.MemberUp.class, up -> {
                        Member member = up.member();
                        if (!member.uniqueAddress().equals(cluster.selfMember().uniqueAddress())) {
                            portOf(member)
                                    .ifPresent(port -> links.found(
                                            member.address().hostPort(),
                                            InetSocketAddress.createUnresolved(
                                                    member.address().getHost().orElseThrow(), port)));
                        }
                        return Behaviors.same();
                    })
                    .onMessage(ClusterEvent.MemberRemoved.class, removed -> {
                        links.lost(removed.member().address().hostPort());
                        return Behaviors.same();
                    })
                    .onAnyMessage(other -> Behaviors.same())
                    .build();
        });
    }

    /** Empty for a broker of a version that has no such links. */
    private static OptionalInt portOf(Member member) {
        return member.getRoles().stream()
                .filter(role -> role.matches(ROLE_PREFIX + "[0-9]{1,5}"))
                .mapToInt(role -> Integer.parseInt(role.substring(ROLE_PREFIX.length())))
                .findFirst();
    }
}
