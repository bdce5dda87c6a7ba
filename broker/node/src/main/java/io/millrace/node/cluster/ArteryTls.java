package io.millrace.node.cluster;

import akka.actor.ExtendedActorSystem;
import akka.actor.setup.Setup;
import akka.cluster.Cluster;
import akka.cluster.Member;
import akka.remote.artery.tcp.SSLEngineProvider;
import akka.remote.artery.tcp.SSLEngineProviderSetup;
import io.millrace.common.net.PeriodicTask;
import io.millrace.common.net.RateLimitedLog;
import io.millrace.node.security.tls.BrokerTls;
import io.millrace.partition.hosting.BrokerRole;
import java.time.Duration;
import java.util.OptionalInt;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import scala.Option;

/**
 * The mutual TLS of the cluster port. Both sides need a broker certificate. Akka's own TLS settings have no effect.
 *
 * <p>An outbound connection to a member's address must reach that member's certificate. Artery does not report which
 * connection a message came from, so an inbound connection is not bound to an id: the holder of any broker certificate
 * can send messages in the name of any broker. Thread-safe.
 */
public final class ArteryTls implements SSLEngineProvider {
    private static final Logger LOG = LoggerFactory.getLogger(ArteryTls.class);
    private static final Duration DEADLINE_CHECK_INTERVAL = Duration.ofSeconds(1);

    /** The cluster membership. */
    interface Members {
        /** Returns the broker id of the member with this cluster address, if there is one. */
        OptionalInt brokerAt(String host, int port);
    }

    private final BrokerTls tls;
    private final ClusterPortHandshakes handshakes;
    private final Members members;
    private final RateLimitedLog log = new RateLimitedLog(LOG);

    ArteryTls(BrokerTls tls, ClusterPortHandshakes handshakes, Members members) {
        this.tls = tls;
        this.handshakes = handshakes;
        this.members = members;
    }

    /** Returns the setup that makes Artery use this class if its transport is {@code tls-tcp}. */
    public static Setup setup(BrokerTls tls, ClusterPortHandshakes handshakes) {
        return SSLEngineProviderSetup.create(system -> {
            PeriodicTask.retrying("cluster-handshake-deadlines", handshakes::abortExpired)
                    .start(system, DEADLINE_CHECK_INTERVAL);
            return new ArteryTls(tls, handshakes, (host, port) -> brokerAt(system, host, port));
        });
    }

    private static OptionalInt brokerAt(ExtendedActorSystem system, String host, int port) {
        for (Member member : Cluster.get(system).state().getMembers()) {
            if (member.address().hostPort().equals(system.name() + "@" + host + ":" + port)) {
                return BrokerRole.brokerIn(member.getRoles());
            }
        }
        return OptionalInt.empty();
    }

    @Override
    public SSLEngine createServerSSLEngine(String hostname, int port) {
        SSLEngine engine = tls.newPeerServerEngine();
        handshakes.onEngineCreated(() -> tls.brokerIdOf(engine.getSession()).isPresent());
        return engine;
    }

    @Override
    public SSLEngine createClientSSLEngine(String hostname, int port) {
        return tls.newPeerClientEngine(hostname, port);
    }

    /** Checks an outbound connection. Akka sends nothing on it before this returns. */
    @Override
    public Option<Throwable> verifyClientSession(String hostname, SSLSession session) {
        OptionalInt certified = tls.brokerIdOf(session);
        OptionalInt expected = members.brokerAt(hostname, session.getPeerPort());
        if (certified.isPresent() && expected.isPresent() && !certified.equals(expected)) {
            String problem = "The member at " + hostname + ":" + session.getPeerPort() + " is broker "
                    + expected.getAsInt() + ", but the certificate at that address is that of broker "
                    + certified.getAsInt();
            log.warn("Closed a connection to a cluster port. {}", problem);
            return Option.apply(new SSLPeerUnverifiedException(problem));
        }
        return requireBroker(session);
    }

    @Override
    public Option<Throwable> verifyServerSession(String hostname, SSLSession session) {
        return requireBroker(session);
    }

    private Option<Throwable> requireBroker(SSLSession session) {
        return tls.brokerIdOf(session).isPresent()
                ? Option.empty()
                : Option.apply(new SSLPeerUnverifiedException("The other side has no broker certificate"));
    }
}
