package io.millrace.raft.transport;

import java.util.OptionalInt;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLSession;

/**
 * The source of TLS engines for peer connections. Both kinds of engine must fail the handshake unless the other side
 * presents a trusted broker certificate. Thread-safe.
 */
public interface PeerTls {
    SSLEngine newServerEngine();

    SSLEngine newClientEngine(String host, int port);

    /** Returns the broker id in the other side's certificate, or empty if it has not authenticated as a broker. */
    OptionalInt brokerIdOf(SSLSession session);
}
