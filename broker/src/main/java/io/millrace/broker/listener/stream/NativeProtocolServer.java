package io.millrace.broker.listener.stream;

import io.millrace.broker.config.BrokerSettings;
import io.millrace.broker.storage.StartupException;
import io.millrace.protocol.net.Acceptor;
import io.millrace.protocol.net.ChannelHandler;
import io.millrace.protocol.net.EventLoop;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.SocketChannel;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/** The server for the native protocol. One event loop thread handles all client connections. */
public final class NativeProtocolServer implements Closeable {
    private static final Logger LOG = LoggerFactory.getLogger(NativeProtocolServer.class);

    private static final long TICK_MILLIS = 1_000;

    private final Acceptor acceptor;
    private final EventLoop loop;
    private final String identity = UUID.randomUUID().toString();
    private final Set<NativeClientConnection> connections = ConcurrentHashMap.newKeySet();
    private final CompletableFuture<Void> allClosed = new CompletableFuture<>();
    private volatile boolean stopping;

    private NativeProtocolServer(Acceptor acceptor) throws IOException {
        this.acceptor = acceptor;
        this.loop = new EventLoop(new EventLoop.Tick(TICK_MILLIS, this::tick), error -> LOG.atLevel(
                        error instanceof Error ? Level.ERROR : Level.DEBUG)
                .setCause(error)
                .log("Closing a client connection"));
    }

    /**
     * Binds the port without accepting clients yet.
     *
     * @throws StartupException if the port is unavailable
     */
    public static NativeProtocolServer open(BrokerSettings settings, Predicate<SocketChannel> admission) {
        int port = settings.clientListener().nativePort();
        InetSocketAddress listen =
                new InetSocketAddress(settings.clientListener().address().host(), port);
        try {
            Acceptor acceptor = Acceptor.bind(
                    listen, admission, error -> LOG.warn("Cannot accept a client connection: {}", error.getMessage()));
            if (port == 0 && settings.needsPort(acceptor.port())) {
                try (acceptor) { // hold this port until another one is bound
                    return open(settings, admission);
                }
            }
            return new NativeProtocolServer(acceptor);
        } catch (IOException e) {
            throw new StartupException(
                    "millrace.client.native-port: cannot listen on " + listen + ": " + e.getMessage(), e);
        }
    }

    /**
     * Starts accepting clients.
     *
     * @param executor runs the requests
     * @param requestsMax the maximum number of requests in flight per connection; further ones wait in the client
     */
    public void serve(NativeService service, Executor executor, int requestsMax) {
        acceptor.register(loop, channel -> accept(channel, service, executor, requestsMax));
        loop.start("client-links");
    }

    private void accept(SocketChannel channel, NativeService service, Executor executor, int requestsMax)
            throws IOException {
        ChannelHandler.enableKeepAlive(channel);
        connections.add(new NativeClientConnection(
                channel, loop, service, executor, requestsMax, identity, this::onConnectionClosed));
    }

    private void tick() {
        acceptor.retry();
        long now = System.nanoTime() / 1_000_000;
        connections.forEach(connection -> connection.closeIfStalled(now));
    }

    private void onConnectionClosed(NativeClientConnection connection) {
        connections.remove(connection);
        if (stopping && connections.isEmpty()) {
            allClosed.complete(null);
        }
    }

    /** Returns the bound port. */
    public int port() {
        return acceptor.port();
    }

    /**
     * Returns the identity that is sent in the handshake, so that a client can verify that it reached the right broker.
     */
    public String identity() {
        return identity;
    }

    /** Returns the number of open connections. */
    public int connectionCount() {
        return connections.size();
    }

    /**
     * Stops accepting connections and requests, and drains the produce requests in flight.
     *
     * @return a future that completes when all clients have disconnected
     */
    public CompletableFuture<Void> stop() {
        loop.execute(() -> {
            acceptor.close();
            stopping = true;
            connections.forEach(NativeClientConnection::stop);
            if (connections.isEmpty()) {
                allClosed.complete(null);
            }
        });
        return allClosed;
    }

    @Override
    public void close() {
        loop.close();
        acceptor.close();
    }
}
