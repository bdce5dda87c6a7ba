package io.millrace.partition.raft.transport;

import io.millrace.partition.raft.routing.GroupKey;
import io.millrace.protocol.net.Acceptor;
import io.millrace.protocol.net.ChannelHandler;
import io.millrace.protocol.net.EventLoop;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.SocketChannel;
import java.nio.channels.UnresolvedAddressException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * The connections between this broker and all other brokers, and the event loop that serves them. Sending never waits
 * for a missing or broken connection. The caller falls back to Akka instead.
 */
public final class PeerConnections implements PeerTransport, Closeable {
    private static final Logger LOG = LoggerFactory.getLogger(PeerConnections.class);

    /** Delay before a failing connection is logged. A starting broker needs some time to learn its cluster id. */
    private static final long WARN_AFTER_MILLIS = 60_000;

    private static final long NOT_FAILING = Long.MAX_VALUE;
    private static final long WARNED = Long.MAX_VALUE - 1;

    /** Like Akka's failure detector, these timeouts tolerate a peer that is busy for a few seconds. */
    private static final Timing DEFAULT_TIMING = new Timing(500, 1_000, 5_000);

    /**
     * Configuration of the peer connections.
     *
     * @param listen the address to listen on; port 0 picks a free port
     * @param outboundHost the local host for outbound connections; empty to let the operating system choose
     * @param self the Akka address of this broker
     * @param clusterId returns an empty string until the id is known; no connections are made until then
     * @param frameBytesMax the largest frame accepted
     * @param queueBytesMax the send queue limit per peer; further frames are dropped
     * @param admission decides whether to keep a newly accepted connection
     */
    public record Settings(
            InetSocketAddress listen,
            Optional<String> outboundHost,
            String self,
            Supplier<String> clusterId,
            int frameBytesMax,
            long queueBytesMax,
            Predicate<SocketChannel> admission) {}

    /**
     * Intervals and timeouts.
     *
     * @param tickMillis the interval between checks of all connections
     * @param retryMillis the interval between connection attempts
     * @param timeoutMillis how long to wait for an unresponsive peer
     */
    record Timing(long tickMillis, long retryMillis, long timeoutMillis) {}

    /**
     * An incarnation of another broker. All mutable fields except {@code connection} are confined to the event loop.
     */
    private static final class Peer {
        final InetSocketAddress address;
        volatile @Nullable OutboundConnection connection;
        long nextAttemptMillis;
        long failingSinceMillis = NOT_FAILING;

        Peer(InetSocketAddress address) {
            this.address = address;
        }
    }

    private final Settings settings;
    private final Timing timing;
    private final EventLoop loop;
    private final Acceptor acceptor;
    private final Map<String, Peer> peers = new ConcurrentHashMap<>();
    private final Map<GroupKey, FrameReceiver> receivers = new ConcurrentHashMap<>();
    private final LongAdder framesDropped = new LongAdder();
    /** The latest inbound connection from each peer. Confined to the event loop. */
    private final Map<String, InboundConnection> inboundByPeer = new HashMap<>();
    /** Connections that have not sent a handshake yet, with their accept times. Confined to the event loop. */
    private final Map<InboundConnection, Long> awaitingHandshake = new HashMap<>();

    /**
     * Binds the listener and starts the event loop.
     *
     * @throws IOException if the address cannot be bound
     */
    public static PeerConnections open(Settings settings) throws IOException {
        return open(settings, DEFAULT_TIMING);
    }

    static PeerConnections open(Settings settings, Timing timing) throws IOException {
        Acceptor acceptor = Acceptor.bind(
                settings.listen(),
                settings.admission(),
                error -> LOG.warn("Cannot accept a peer connection: {}", error.getMessage()));
        try {
            return new PeerConnections(settings, timing, acceptor);
        } catch (IOException e) {
            acceptor.close();
            throw e;
        }
    }

    private PeerConnections(Settings settings, Timing timing, Acceptor acceptor) throws IOException {
        this.settings = settings;
        this.timing = timing;
        this.acceptor = acceptor;
        this.loop = new EventLoop(new EventLoop.Tick(timing.tickMillis(), this::checkConnections), error -> LOG.atLevel(
                        error instanceof Error ? Level.ERROR : Level.DEBUG)
                .setCause(error)
                .log("Closing a peer connection after an error"));
        acceptor.register(loop, this::accept);
        loop.start("peer-links");
    }

    /** Returns the port that peers connect to. */
    public int port() {
        return acceptor.port();
    }

    /** Adds a peer. The connection is opened in the background and reopened whenever it breaks. */
    public void addPeer(String peer, InetSocketAddress address) {
        Peer known = peers.get(peer);
        if (known == null || !known.address.equals(address)) {
            removePeer(peer);
            peers.put(peer, new Peer(address));
        }
    }

    /** Removes a peer that has left permanently, and closes its connection. */
    public void removePeer(String peer) {
        Peer removed = peers.remove(peer);
        OutboundConnection connection = removed == null ? null : removed.connection;
        if (connection != null) {
            connection.close();
        }
    }

    /** Returns the number of established outbound connections. */
    public int count() {
        int count = 0;
        for (Peer peer : peers.values()) {
            OutboundConnection connection = peer.connection;
            count += connection != null && connection.isEstablished() ? 1 : 0;
        }
        return count;
    }

    /** Returns whether the connection to a peer is established. It closes as soon as the peer's process exits. */
    public boolean isConnected(String peer) {
        Peer known = peers.get(peer);
        OutboundConnection connection = known == null ? null : known.connection;
        return connection != null && connection.isEstablished();
    }

