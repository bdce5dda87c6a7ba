package io.millrace.partition.raft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.raft.routing.GroupKey;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests peer connections over real loopback sockets. */
@Timeout(120)
class PeerConnectionsTest {
    private static final GroupKey GROUP = new GroupKey(17, 3);
    private static final String CLUSTER = "a cluster";

    private static final int RECEIVE_BYTES_MAX = 32 << 20;
    private static final int HANDSHAKES_MAX = 16;

    private Duration receiveTimeout = Duration.ofMinutes(5);

    private final List<PeerConnections> open = new ArrayList<>();
    private final BlockingQueue<InboundFrame> received = new LinkedBlockingQueue<>();
    private final BlockingQueue<String> disconnected = new LinkedBlockingQueue<>();
    private final FrameReceiver member = new FrameReceiver() {
        @Override
        public void onFrame(InboundFrame frame) {
            received.add(frame);
        }

        @Override
        public void onDisconnected(String peer) {
            disconnected.add(peer);
        }
    };

    private PeerConnections openConnections(String self, String clusterId, int port) throws IOException {
        PeerConnections connections = PeerConnections.open(
                new PeerConnections.Settings(
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), port),
                        Optional.of("127.0.0.1"),
                        self,
                        () -> clusterId,
                        new PeerConnections.Limits(
                                80 << 20, 64L << 20, RECEIVE_BYTES_MAX, receiveTimeout, HANDSHAKES_MAX),
                        Optional.empty()),
                new PeerConnections.Timing(10, 20, 500));
        open.add(connections);
        return connections;
    }

    private PeerConnections receiver() throws IOException {
        return receiver(0);
    }

    /** Opens broker "b", which knows "a", "c" and "d" as members but cannot connect to them. */
    private PeerConnections receiver(int port) throws IOException {
        PeerConnections connections = openConnections("b", CLUSTER, port);
        connections.addPeer("a", 1, at(1));
        connections.addPeer("c", 3, at(1));
        connections.addPeer("d", 4, at(1));
        connections.register(GROUP, member);
        return connections;
    }

    @AfterEach
    void closeAll() {
        open.forEach(PeerConnections::close);
    }

    private static boolean send(PeerConnections from, byte[]... pieces) {
        return from.send(
                "b", GROUP, () -> List.of(pieces).stream().map(ByteBuffer::wrap).toList());
    }

    private static void await(BooleanSupplier condition) {
        while (!condition.getAsBoolean()) {
            Thread.onSpinWait(); // bounded by the test timeout
        }
    }

    private static InetSocketAddress at(int port) {
        return InetSocketAddress.createUnresolved("127.0.0.1", port);
    }

    private InboundFrame next() throws InterruptedException {
        InboundFrame next = received.poll(60, TimeUnit.SECONDS);
        assertThat(next).isNotNull();
        return next;
    }

    @Test
    void peerExitIsDetectedImmediately() throws Exception {
        PeerConnections sender = openConnections("a", CLUSTER, 0);
        sender.addPeer("b", 2, at(receiver().port()));
        await(() -> send(sender, new byte[0]));
        next();
        assertThat(disconnected).isEmpty();
        sender.close();
        assertThat(disconnected.poll(60, TimeUnit.SECONDS)).isEqualTo("a");
    }

    /** A host that loses power does not close its connections. */
    @Test
    void newConnectionFromAPeerReplacesTheOldOne() throws Exception {
        int port = receiver().port();
        try (Socket stale = connectWithHandshake(port);
                Socket next = connectWithHandshake(port)) {
            assertThat(stale.getInputStream().read()).as("end of stream").isEqualTo(-1);
            assertThat(disconnected).isEmpty();
            next.shutdownOutput();
            assertThat(disconnected.poll(60, TimeUnit.SECONDS)).isEqualTo("a");
        }
    }

    @Test
    void connectionWithoutHandshakeIsClosed() throws Exception {
        receiveTimeout = Duration.ofMillis(100);
        try (Socket silent =
                new Socket(InetAddress.getLoopbackAddress(), receiver().port())) {
            assertThat(silent.getInputStream().read()).isEqualTo(-1);
        }
    }

    /** Connects as peer "a" and completes the handshake. */
    private static Socket connectWithHandshake(int port) throws IOException {
        Socket socket = connectAs("a", port);
        assertThat(socket.getInputStream().read()).as("acknowledgement").isZero();
        return socket;
    }

    private static Socket connectAs(String peer, int port) throws IOException {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
        byte[] handshake = new Handshake(CLUSTER, peer, "b").toFrame().array();
        write(socket, handshake.length, handshake);
        return socket;
    }

    private static void write(Socket socket, int declaredLength, byte[] bytes) throws IOException {
        socket.getOutputStream()
                .write(ByteBuffer.allocate(Integer.BYTES + bytes.length)
                        .putInt(declaredLength)
                        .put(bytes)
                        .array());
    }

    private static void writeFrame(Socket socket, int messageBytes) throws IOException {
        ByteBuffer frame =
                ByteBuffer.allocate(12 + messageBytes).putLong(GROUP.topicId()).putInt(GROUP.partition());
        write(socket, frame.capacity(), frame.array());
    }

    /** Returns when the receiver has handled all earlier frames. */
    private static void ping(Socket socket) throws IOException {
        write(socket, 0, new byte[0]);
        assertThat(socket.getInputStream().read()).isZero();
    }

    @Test
    void handshakeFromANonMemberIsRejected() throws Exception {
        PeerConnections receiver = receiver();
        try (Socket stranger = connectAs("z", receiver.port())) {
            assertThat(stranger.getInputStream().read()).isEqualTo(-1);
        }
        assertThat(receiver.rejections().connections()).isEqualTo(1);
    }

    @Test
    void connectionOfARemovedMemberIsClosed() throws Exception {
        PeerConnections receiver = receiver();
        try (Socket socket = connectWithHandshake(receiver.port())) {
            receiver.removePeer("a");
            assertThat(socket.getInputStream().read()).isEqualTo(-1);
        }
    }

    @Test
    void largeFrameBeforeTheHandshakeClosesTheConnection() throws Exception {
        try (Socket socket =
                new Socket(InetAddress.getLoopbackAddress(), receiver().port())) {
            write(socket, InboundConnection.HANDSHAKE_BYTES_MAX + 1, new byte[0]);
            assertThat(socket.getInputStream().read()).isEqualTo(-1);
        }
    }

    @Test
    void declaredLengthReservesNoMemory() throws Exception {
        PeerConnections receiver = receiver();
        try (Socket socket = connectWithHandshake(receiver.port())) {
            write(socket, 80 << 20, new byte[100]);
            await(() -> receiver.receiveBufferBytes() > 0);
            assertThat(receiver.receiveBufferBytes()).isLessThan(1_000);
        }
        await(() -> receiver.receiveBufferBytes() == 0);
    }

    @Test
    void silentConnectionsDoNotLockOutAPeer() throws Exception {
        PeerConnections receiver = receiver();
        List<Socket> silent = new ArrayList<>();
        try (Socket established = connectWithHandshake(receiver.port())) {
            for (int i = 0; i < 2 * HANDSHAKES_MAX; i++) {
                silent.add(new Socket(InetAddress.getLoopbackAddress(), receiver.port()));
            }
            assertThat(silent.get(0).getInputStream().read())
                    .as("the oldest is closed")
                    .isEqualTo(-1);
            ping(established);
            connectWithHandshake(receiver.port()).close();
        } finally {
            for (Socket socket : silent) {
                socket.close();
            }
        }
    }

    /** The sender is still running, so its followers must not start an election. */
    @Test
    void rejectedFrameClosesTheConnectionWithoutReportingAnExit() throws Exception {
        PeerConnections receiver = receiver();
        try (Socket socket = connectWithHandshake(receiver.port())) {
            writeFrame(socket, 3);
            next().reject("too short");
            assertThat(socket.getInputStream().read()).isEqualTo(-1);
        }
        try (Socket socket = connectWithHandshake(receiver.port())) {
            ping(socket);
            assertThat(disconnected).isEmpty();
        }
        assertThat(receiver.rejections().messages()).isEqualTo(1);
    }

    @Test
    void framesForAStalledMemberAreBounded() throws Exception {
        PeerConnections receiver = receiver();
        try (Socket socket = connectWithHandshake(receiver.port())) {
            for (int i = 0; i < 20; i++) {
                writeFrame(socket, 1 << 20);
            }
            ping(socket);
            assertThat(received).as("half of the limit").hasSize(16);
            assertThat(receiver.framesDropped()).isEqualTo(4);

            next().release();
            writeFrame(socket, 1 << 20);
            ping(socket);
            assertThat(received).hasSize(16);

            receiver.unregister(GROUP, member);
            next().release();
            assertThat(receiver.receiveBufferBytes()).isZero();
        }
    }

    @Test
    void framesArriveIntactAndInOrderPerSender() throws Exception {
        PeerConnections sender = openConnections("a", CLUSTER, 0);
        sender.addPeer("b", 2, at(receiver().port()));
        await(() -> send(sender, new byte[0]));
        assertThat(next())
                .extracting(InboundFrame::peer, InboundFrame::brokerId)
                .containsExactly("a", 1);

        int senders = 4;
        int each = 200;
        List<Thread> threads = new ArrayList<>();
        for (int i = 0; i < senders; i++) {
            int senderId = i;
            threads.add(new Thread(() -> {
                Random random = new Random(senderId);
                for (int number = 0; number < each; number++) {
                    byte[] body = new byte[number % 50 == 0 ? 700_000 : random.nextInt(2_000)];
                    java.util.Arrays.fill(body, (byte) number);
                    assertThat(send(sender, new byte[] {(byte) senderId, (byte) number}, body))
                            .isTrue();
                }
            }));
        }
        threads.forEach(Thread::start);
        int[] expected = new int[senders];
        for (int i = 0; i < senders * each; i++) {
            ByteBuffer frame = next().bytes();
            int senderId = frame.get(0);
            assertThat(frame.get(1)).isEqualTo((byte) expected[senderId]);
            for (int at = 2; at < frame.limit(); at++) {
                if (frame.get(at) != frame.get(1)) {
                    throw new AssertionError(
                            "byte " + at + " of frame " + expected[senderId] + " belongs to another frame");
                }
            }
            expected[senderId]++;
        }
        for (Thread thread : threads) {
            thread.join();
        }
    }

    @Test
    void brokenConnectionIsReopened() throws Exception {
        PeerConnections sender = openConnections("a", CLUSTER, 0);
        PeerConnections first = receiver();
        int port = first.port();
        sender.addPeer("b", 2, at(port));
        await(() -> send(sender, new byte[] {1}));
        next();

        first.close();
        await(() -> !send(sender, new byte[] {2}));
        received.clear();
        await(() -> {
            try {
                receiver(port);
                return true;
            } catch (IOException stillTaken) {
                return false;
            }
        });
        await(() -> send(sender, new byte[] {3}));
        assertThat(next().bytes()).isEqualTo(ByteBuffer.wrap(new byte[] {3}));
    }

    @Test
    void handshakeForAnotherClusterOrBrokerIsRejected() throws Exception {
        int port = receiver().port();
        PeerConnections otherCluster = openConnections("c", "another cluster", 0);
        otherCluster.addPeer("b", 2, at(port));
        PeerConnections misaddressed = openConnections("d", CLUSTER, 0);
        misaddressed.addPeer("e", 5, at(port)); // a broker that used this address earlier
        PeerConnections validPeer = openConnections("a", CLUSTER, 0);
        validPeer.addPeer("b", 2, at(port));
        for (int i = 0; i < 10; i++) {
            await(() -> send(validPeer, new byte[] {1})); // gives the others time to try connecting
            assertThat(next().peer()).isEqualTo("a");
        }
        assertThat(send(otherCluster, new byte[] {1})).isFalse();
        assertThat(misaddressed.send("e", GROUP, List::of)).isFalse();
    }

    @Test
    void connectionToPeerThatStopsReadingIsClosed() throws Exception {
        try (ServerSocket unresponsive = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            PeerConnections sender = openConnections("a", CLUSTER, 0);
            sender.addPeer("b", 2, at(unresponsive.getLocalPort()));
            Socket socket = unresponsive.accept();
            socket.getOutputStream().write(0); // accept the handshake
            await(() -> send(sender, new byte[] {1}));
            byte[] payload = new byte[100_000];
            await(() -> !send(sender, payload));
            socket.close();
        }
    }

    @Test
    void removedPeerHasNoConnection() throws Exception {
        PeerConnections sender = openConnections("a", CLUSTER, 0);
        sender.addPeer("b", 2, at(receiver().port()));
        await(() -> send(sender, new byte[] {1}));
        sender.removePeer("b");
        assertThat(send(sender, new byte[] {2})).isFalse();
    }
}
