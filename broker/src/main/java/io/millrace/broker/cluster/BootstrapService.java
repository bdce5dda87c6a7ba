package io.millrace.broker.cluster;

import akka.actor.Address;
import akka.actor.setup.Setup;
import akka.cluster.ClusterEvent.CurrentClusterState;
import akka.cluster.Member;
import akka.cluster.MemberStatus;
import akka.cluster.typed.Cluster;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import io.millrace.broker.config.BrokerSettings;
import io.millrace.broker.config.HostPort;
import io.millrace.broker.security.tls.BrokerTls;
import io.millrace.broker.storage.DataDirectory;
import io.millrace.controller.metadata.Endpoint;
import io.millrace.partition.hosting.BrokerRole;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.UUID;

/**
 * The server side of the bootstrap protocol, which brokers use over HTTP to find each other. Thread-safe.
 *
 * <p>It is an actor system {@link Setup} so that {@link BootstrapRoutes}, which Akka Management creates, can find it.
 */
public final class BootstrapService extends Setup {
    /** How long a broker's support for one candidate excludes all others. */
    static final Duration SUPPORT_DURATION = Duration.ofSeconds(15);

    static final JsonMapper JSON = JsonMapper.builder()
            .addModule(new Jdk8Module())
            .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
            .enable(DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES)
            .build();

    private static final int CALLERS_MAX = 16;

    /** A request from another broker. */
    interface Request {
        /** Returns the id of the sender. In a secure cluster, it must be the id in the sender's certificate. */
        int brokerId();
    }

    /**
     * The request of {@code POST /bootstrap/v1/status}; the response is a {@link BrokerStatus}.
     *
     * @param brokerId the sender's id
     * @param from the sender's HTTP address
     * @param expectedBrokerId the broker that the sender's cluster has registered at the receiver's address, if any
     */
    record StatusRequest(int brokerId, String clusterName, Endpoint from, OptionalInt expectedBrokerId)
            implements Request {}

    /**
     * The request of {@code POST /bootstrap/v1/support}; the response is a boolean.
     *
     * @param brokerId the sender's id
     * @param candidate the node id of the broker that wants to form the cluster
     * @param clusterId the cluster to form again; empty to bootstrap a new one
     */
    record SupportRequest(int brokerId, String candidate, Optional<String> clusterId) implements Request {}

    private final String nodeId = UUID.randomUUID().toString();
    private final BrokerSettings settings;
    private final DataDirectory directory;
    private final Optional<BrokerTls> tls;
    private final Set<Endpoint> callers = new HashSet<>();
    private String supported = "";
    private long supportedAtNanos;

    public BootstrapService(BrokerSettings settings, DataDirectory directory, Optional<BrokerTls> tls) {
        this.settings = settings;
        this.directory = directory;
        this.tls = tls;
    }

    Optional<BrokerTls> tls() {
        return tls;
    }

    BrokerSettings settings() {
        return settings;
    }

    DataDirectory directory() {
        return directory;
    }

    BrokerStatus status(Cluster cluster) {
        List<BrokerStatus.Node> members = new ArrayList<>();
        CurrentClusterState state = cluster.state();
        for (Member member : state.getMembers()) {
            boolean available = member.status().equals(MemberStatus.up())
                    && !state.getUnreachable().contains(member);
            BrokerRole.brokerIn(member.getRoles())
                    .ifPresent(id -> members.add(new BrokerStatus.Node(id, endpoint(member.address()), available)));
        }
        return new BrokerStatus(
                nodeId,
                settings.brokerId(),
                directory.directoryId(),
                settings.cluster().name(),
                endpoint(settings.http().advertised()),
                settings.cluster().metadataVoters(),
                directory.cluster(),
                members);
    }

    StatusRequest statusRequest(OptionalInt expectedBrokerId) {
        return new StatusRequest(
                settings.brokerId(),
                settings.cluster().name(),
                endpoint(settings.http().advertised()),
                expectedBrokerId);
    }

    /**
     * Remembers a peer that is looking for this broker. That keeps a broker that has lost its data directory from
     * bootstrapping a second cluster, and lets a broker with an old copy of the membership find newer peers.
     */
    synchronized void noteRequest(StatusRequest request) {
        if (request.clusterName().equals(settings.cluster().name())
                && request.expectedBrokerId().equals(OptionalInt.of(settings.brokerId()))
                && callers.size() < CALLERS_MAX) {
            callers.add(request.from());
        }
    }

    synchronized Set<Endpoint> callers() {
        return Set.copyOf(callers);
    }

    /**
     * Grants support to one candidate at a time, so that two candidates cannot both have a majority.
     *
     * @param joined whether this broker is a member of an Akka cluster
     */
    synchronized boolean support(SupportRequest request, boolean joined, long nowNanos) {
        boolean promisedToOther = !supported.isEmpty()
                && !supported.equals(request.candidate())
                && nowNanos - supportedAtNanos < SUPPORT_DURATION.toNanos();
        if (joined || promisedToOther || !request.clusterId().equals(directory.clusterId())) {
            return false;
        }
        supported = request.candidate();
        supportedAtNanos = nowNanos;
        return true;
    }

    static boolean hasJoined(Cluster cluster) {
        return !cluster.selfMember().status().equals(MemberStatus.removed());
    }

    static Endpoint endpoint(HostPort address) {
        return new Endpoint(address.host(), address.port());
    }

    /** Akka keeps the brackets of an IPv6 literal in the host. */
    static Endpoint endpoint(Address address) {
        String host = address.getHost().orElseThrow().replaceAll("^\\[|]$", "");
        return new Endpoint(host, address.getPort().orElseThrow());
    }
}
