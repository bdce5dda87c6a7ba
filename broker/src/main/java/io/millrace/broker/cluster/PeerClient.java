package io.millrace.broker.cluster;

import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import io.millrace.controller.metadata.Endpoint;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.ConnectException;
import java.net.HttpURLConnection;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.URL;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The client side of the bootstrap protocol, and probes of other brokers' cluster ports. Thread-safe. The futures never
 * fail, and complete within a few seconds.
 *
 * <p>It does not use Akka HTTP's connection pool, which backs off for minutes from an address that was down.
 */
final class PeerClient {
    private static final Logger LOG = LoggerFactory.getLogger(PeerClient.class);
    private static final int CONNECT_TIMEOUT_MILLIS = 2_000;
    private static final int READ_TIMEOUT_MILLIS = 5_000;
    private static final int CLOSE_TIMEOUT_MILLIS = 500;
    private static final int RESPONSE_BYTES_MAX = 1 << 20;

    private final Executor blocking;

    /** The local address of connections to cluster ports; empty lets the system choose. */
    private final String outboundHost;

    PeerClient(ActorSystem<?> system) {
        this(
                system.dispatchers().lookup(DispatcherSelector.blocking()),
                system.settings().config().getString("akka.remote.artery.advanced.tcp.outbound-client-hostname"));
    }

    PeerClient(Executor blocking, String outboundHost) {
        this.blocking = blocking;
        this.outboundHost = outboundHost;
    }

    /** Returns the peer's status, or empty if no Millrace broker responds at that HTTP address. */
    CompletableFuture<Optional<BrokerStatus>> status(Endpoint peer, BootstrapService.StatusRequest request) {
        return CompletableFuture.supplyAsync(() -> post(peer, "status", request, BrokerStatus.class), blocking);
    }

    /** Returns whether the peer grants its support. */
    CompletableFuture<Boolean> support(Endpoint peer, BootstrapService.SupportRequest request) {
        return CompletableFuture.supplyAsync(
                () -> post(peer, "support", request, Boolean.class).orElse(false), blocking);
    }

    /** Returns whether a cluster port accepts connections from this broker. */
    CompletableFuture<Boolean> canConnect(Endpoint port) {
        return CompletableFuture.supplyAsync(
                () -> {
                    try (Socket socket = new Socket()) {
                        connect(socket, port);
                        return true;
                    } catch (IOException e) {
                        return false;
                    }
                },
                blocking);
    }

    /**
     * Returns whether no process listens on a cluster port, that is, the host refuses the connection or a proxy closes
     * it at once. The kernel still accepts connections for a slow or paused process, and an unreachable host does not
     * respond at all.
     */
    CompletableFuture<Boolean> isClosed(Endpoint port) {
        return CompletableFuture.supplyAsync(
                () -> {
                    try (Socket socket = new Socket()) {
                        connect(socket, port);
                        socket.setSoTimeout(CLOSE_TIMEOUT_MILLIS);
                        return socket.getInputStream().read() < 0;
                    } catch (IOException e) {
                        return e instanceof ConnectException;
                    }
                },
                blocking);
    }

    private void connect(Socket socket, Endpoint port) throws IOException {
        if (!outboundHost.isEmpty()) {
            socket.bind(new InetSocketAddress(outboundHost, 0));
        }
        socket.connect(new InetSocketAddress(port.host(), port.port()), CONNECT_TIMEOUT_MILLIS);
    }

    private static <T> Optional<T> post(Endpoint peer, String name, Object request, Class<T> responseType) {
        try {
            // The peer may not know the name by which this broker calls it, but it accepts every address as Host.
            String address = InetAddress.getByName(peer.host()).getHostAddress();
            URL url = new URL("http", address, peer.port(), "/bootstrap/" + name);
            HttpURLConnection connection = (HttpURLConnection) url.openConnection(Proxy.NO_PROXY);
            try {
                connection.setConnectTimeout(CONNECT_TIMEOUT_MILLIS);
                connection.setReadTimeout(READ_TIMEOUT_MILLIS);
                connection.setInstanceFollowRedirects(false);
                connection.setRequestProperty("Content-Type", "application/json");
                connection.setDoOutput(true);
                try (OutputStream out = connection.getOutputStream()) {
                    out.write(BootstrapService.JSON.writeValueAsBytes(request));
                }
                try (InputStream in = connection.getInputStream()) {
                    return Optional.ofNullable(
                            BootstrapService.JSON.readValue(in.readNBytes(RESPONSE_BYTES_MAX), responseType));
                }
            } finally {
                connection.disconnect();
            }
        } catch (IOException | RuntimeException e) {
            LOG.debug("The {} request to {} failed", name, peer, e);
            return Optional.empty();
        }
    }
}
