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
 * The links of one broker to and from all others, with the one thread that looks after them. What it cannot do it leaves to the caller, who has Akka
 * to fall back on: a link that is not there, or has broken, is never waited for.
 */
public final class PeerLinks implements Links, Closeable {
    private static final Logger LOG = LoggerFactory.getLogger(PeerLinks.class);

    /** A broker that starts takes some time until it knows its cluster. Then somebody should look. */
    private static final long TELL_AFTER_MILLIS = 60_000;

    private static final long NOT_FAILING = Long.MAX_VALUE;
    private static final long TOLD = Long.MAX_VALUE - 1;

    /** As with Akka's failure detector, a process that is busy for some seconds is not gone. */
    private static final Pace USUAL_PACE = new Pace(500, 1_000, 5_000);

    /**
     * @param listen where others connect to; with port 0 any that is free
     * @param outboundHost from which this broker connects; empty: as the system chooses
     * @param self this process, as Akka addresses it
     * @param clusterId empty while it is not known: there are no links then
     * @param frameBytesMax the largest that is taken
     * @param queueBytesMax that wait for one peer; more are lost
     * @param admission whether to keep a connection that was just accepted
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
     * @param tickMillis from one look at all links to the next
     * @param retryMillis from one attempt to connect to the next
     * @param patienceMillis with a peer that does not answer
     */
    record Pace(long tickMillis, long retryMillis, long patienceMillis) {}

    /** Another broker's process. All but {@code link} only by the links' thread. */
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
    /** The latest link from each other process. Only by the links' thread. */
    private final Map<String, InboundLink> guests = new HashMap<>();
    /** Those that have not greeted yet, and since when they are there. Only by the links' thread. */
    private final Map<InboundLink, Long> strangers = new HashMap<>();

    /** @throws IOException if nobody can listen there */
    public static PeerLinks open(Settings settings) throws IOException {
        return open(settings, USUAL_PACE);
    }

    static PeerLinks open(Settings settings, Pace pace) throws IOException {
        Acceptor door = Acceptor.bind(
                settings.listen(),
                settings.admission(),
                trouble -> LOG.warn("Cannot take a connection of another broker: {}", trouble.getMessage()));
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
                        .log("A link ends"));
        door.open(loop, this::letIn);
        loop.start("peer-links");
    }

    /** Where others connect to. */
    public int port() {
        return door.port();
    }

    /** There is a link to it from now on, or soon, and again whenever it breaks. */
    public void found(String peer, InetSocketAddress address) {
        Peer known = peers.get(peer);
        if (known == null || !known.address.equals(address)) {
            lost(peer);
            peers.put(peer, new Peer(address));
        }
    }

    /** It has left for good. */
    public void lost(String peer) {
        Peer gone = peers.remove(peer);
        OutboundLink link = gone == null ? null : gone.link;
        if (link != null) {
            link.close();
        }
    }

    /** How many processes there is a link to. */
    public int count() {
        int count = 0;
        for (Peer peer : peers.values()) {
            OutboundLink link = peer.link;
            count += link != null && link.isEstablished() ? 1 : 0;
        }
        return count;
    }

    /** Whether the connection to this process is established. It closes as soon as that process exits. */
    public boolean isConnected(String peer) {
        Peer known = peers.get(peer);
        OutboundLink link = known == null ? null : known.link;
        return link != null && link.isEstablished();
    }

    /** Frames that found the queue for their peer full, since the start. */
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

    // ------------------------------------------------------------------------------------------ the links' thread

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
            // Looked up anew each time, since the other may have moved; elsewhere, since that may take long.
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
                    "No link to the broker at {}: it cannot be reached at its replication port, {}. Replication goes on through its cluster port, and is slower",
                    name,
                    peer.address);
        }
    }

    @SuppressWarnings("ReferenceEquality")
    private void connect(String name, Peer peer, InetSocketAddress address, Greeting greeting) {
        boolean isLost = peers.get(name) != peer; // while its address was looked up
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

    /** Of a machine that was lost nobody hears that its links have ended: its next one tells. */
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
