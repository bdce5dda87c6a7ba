package io.millrace.partition.link;

import io.millrace.protocol.link.Acceptor;
import io.millrace.protocol.link.ChannelLoop;
import io.millrace.protocol.link.LinkChannel;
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
public final class PeerLinks implements Links, Closeable {
    private static final Logger LOG = LoggerFactory.getLogger(PeerLinks.class);

    /** Delay before a failing connection is logged. A starting broker needs some time to learn its cluster id. */
    private static final long TELL_AFTER_MILLIS = 60_000;

    private static final long NOT_FAILING = Long.MAX_VALUE;
    private static final long TOLD = Long.MAX_VALUE - 1;

    /** Like Akka's failure detector, these timeouts tolerate a peer that is busy for a few seconds. */
    private static final Pace USUAL_PACE = new Pace(500, 1_000, 5_000);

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
    record Pace(long tickMillis, long retryMillis, long patienceMillis) {}

    /**
     * An incarnation of another broker. All mutable fields except {@code connection} are confined to the event loop.
     */
    private static final class Peer {
        final InetSocketAddress address;
        volatile @Nullable OutboundLink link;
        long nextAttemptMillis;
        long failingSinceMillis = NOT_FAILING;

        Peer(InetSocketAddress address) {
            this.address = address;
        }
    }

    private final Settings settings;
    private final Pace pace;
    private final ChannelLoop loop;
    private final Acceptor door;
    private final Map<String, Peer> peers = new ConcurrentHashMap<>();
    private final Map<GroupKey, FrameReceiver> receivers = new ConcurrentHashMap<>();
    private final LongAdder framesLost = new LongAdder();
    /** The latest inbound connection from each peer. Confined to the event loop. */
    private final Map<String, InboundLink> guests = new HashMap<>();
    /** Connections that have not sent a handshake yet, with their accept times. Confined to the event loop. */
    private final Map<InboundLink, Long> strangers = new HashMap<>();

    /**
     * Binds the listener and starts the event loop.
     *
     * @throws IOException if the address cannot be bound
     */
    public static PeerLinks open(Settings settings) throws IOException {
        return open(settings, USUAL_PACE);
    }

    static PeerLinks open(Settings settings, Pace pace) throws IOException {
        Acceptor door = Acceptor.bind(
                settings.listen(),
                settings.admission(),
                trouble -> LOG.warn("Cannot accept a peer connection: {}", trouble.getMessage()));
        try {
            return new PeerLinks(settings, pace, door);
        } catch (IOException e) {
            door.close();
            throw e;
        }
    }

    private PeerLinks(Settings settings, Pace pace, Acceptor door) throws IOException {
        this.settings = settings;
        this.pace = pace;
        this.door = door;
        this.loop = new ChannelLoop(
                 new ChannelLoop.Tick(pace.tickMillis(), this::lookAfterAll), trouble -> LOG.atLevel(
                                trouble instanceof Error ? Level.ERROR : Level.DEBUG)
                        .setCause(trouble)
                        .log("Closing a peer connection after an error"));
        door.open(loop, this::letIn);
        loop.start("peer-links");
    }

    /** Returns the port that peers connect to. */
    public int port() {
        return door.port();
    }

    /** Adds a peer. The connection is opened in the background and reopened whenever it breaks. */
    public void found(String peer, InetSocketAddress address) {
        Peer known = peers.get(peer);
        if (known == null || !known.address.equals(address)) {
            lost(peer);
            peers.put(peer, new Peer(address));
        }
    }

    /** Removes a peer that has left permanently, and closes its connection. */
    public void lost(String peer) {
        Peer gone = peers.remove(peer);
        OutboundLink link = gone == null ? null : gone.link;
        if (link != null) {
            link.close();
        }
    }

    /** Returns the number of established outbound connections. */
    public int count() {
        int count = 0;
        for (Peer peer : peers.values()) {
            OutboundLink link = peer.link;
            count += link != null && link.isEstablished() ? 1 : 0;
        }
        return count;
    }

    /** Returns whether the connection to a peer is established. It closes as soon as the peer's process exits. */
    public boolean isConnected(String peer) {
        Peer known = peers.get(peer);
        OutboundLink link = known == null ? null : known.link;
        return link != null && link.isEstablished();
    }

    /** Returns the number of frames dropped since startup because a peer's queue was full. */
    public long framesLost() {
        return framesLost.sum();
    }

    @Override
    public void join(GroupKey group, FrameReceiver member) {
        receivers.put(group, member);
    }

