package io.millrace.broker.link;

import io.millrace.broker.config.BrokerSettings;
import io.millrace.broker.data.RefusedException;
import io.millrace.protocol.link.Acceptor;
import io.millrace.protocol.link.ChannelLoop;
import io.millrace.protocol.link.LinkChannel;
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
public final class ClientLinks implements Closeable {
    private static final Logger LOG = LoggerFactory.getLogger(ClientLinks.class);

    private static final long TICK_MILLIS = 1_000;

    private final Acceptor door;
    private final ChannelLoop loop;
    private final String identity = UUID.randomUUID().toString();
    private final Set<ClientLink> links = ConcurrentHashMap.newKeySet();
    private final CompletableFuture<Void> allEnded = new CompletableFuture<>();
    private volatile boolean stopping;

    private ClientLinks(Acceptor door) throws IOException {
        this.door = door;
        this.loop = new ChannelLoop(
                 new ChannelLoop.Tick(TICK_MILLIS, this::tick), trouble -> LOG.atLevel(
                                trouble instanceof Error ? Level.ERROR : Level.DEBUG)
                        .setCause(trouble)
                        .log("Closing a client connection"));
    }

    /**
     * Binds the port without accepting clients yet.
     *
     * @throws RefusedException if the port is unavailable
     */
    public static ClientLinks open(BrokerSettings settings, Predicate<SocketChannel> admission) {
        int port = settings.frontDoor().linkPort();
        InetSocketAddress listen =
                new InetSocketAddress(settings.frontDoor().address().host(), port);
        try {
            Acceptor door = Acceptor.bind(
                    listen,
                    admission,
                    trouble -> LOG.warn("Cannot accept a client connection: {}", trouble.getMessage()));
            if (port == 0 && settings.needsPort(door.port())) {
                try (door) { // hold this port until another one is bound
                    return open(settings, admission);
                }
            }
            return new ClientLinks(door);
        } catch (IOException e) {
            throw new RefusedException(
                    "millrace.client.native-port: cannot listen on " + listen + ": " + e.getMessage(), e);
        }
    }

    /**
     * Starts accepting clients.
     *
     * @param executor runs the requests
     * @param requestsMax the maximum number of requests in flight per connection; further ones wait in the client
     */
    public void serve(LinkService service, Executor executor, int requestsMax) {
        door.open(loop, caller -> letIn(caller, service, executor, requestsMax));
        loop.start("client-links");
    }

    private void letIn(SocketChannel caller, LinkService service, Executor executor, int requestsMax)
            throws IOException {
        LinkChannel.keepAlive(caller);
        links.add(new ClientLink(caller, loop, service, executor, requestsMax, identity, this::ended));
    }

    private void tick() {
        door.retry();
        long now = System.nanoTime() / 1_000_000;
        links.forEach(link -> link.endIfStalled(now));
    }

    private void ended(ClientLink link) {
        links.remove(link);
        if (stopping && links.isEmpty()) {
            allEnded.complete(null);
        }
    }

    /** Returns the bound port. */
    public int port() {
        return door.port();
    }

    /**
     * Returns the identity that is sent in the handshake, so that a client can verify that it reached the right broker.
     */
    public String identity() {
        return identity;
    }

    /** Returns the number of open connections. */
    public int count() {
        return links.size();
    }

    /**
     * Stops accepting connections and requests, and drains the produce requests in flight.
     *
     * @return a future that completes when all clients have disconnected
     */
    public CompletableFuture<Void> stop() {
        loop.execute(() -> {
            door.close();
            stopping = true;
            links.forEach(ClientLink::stop);
            if (links.isEmpty()) {
                allEnded.complete(null);
            }
        });
        return allEnded;
    }

    @Override
    public void close() {
        loop.close();
        door.close();
    }
}