    /** Returns the number of frames dropped since startup because a peer's queue was full. */
    public long framesDropped() {
        return framesDropped.sum();
    }

    @Override
    public void register(GroupKey group, FrameReceiver member) {
        receivers.put(group, member);
    }

    @Override
    public void unregister(GroupKey group, FrameReceiver member) {
        receivers.remove(group, member);
    }

    @Override
    public boolean send(String peer, GroupKey group, Supplier<List<ByteBuffer>> message) {
        Peer known = peers.get(peer);
        OutboundConnection connection = known == null ? null : known.connection;
        return connection != null && connection.isEstablished() && connection.send(framed(group, message.get()));
    }

    private static List<ByteBuffer> framed(GroupKey group, List<ByteBuffer> message) {
        ByteBuffer head = ByteBuffer.allocate(Long.BYTES + Integer.BYTES)
                .putLong(group.topicId())
                .putInt(group.partition())
                .flip();
        List<ByteBuffer> parts = new ArrayList<>(1 + message.size());
        parts.add(head);
        parts.addAll(message);
        return parts;
    }

    @Override
    public void close() {
        loop.close();
    }

    // Event loop

    private void checkConnections() {
        acceptor.retry();
        peers.forEach(this::checkConnection);
        expireHandshakes();
    }

    private void checkConnection(String name, Peer peer) {
        long now = nowMillis();
        OutboundConnection connection = peer.connection;
        if (connection != null && connection.isOpen()) {
            if (connection.isEstablished()) {
                peer.failingSinceMillis = NOT_FAILING;
            }
            if (!connection.pingAndCheckTimeout(now, timing.timeoutMillis())) {
                return;
            }
            connection.close();
        }
        warnIfFailingTooLong(name, peer, now);
        String clusterId = settings.clusterId().get();
        if (now >= peer.nextAttemptMillis && !clusterId.isEmpty()) {
            peer.nextAttemptMillis = now + timing.retryMillis();
            Handshake handshake = new Handshake(clusterId, settings.self(), name);
            // Resolve the address on every attempt, because it may have changed. DNS can be slow, so do it off the
            // event loop.
            var unused = CompletableFuture.supplyAsync(
                            () -> new InetSocketAddress(peer.address.getHostString(), peer.address.getPort()))
                    .thenAccept(address -> loop.execute(() -> connect(name, peer, address, handshake)));
        }
    }

    private static void warnIfFailingTooLong(String name, Peer peer, long now) {
        if (peer.failingSinceMillis == NOT_FAILING) {
            peer.failingSinceMillis = now;
        } else if (peer.failingSinceMillis != WARNED && now - peer.failingSinceMillis > WARN_AFTER_MILLIS) {
            peer.failingSinceMillis = WARNED;
            LOG.warn(
                    "Cannot connect to broker {} on its replication port {}. "
                            + "Replication continues over the cluster port, which is slower",
                    name,
                    peer.address);
        }
    }

    @SuppressWarnings("ReferenceEquality")
    private void connect(String name, Peer peer, InetSocketAddress address, Handshake handshake) {
        boolean isRemoved = peers.get(name) != peer; // removed during address resolution
        if (isRemoved || (peer.connection != null && peer.connection.isOpen())) {
            return;
        }
        SocketChannel channel = null;
        try {
            channel = SocketChannel.open();
            channel.configureBlocking(false);
            peer.connection = new OutboundConnection(
                    channel,
                    loop,
                    settings.outboundHost()
                            .map(host -> new InetSocketAddress(host, 0))
                            .orElse(null),
                    address,
                    handshake,
                    settings.queueBytesMax(),
                    framesDropped::increment,
                    nowMillis());
        } catch (IOException | UnresolvedAddressException e) {
            LOG.debug("Cannot connect to {}", address, e);
            if (channel != null) {
                ChannelHandler.closeQuietly(channel);
            }
        }
    }

    private static long nowMillis() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }

    private void accept(SocketChannel accepted) throws IOException {
        ChannelHandler.enableKeepAlive(accepted);
        InboundConnection connection =
                new InboundConnection(accepted, loop.readBuffer(), settings.frameBytesMax(), new InboundListener());
        loop.register(accepted, SelectionKey.OP_READ, connection);
        awaitingHandshake.put(connection, nowMillis());
    }

    /**
     * Tracks inbound connections. A crashed host sends no FIN, so a peer's old connection is closed when it reconnects.
     */
    private final class InboundListener implements InboundConnection.Listener {
        @Override
        public boolean accepts(Handshake handshake) {
            return handshake.to().equals(settings.self())
                    && handshake.clusterId().equals(settings.clusterId().get());
        }

        @Override
        public void onHandshake(InboundConnection connection, String peer) {
            awaitingHandshake.remove(connection);
            InboundConnection earlier = inboundByPeer.put(peer, connection);
            if (earlier != null) {
                earlier.close();
            }
        }

        @Override
        public @Nullable FrameReceiver receiver(GroupKey group) {
            return receivers.get(group);
        }

        @Override
        public void onDisconnected(InboundConnection connection, String peer) {
            if (inboundByPeer.remove(peer, connection)) {
                receivers.values().forEach(member -> member.onDisconnected(peer));
            }
        }
    }

    private void expireHandshakes() {
        long cutoffMillis = nowMillis() - timing.timeoutMillis();
        awaitingHandshake.entrySet().removeIf(pending -> {
            boolean isExpired = pending.getValue() < cutoffMillis;
            if (isExpired) {
                pending.getKey().close();
            }
            return isExpired;
        });
    }
}
