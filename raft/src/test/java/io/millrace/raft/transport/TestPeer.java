package io.millrace.raft.transport;

import io.millrace.raft.log.table.DirectoryAge;
import io.millrace.testing.Await;
import io.millrace.testing.Ports;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * A broker's peer connections on loopback, with a member of {@link PeerFixtures#GROUP} that records its input. The
 * broker advertises the port of a proxy, which can block or slow down the bytes from one other broker.
 */
final class TestPeer implements FrameReceiver, AutoCloseable {
    /** A timeout that a busy machine does not reach. */
    static final Duration LONG_TIMEOUT = Duration.ofSeconds(30);

    static final int HANDSHAKES_MAX = 16;

    /** Gives each link two data connections. */
    static final int THREADS = 4;

    private static final AtomicLong LAST_BOOT_ID = new AtomicLong(100);

    final PeerConnections connections;
    final BlockingQueue<InboundFrame> received = new LinkedBlockingQueue<>();
    final BlockingQueue<Integer> unreachable = new LinkedBlockingQueue<>();

    /** The plaintext data connections that the proxy has accepted. */
    final List<Socket> dataSockets = new CopyOnWriteArrayList<>();

    /** The connections whose bytes the proxy discards. */
    final List<Socket> blackHoled = new CopyOnWriteArrayList<>();

    /** The port is reserved, because other peers keep connecting to it after this one has closed. */
    private final ServerSocket proxy = new ServerSocket(Ports.reserveOne(), 50, InetAddress.getLoopbackAddress());

    private final List<Socket> sockets = new CopyOnWriteArrayList<>();
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final Map<Integer, Integer> bytesPerMilli = new ConcurrentHashMap<>();

    TestPeer(int brokerId, Duration timeout) throws IOException {
        this(brokerId, timeout, Duration.ofMinutes(5), Optional.empty());
    }

    TestPeer(int brokerId, Duration timeout, Duration receiveTimeout, Optional<PeerTls> tls) throws IOException {
        this(brokerId, timeout, receiveTimeout, tls, THREADS);
    }

    TestPeer(int brokerId, Duration timeout, Duration receiveTimeout, Optional<PeerTls> tls, int loops)
            throws IOException {
        this(brokerId, timeout, receiveTimeout, tls, loops, Optional.empty());
    }

    TestPeer(int brokerId, DirectoryAge age) throws IOException {
        this(brokerId, LONG_TIMEOUT, Duration.ofMinutes(5), Optional.empty(), THREADS, Optional.of(age));
    }

    private TestPeer(
            int brokerId,
            Duration timeout,
            Duration receiveTimeout,
            Optional<PeerTls> tls,
            int loops,
            Optional<DirectoryAge> age)
            throws IOException {
        connections = PeerConnections.open(new PeerConnections.Settings(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                Optional.of("127.0.0.1"),
                new PeerId(brokerId, LAST_BOOT_ID.incrementAndGet(), "127.0.0.1", proxy.getLocalPort()),
                timeout,
                () -> PeerFixtures.CLUSTER,
                new PeerConnections.Limits(
                        80 << 20, 64L << 20, 256L << 20, 32 << 20, receiveTimeout, HANDSHAKES_MAX, loops),
                tls,
                age));
        connections.register(PeerFixtures.GROUP, this);
        inBackground(() -> {
            while (true) {
                Socket client = proxy.accept();
                sockets.add(client);
                inBackground(() -> forward(client, tls.isEmpty()));
            }
        });
    }

    PeerId id() {
        return connections.self();
    }

    /** Connects to a broker, and waits until both ends use the link. */
    void connect(TestPeer other) {
        Await.until("the peer is added", () -> connections.addPeer(other.id()));
        awaitRoute(other, other);
        other.awaitRoute(this, this);
    }

    void awaitRoute(TestPeer to, TestPeer via) {
        Await.until(
                "the route exists",
                () -> connections.routes().values().stream()
                        .anyMatch(route -> route.peer().equals(to.id())
                                && route.via() == via.id().brokerId()));
    }

    PeerRoute routeTo(int brokerId) {
        return Objects.requireNonNull(connections.routes().get(brokerId));
    }

    boolean send(int brokerId, byte[]... pieces) {
        return connections.send(
                brokerId,
                PeerFixtures.GROUP,
                Arrays.stream(pieces).map(ByteBuffer::wrap).toList());
    }

    /** Limits the plaintext connections from a broker. A limit of 0 holds back their bytes without closing them. */
    void throttle(int brokerId, int bytesPerMilliMax) {
        bytesPerMilli.put(brokerId, bytesPerMilliMax);
    }

    void unthrottle(int brokerId) {
        bytesPerMilli.remove(brokerId);
    }

    void closeInboundConnections() throws IOException {
        for (Socket socket : sockets) {
            socket.close();
        }
    }

    private void forward(Socket client, boolean plaintext) throws IOException {
        try (client;
                Socket server = new Socket(InetAddress.getLoopbackAddress(), connections.port())) {
            inBackground(() -> {
                try (client) {
                    server.getInputStream().transferTo(client.getOutputStream());
                }
            });
            DataInputStream in = new DataInputStream(client.getInputStream());
            int from = -1;
            if (plaintext) {
                Handshake handshake = Handshake.parse(ByteBuffer.wrap(in.readNBytes(in.readInt())));
                from = handshake.from().brokerId();
                if (handshake.kind() == Handshake.Kind.DATA) {
                    dataSockets.add(client);
                }
                awaitQuota(from);
                PeerFixtures.write(server, handshake);
            }
            byte[] buffer = new byte[64 * 1024];
            for (int end = in.read(buffer); end > 0; end = in.read(buffer)) {
                int at = 0;
                while (at < end && !blackHoled.contains(client)) {
                    int bytes = Math.min(end - at, awaitQuota(from));
                    server.getOutputStream().write(buffer, at, bytes);
                    at += bytes;
                }
            }
        }
    }

    private int awaitQuota(int from) {
        while (bytesPerMilli.containsKey(from) && !proxy.isClosed()) {
            LockSupport.parkNanos(1_000_000);
            int quota = bytesPerMilli.getOrDefault(from, 0);
            if (quota > 0) {
                return quota;
            }
        }
        return Integer.MAX_VALUE;
    }

    private interface SocketTask {
        void run() throws IOException;
    }

    /** Runs a task until one of its sockets closes. */
    private void inBackground(SocketTask task) {
        var _ = threads.submit(() -> {
            task.run();
            return true;
        });
    }

    @Override
    public void onFrame(InboundFrame frame) {
        received.add(frame);
    }

    @Override
    public void onReachabilityChanged(int brokerId, boolean reachable) {
        if (!reachable) {
            unreachable.add(brokerId);
        }
    }

    @Override
    public void close() throws IOException {
        connections.close();
        proxy.close();
        closeInboundConnections();
        threads.shutdownNow();
    }
}
