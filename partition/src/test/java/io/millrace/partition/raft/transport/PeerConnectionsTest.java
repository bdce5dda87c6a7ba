package io.millrace.partition.raft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.raft.routing.GroupKey;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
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

    private record Received(String peer, ByteBuffer frame) {}

    private final List<PeerConnections> open = new ArrayList<>();
    private final BlockingQueue<Received> received = new LinkedBlockingQueue<>();
    private final BlockingQueue<String> disconnected = new LinkedBlockingQueue<>();
    private final FrameReceiver member = new FrameReceiver() {
        @Override
        public void onFrame(String peer, ByteBuffer frame) {
            received.add(new Received(peer, frame));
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
                        4 << 20,
                        64L << 20,
                        connection -> true),
                new PeerConnections.Timing(10, 20, 500));
        open.add(connections);
        return connections;
    }

    private PeerConnections receiver() throws IOException {
        PeerConnections connections = openConnections("b", CLUSTER, 0);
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

    private Received next() throws InterruptedException {
        Received next = received.poll(60, TimeUnit.SECONDS);
        assertThat(next).isNotNull();
        return next;
    }

    @Test
    void peerExitIsDetectedImmediately() throws Exception {
        PeerConnections sender = openConnections("a", CLUSTER, 0);
        sender.addPeer("b", at(receiver().port()));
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
        try (Socket silent =
                new Socket(InetAddress.getLoopbackAddress(), receiver().port())) {
            assertThat(silent.getInputStream().read()).isEqualTo(-1);
        }
    }

    /** Connects as peer "a" and completes the handshake. */
    private static Socket connectWithHandshake(int port) throws IOException {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
        ByteBuffer handshake = new Handshake(CLUSTER, "a", "b").toFrame();
        DataOutputStream to = new DataOutputStream(socket.getOutputStream());
        to.writeInt(handshake.remaining());
        byte[] bytes = new byte[handshake.remaining()];
        handshake.get(bytes);
        to.write(bytes);
        assertThat(socket.getInputStream().read()).as("welcome").isZero();
        return socket;
    }

    @Test
    void framesArriveIntactAndInOrderPerSender() throws Exception {
        PeerConnections sender = openConnections("a", CLUSTER, 0);
        sender.addPeer("b", at(receiver().port()));
        await(() -> send(sender, new byte[0]));
        assertThat(next()).extracting(Received::peer).isEqualTo("a");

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
            ByteBuffer frame = next().frame();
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
        sender.addPeer("b", at(port));
        await(() -> send(sender, new byte[] {1}));
        next();

        first.close();
        await(() -> !send(sender, new byte[] {2}));
        received.clear();
        await(() -> {
            try {
                openConnections("b", CLUSTER, port).register(GROUP, member);
                return true;
            } catch (IOException stillTaken) {
                return false;
            }
        });
        await(() -> send(sender, new byte[] {3}));
        assertThat(next().frame()).isEqualTo(ByteBuffer.wrap(new byte[] {3}));
    }

    @Test
    void handshakeForAnotherClusterOrBrokerIsRejected() throws Exception {
        int port = receiver().port();
        PeerConnections otherCluster = openConnections("c", "another cluster", 0);
        otherCluster.addPeer("b", at(port));
        PeerConnections misaddressed = openConnections("d", CLUSTER, 0);
        misaddressed.addPeer("e", at(port)); // a broker that used this address earlier
        PeerConnections validPeer = openConnections("a", CLUSTER, 0);
        validPeer.addPeer("b", at(port));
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
            sender.addPeer("b", at(unresponsive.getLocalPort()));
            Socket socket = unresponsive.accept();
            socket.getOutputStream().write(0); // accept the handshake
            await(() -> send(sender, new byte[] {1}));
            await(() -> !send(sender, new byte[100_000]));
            socket.close();
        }
    }

    @Test
    void removedPeerHasNoConnection() throws Exception {
        PeerConnections sender = openConnections("a", CLUSTER, 0);
        sender.addPeer("b", at(receiver().port()));
        await(() -> send(sender, new byte[] {1}));
        sender.removePeer("b");
        assertThat(send(sender, new byte[] {2})).isFalse();
    }
}
