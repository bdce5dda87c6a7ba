package io.millrace.partition.raft.transport;

import io.millrace.partition.net.EventLoops;
import io.millrace.partition.net.RateLimitedLog;
import io.millrace.partition.net.ReceiveMemoryPool;
import io.millrace.partition.raft.routing.GroupKey;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelConfig;
import io.netty.channel.ChannelException;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Supplier;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The connections between this broker and all other brokers, and the event loops that serve them. Sending never waits
 * for a missing or broken connection. The caller falls back to Akka instead.
 */
public final class PeerConnections implements PeerTransport, Closeable {
    private static final Logger LOG = LoggerFactory.getLogger(PeerConnections.class);

    /** Delay before a failing connection is logged. A starting broker needs some time to learn its cluster id. */
    private static final long WARN_AFTER_MILLIS = 60_000;

    private static final int OUTBOUND_HANDSHAKES_MAX = 1_024;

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
     * @param tls empty for plaintext connections without authentication
     */
    public record Settings(
            InetSocketAddress listen,
            Optional<String> outboundHost,
            String self,
            Supplier<String> clusterId,
            Limits limits,
            Optional<PeerTls> tls) {}

    /**
     * Limits on memory and connections.
     *
     * @param frameBytesMax the largest frame accepted
     * @param queueBytesMax the send queue limit per peer; further frames are dropped
     * @param receiveBytesMax the limit for partly received frames, and separately for frames that wait for a member
     * @param receiveTimeout the time to complete a handshake or a partly received frame
     * @param handshakesMax the limit for inbound connections that have not completed the handshake
     */
    public record Limits(
            int frameBytesMax, long queueBytesMax, long receiveBytesMax, Duration receiveTimeout, int handshakesMax) {
        int handshakesPerAddressMax() {
            return Math.max(1, handshakesMax / 2);
        }
    }

    /**
     * Intervals and timeouts.
     *
     * @param tickMillis the interval between checks of all connections
     * @param retryMillis the interval between connection attempts
     * @param timeoutMillis how long to wait for an unresponsive peer
     */
    record Timing(long tickMillis, long retryMillis, long timeoutMillis) {}

    /**
     * An incarnation of another broker. All mutable fields except {@code connection} are confined to the outbound loop.
     */
    private static final class Peer {
        final int brokerId;
        final InetSocketAddress address;
        volatile @Nullable OutboundConnection connection;
        long nextAttemptMillis;
        long failingSinceMillis = NOT_FAILING;

        Peer(int brokerId, InetSocketAddress address) {
            this.brokerId = brokerId;
            this.address = address;
        }
    }

    private final Settings settings;
    private final Timing timing;
    private final EventLoopGroup loops;
    private final EventLoop inboundLoop;
    private final EventLoop outboundLoop;
    private final ExecutorService inboundHandshakes;
    /** Separate from the inbound ones, so that a flood of connections does not delay this broker's own. */
    private final ExecutorService outboundHandshakes;

    private final Map<String, Peer> peers = new ConcurrentHashMap<>();
    private final LongAdder framesDropped = new LongAdder();
    private final PeerRejections rejections = new PeerRejections();
    private final ReceiveMemoryPool receiveMemory;
    private final ReceiverRegistry receivers;
    private final PeerListener listener;
    private final int port;

    /**
     * Binds the listener and starts the event loops.
     *
     * @throws IOException if the address cannot be bound
     */
    public static PeerConnections open(Settings settings) throws IOException {
        return open(settings, DEFAULT_TIMING);
    }

    static PeerConnections open(Settings settings, Timing timing) throws IOException {
        return new PeerConnections(settings, timing);
    }

    private PeerConnections(Settings settings, Timing timing) throws IOException {
        this.settings = settings;
        this.timing = timing;
        // With few cores, a second thread adds context switches but no parallelism.
        this.loops = EventLoops.create("replication", Runtime.getRuntime().availableProcessors() > 2 ? 2 : 1);
        this.inboundLoop = loops.next();
        this.outboundLoop = loops.next();
        this.inboundHandshakes = PeerTlsHandler.newHandshakeExecutor(
                "replication-tls-in", settings.limits().handshakesMax());
        this.outboundHandshakes = PeerTlsHandler.newHandshakeExecutor("replication-tls-out", OUTBOUND_HANDSHAKES_MAX);
        this.receiveMemory = new ReceiveMemoryPool(settings.limits().receiveBytesMax());
        this.receivers = new ReceiverRegistry(settings.limits().receiveBytesMax());
        this.listener = new PeerListener(
                settings,
                this::brokerIdOf,
                receiveMemory,
                receivers,
                rejections,
                inboundHandshakes,
                framesDropped::increment);
        ChannelFuture bound = new ServerBootstrap()
                .group(inboundLoop)
                .channel(NioServerSocketChannel.class)
                .handler(new AcceptErrorHandler(timing.retryMillis()))
                .childHandler(listener)
                .bind(settings.listen())
                .awaitUninterruptibly();
        if (!bound.isSuccess()) {
            EventLoops.shutDown(loops);
            throw bound.cause() instanceof IOException cause ? cause : new IOException(bound.cause());
        }
        this.port = ((InetSocketAddress) bound.channel().localAddress()).getPort();
        var unused = outboundLoop.scheduleWithFixedDelay(
                this::checkConnections, timing.tickMillis(), timing.tickMillis(), TimeUnit.MILLISECONDS);
    }

