package io.millrace.node.cluster;

import io.millrace.node.security.tls.BrokerTls;
import io.millrace.raft.transport.PeerTls;
import java.util.OptionalInt;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLSession;

/** The {@link PeerTls} that uses this broker's current certificates. */
record BrokerPeerTls(BrokerTls tls) implements PeerTls {
    @Override
    public SSLEngine newServerEngine() {
        return tls.newReplicationServerEngine();
    }

    @Override
    public SSLEngine newClientEngine(String host, int port) {
        return tls.newReplicationClientEngine(host, port);
    }

    @Override
    public OptionalInt brokerIdOf(SSLSession session) {
        return tls.brokerIdOf(session);
    }
}
