package io.millrace.node.cluster;

import io.millrace.node.security.tls.BrokerTls;
import io.millrace.partition.raft.transport.PeerTls;
import io.millrace.protocol.security.Principal;
import java.util.OptionalInt;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLSession;

/** The {@link PeerTls} that uses this broker's current certificates. */
record BrokerPeerTls(BrokerTls tls) implements PeerTls {
    @Override
    public SSLEngine newServerEngine() {
        return tls.newPeerServerEngine();
    }

    @Override
    public SSLEngine newClientEngine(String host, int port) {
        return tls.newPeerClientEngine(host, port);
    }

    @Override
    public OptionalInt brokerIdOf(SSLSession session) {
        return tls.principalOf(session).stream()
                .filter(principal -> principal.type().equals(Principal.BROKER))
                .mapToInt(principal -> Integer.parseInt(principal.name()))
                .findFirst();
    }
}