    /** Returns the port that peers connect to. */
    public int port() {
        return port;
    }

    /**
     * Adds a member of the cluster. Its inbound connections are accepted from now on. The outbound connection is opened
     * in the background and reopened whenever it breaks.
     */
    public void addPeer(String peer, int brokerId, InetSocketAddress address) {
        Peer known = peers.get(peer);
        if (known == null || known.brokerId != brokerId || !known.address.equals(address)) {
            removePeer(peer);
            peers.put(peer, new Peer(brokerId, address));
        }
    }

    /** Removes a peer that has left permanently, and closes its connections. */
    public void removePeer(String peer) {
        Peer removed = peers.remove(peer);
        if (removed != null) {
            EventLoops.submit(inboundLoop, () -> listener.onPeerRemoved(peer));
            OutboundConnection connection = removed.connection;
            if (connection != null) {
                connection.close();
            }
        }
    }

    private OptionalInt brokerIdOf(String peer) {
        Peer known = peers.get(peer);
        return known == null ? OptionalInt.empty() : OptionalInt.of(known.brokerId);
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

    /** Returns the number of frames dropped since startup because a send or receive queue was full. */
    public long framesDropped() {
        return framesDropped.sum();
    }

    /** Returns the memory of frames that are partly received or wait for a local member, in bytes. */
    public long receiveBufferBytes() {
        return receiveMemory.bytes() + receivers.queuedBytes();
    }

    @Override
    public PeerRejections rejections() {
        return rejections;
    }

    @Override
    public void register(GroupKey group, FrameReceiver member) {
        receivers.register(group, member);
    }

    @Override
    public void unregister(GroupKey group, FrameReceiver member) {
        receivers.unregister(group, member);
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
        EventLoops.shutDown(loops);
        inboundHandshakes.shutdownNow();
        outboundHandshakes.shutdownNow();
    }

    // Outbound loop

    private void checkConnections() {
        try {
            peers.forEach(this::checkConnection);
        } catch (RuntimeException e) { // An exception would cancel the periodic task.
            LOG.warn("Cannot check the peer connections", e);
        }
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
        peer.connection = null; // releases the queued frames
        warnIfFailingTooLong(name, peer, now);
        String clusterId = settings.clusterId().get();
        if (now >= peer.nextAttemptMillis && !clusterId.isEmpty()) {
            peer.nextAttemptMillis = now + timing.retryMillis();
            Handshake handshake = new Handshake(clusterId, settings.self(), name);
            // Resolve the address on every attempt, because it may have changed. DNS can be slow, so do it off the
            // event loop.
            var unused = CompletableFuture.supplyAsync(
                            () -> new InetSocketAddress(peer.address.getHostString(), peer.address.getPort()))
                    .thenAccept(
                            address -> EventLoops.submit(outboundLoop, () -> connect(name, peer, address, handshake)));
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
        Channel channel;
        try {
            channel = new NioSocketChannel();
        } catch (ChannelException e) {
            LOG.debug("Cannot open a socket for {}", address, e);
            return;
        }
        EventLoops.configure(channel);
        settings.tls().ifPresent(tls -> {
            SSLEngine engine = tls.newClientEngine(peer.address.getHostString(), peer.address.getPort());
            channel.pipeline().addLast(new PeerTlsHandler(tls, engine, channel, outboundHandshakes));
        });
        OutboundConnection connection = new OutboundConnection(
                channel,
                handshake,
                peer.brokerId,
                settings.limits().queueBytesMax(),
                rejections,
                framesDropped::increment,
                nowMillis());
        channel.pipeline().addLast(connection);
        InetSocketAddress local = settings.outboundHost()
                .map(host -> new InetSocketAddress(host, 0))
                .orElse(null);
        outboundLoop.register(channel).addListener(registered -> channel.connect(address, local)
                .addListener(connected -> {
                    if (!connected.isSuccess()) {
                        LOG.debug("Cannot connect to {}", address, connected.cause());
                        connection.close();
                    }
                }));
        peer.connection = connection;
        if (peers.get(name) != peer) { // removed by another thread, which may have missed this connection
            connection.close();
        }
    }

    private static long nowMillis() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }

    /** Pauses accepting after an error such as "Too many open files", which would otherwise repeat in a busy loop. */
    private static final class AcceptErrorHandler extends ChannelInboundHandlerAdapter {
        private final RateLimitedLog log = new RateLimitedLog(LOG);
        private final long pauseMillis;

        AcceptErrorHandler(long pauseMillis) {
            this.pauseMillis = pauseMillis;
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
            log.warn("Cannot accept a peer connection: {}", cause.getMessage());
            ChannelConfig config = ctx.channel().config().setAutoRead(false);
            var unused = ctx.executor().schedule(() -> config.setAutoRead(true), pauseMillis, TimeUnit.MILLISECONDS);
        }
    }
}
