package io.millrace.partition.link;

import static org.assertj.core.api.Assertions.assertThat;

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
class PeerLinksTest {
    private static final GroupKey GROUP = new GroupKey(17, 3);
    private static final String CLUSTER = "a cluster";

    private record Received(String peer, ByteBuffer frame) {}

    private final List<PeerLinks> open = new ArrayList<>();
    private final BlockingQueue<Received> received = new LinkedBlockingQueue<>();
    private final BlockingQueue<String> ended = new LinkedBlockingQueue<>();
    private final FrameReceiver member = new FrameReceiver() {
        @Override
        public void received(String peer, ByteBuffer frame) {
            received.add(new Received(peer, frame));
        }

        @Override
        public void ended(String peer) {
            ended.add(peer);
        }
    };

    private PeerLinks links(String self, String clusterId, int port) throws IOException {
        PeerLinks links = PeerLinks.open(
                new PeerLinks.Settings(
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), port),
                        Optional.of("127.0.0.1"),
                        self,
                        () -> clusterId,
                        4 << 20,
                        64L << 20,
                        connection -> true),
                new PeerLinks.Pace(10, 20, 500));
        open.add(links);
        return links;
    }

    private PeerLinks receiver() throws IOException {
        PeerLinks links = links("b", CLUSTER, 0);
        links.join(GROUP, member);
        return links;
    }

    @AfterEach
    void closeAll() {
        open.forEach(PeerLinks::close);
    }

    private static boolean send(PeerLinks from, byte[]... pieces) {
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
        PeerLinks sender = links("a", CLUSTER, 0);
        sender.found("b", at(receiver().port()));
        await(() -> send(sender, new byte[0]));
        next();
        assertThat(ended).isEmpty();
        sender.close();
        assertThat(ended.poll(60, TimeUnit.SECONDS)).isEqualTo("a");
    }

    /** A host that loses power does not close its connections. */
    @Test
    void newConnectionFromAPeerReplacesTheOldOne() throws Exception {
        int port = receiver().port();
        try (Socket lost = greeted(port);
                Socket next = greeted(port)) {
            assertThat(lost.getInputStream().read()).as("end of stream").isEqualTo(-1);
            assertThat(ended).isEmpty();
            next.shutdownOutput();
            assertThat(ended.poll(60, TimeUnit.SECONDS)).isEqualTo("a");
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
    private static Socket greeted(int port) throws IOException {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
        ByteBuffer greeting = new Greeting(CLUSTER, "a", "b").toFrame();
        DataOutputStream to = new DataOutputStream(socket.getOutputStream());
        to.writeInt(greeting.remaining());
        byte[] bytes = new byte[greeting.remaining()];
        greeting.get(bytes);
        to.write(bytes);
        assertThat(socket.getInputStream().read()).as("welcome").isZero();
        return socket;
    }

    @Test
    void framesArriveIntactAndInOrderPerSender() throws Exception {
        PeerLinks sender = links("a", CLUSTER, 0);
        sender.found("b", at(receiver().port()));
        await(() -> send(sender, new byte[0]));
        assertThat(next()).extracting(Received::peer).isEqualTo("a");

        int senders = 4;
        int each = 200;
        List<Thread> threads = new ArrayList<>();
        for (int i = 0; i < senders; i++) {
            int who = i;
            threads.add(new Thread(() -> {
                Random random = new Random(who);
                for (int number = 0; number < each; number++) {
                    byte[] body = new byte[number % 50 == 0 ? 700_000 : random.nextInt(2_000)];
                    java.util.Arrays.fill(body, (byte) number);
                    assertThat(send(sender, new byte[] {(byte) who, (byte) number}, body))
                            .isTrue();
                }
            }));
        }
        threads.forEach(Thread::start);
        int[] expected = new int[senders];
        for (int i = 0; i < senders * each; i++) {
            ByteBuffer frame = next().frame();
            int who = frame.get(0);
            assertThat(frame.get(1)).isEqualTo((byte) expected[who]);
            for (int at = 2; at < frame.limit(); at++) {
                if (frame.get(at) != frame.get(1)) {
                    throw new AssertionError("byte " + at + " of frame " + expected[who] + " belongs to another frame");
                }
            }
            expected[who]++;
        }
        for (Thread thread : threads) {
            thread.join();
        }
    }

    @Test
    void brokenConnectionIsReopened() throws Exception {
        PeerLinks sender = links("a", CLUSTER, 0);
        PeerLinks first = receiver();
        int port = first.port();
        sender.found("b", at(port));
        await(() -> send(sender, new byte[] {1}));
        next();

        first.close();
        await(() -> !send(sender, new byte[] {2}));
        received.clear();
        await(() -> {
            try {
                links("b", CLUSTER, port).join(GROUP, member);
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
        PeerLinks stranger = links("c", "another cluster", 0);
        stranger.found("b", at(port));
        PeerLinks mistaken = links("d", CLUSTER, 0);
        mistaken.found("e", at(port)); // a broker that used this address earlier
        PeerLinks friend = links("a", CLUSTER, 0);
        friend.found("b", at(port));
        for (int i = 0; i < 10; i++) {
            await(() -> send(friend, new byte[] {1})); // gives the others time to try connecting
            assertThat(next().peer()).isEqualTo("a");
        }
        assertThat(send(stranger, new byte[] {1})).isFalse();
        assertThat(mistaken.send("e", GROUP, List::of)).isFalse();
    }

    @Test
    void connectionToPeerThatStopsReadingIsClosed() throws Exception {
        try (ServerSocket deaf = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            PeerLinks sender = links("a", CLUSTER, 0);
            sender.found("b", at(deaf.getLocalPort()));
            Socket socket = deaf.accept();
            socket.getOutputStream().write(0); // accept the handshake
            await(() -> send(sender, new byte[] {1}));
            await(() -> !send(sender, new byte[100_000]));
            socket.close();
        }
    }

    @Test
    void removedPeerHasNoConnection() throws Exception {
        PeerLinks sender = links("a", CLUSTER, 0);
        sender.found("b", at(receiver().port()));
        await(() -> send(sender, new byte[] {1}));
        sender.lost("b");
        assertThat(send(sender, new byte[] {2})).isFalse();
    }
}