    @Override
    public void leave(GroupKey group, FrameReceiver member) {
        receivers.remove(group, member);
    }

    @Override
    public boolean send(String peer, GroupKey group, Supplier<List<ByteBuffer>> message) {
        Peer known = peers.get(peer);
        OutboundLink link = known == null ? null : known.link;
        return link != null && link.isEstablished() && link.send(framed(group, message.get()));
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

    private void lookAfterAll() {
        door.retry();
        peers.forEach(this::lookAfter);
        turnAwayWhoSaysNothing();
    }

    private void lookAfter(String name, Peer peer) {
        long now = nowMillis();
        OutboundLink link = peer.link;
        if (link != null && link.isOpen()) {
            if (link.isEstablished()) {
                peer.failingSinceMillis = NOT_FAILING;
            }
            if (!link.isSilent(now, pace.patienceMillis())) {
                return;
            }
            link.close();
        }
        tellIfItFailsForLong(name, peer, now);
        String clusterId = settings.clusterId().get();
        if (now >= peer.nextAttemptMillis && !clusterId.isEmpty()) {
            peer.nextAttemptMillis = now + pace.retryMillis();
            Greeting greeting = new Greeting(clusterId, settings.self(), name);
            // Resolve the address on every attempt, because it may have changed. DNS can be slow, so do it off the
            // event loop.
            var unused = CompletableFuture.supplyAsync(
                            () -> new InetSocketAddress(peer.address.getHostString(), peer.address.getPort()))
                    .thenAccept(address -> loop.execute(() -> connect(name, peer, address, greeting)));
        }
    }

    private static void tellIfItFailsForLong(String name, Peer peer, long now) {
        if (peer.failingSinceMillis == NOT_FAILING) {
            peer.failingSinceMillis = now;
        } else if (peer.failingSinceMillis != TOLD && now - peer.failingSinceMillis > TELL_AFTER_MILLIS) {
            peer.failingSinceMillis = TOLD;
            LOG.warn(
                    "Cannot connect to broker {} on its replication port {}. " + "Replication continues over the cluster port, which is slower",
                    name,
                    peer.address);
        }
    }

    @SuppressWarnings("ReferenceEquality")
    private void connect(String name, Peer peer, InetSocketAddress address, Greeting greeting) {
        boolean isLost = peers.get(name) != peer; // removed during address resolution
        if (isLost || (peer.link != null && peer.link.isOpen())) {
            return;
        }
        SocketChannel channel = null;
        try {
            channel = SocketChannel.open();
            channel.configureBlocking(false);
            peer.link = new OutboundLink(
                    channel,
                    loop,
                    settings.outboundHost()
                            .map(host -> new InetSocketAddress(host, 0))
                            .orElse(null),
                    address,
                    greeting,
                    settings.queueBytesMax(),
                    framesLost::increment,
                    nowMillis());
        } catch (IOException | UnresolvedAddressException e) {
            LOG.debug("Cannot connect to {}", address, e);
            if (channel != null) {
                LinkChannel.closeQuietly(channel);
            }
        }
    }

    private static long nowMillis() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }

    private void letIn(SocketChannel caller) throws IOException {
        LinkChannel.keepAlive(caller);
        InboundLink link = new InboundLink(caller, loop.incoming(), settings.frameBytesMax(), new Reception());
        loop.register(caller, SelectionKey.OP_READ, link);
        strangers.put(link, nowMillis());
    }

    /**
     * Tracks inbound connections. A crashed host sends no FIN, so a peer's old connection is closed when it reconnects.
     */
    private final class Reception implements InboundLink.Host {
        @Override
        public boolean welcomes(Greeting greeting) {
            return greeting.to().equals(settings.self())
                    && greeting.clusterId().equals(settings.clusterId().get());
        }

        @Override
        public void greeted(InboundLink link, String peer) {
            strangers.remove(link);
            InboundLink earlier = guests.put(peer, link);
            if (earlier != null) {
                earlier.close();
            }
        }

        @Override
        public @Nullable FrameReceiver receiver(GroupKey group) {
            return receivers.get(group);
        }

        @Override
        public void ended(InboundLink link, String peer) {
            if (guests.remove(peer, link)) {
                receivers.values().forEach(member -> member.ended(peer));
            }
        }
    }

    private void turnAwayWhoSaysNothing() {
        long latest = nowMillis() - pace.patienceMillis();
        strangers.entrySet().removeIf(stranger -> {
            boolean isLate = stranger.getValue() < latest;
            if (isLate) {
                stranger.getKey().close();
            }
            return isLate;
        });
    }
}
