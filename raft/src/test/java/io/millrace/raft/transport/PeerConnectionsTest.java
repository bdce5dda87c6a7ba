package io.millrace.raft.transport;

import static io.millrace.raft.transport.PeerFixtures.CLUSTER;
import static io.millrace.raft.transport.PeerFixtures.GROUP;
import static io.millrace.raft.transport.PeerFixtures.awaitClosed;
import static io.millrace.raft.transport.PeerFixtures.id;
import static io.millrace.raft.transport.PeerFixtures.readHeartbeat;
import static io.millrace.raft.transport.PeerFixtures.write;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.raft.log.SimulatedStorage;
import io.millrace.raft.log.table.DirectoryAge;
import io.millrace.raft.log.table.ReplicaTable;
import io.millrace.raft.model.DirectoryPosition;
import io.millrace.raft.model.Payload;
import io.millrace.raft.routing.GroupKey;
import io.millrace.raft.routing.ReservedAddresses;
import io.millrace.testing.Await;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests peer connections over real loopback sockets. */
@Timeout(120)
class PeerConnectionsTest {
    /** For tests that wait for the timeout. A pause of this JVM does not count towards it. */
    private static final Duration SHORT_TIMEOUT = Duration.ofSeconds(3);

    private final List<TestPeer> open = new ArrayList<>();
    private Duration timeout = TestPeer.LONG_TIMEOUT;
    private Duration receiveTimeout = Duration.ofMinutes(5);

    private int loops = TestPeer.THREADS;

    private TestPeer broker(int id) throws IOException {
        TestPeer peer = new TestPeer(id, timeout, receiveTimeout, Optional.empty(), loops);
        open.add(peer);
        return peer;
    }

    @AfterEach
    void closeAll() throws IOException {
        for (TestPeer peer : open) {
            peer.close();
        }
    }

    @Test
    void withdrawnBrokerIsUnreachableButNamesItsProblemAndReturns() throws Exception {
        timeout = SHORT_TIMEOUT;
        TestPeer sick = broker(1);
        TestPeer healthy = broker(2);
        sick.connect(healthy);
        GroupKey metadata = new GroupKey(0, 0);
        PeerHealth withdrawn = new PeerHealth(PeerHealth.Status.WITHDRAWN, 7, "the disk of /data does not respond");

        sick.connections.announce(withdrawn);
        assertThat(healthy.unreachable.take()).isOne();
        assertThat(sick.unreachable.take()).isEqualTo(2);
        Await.until("the problem is known", () -> healthy.connections.health().equals(Map.of(1, withdrawn)));
        assertThat(healthy.connections.send(1, metadata, List.of())).isFalse();
        assertThat(sick.connections.send(2, metadata, List.of())).isFalse();

        sick.connections.announce(new PeerHealth(PeerHealth.Status.STALE, 7, "stale"));
        Await.until("a stale broker gets the metadata", () -> healthy.connections.send(1, metadata, List.of()));
        Await.until("it can respond", () -> sick.connections.send(2, metadata, List.of()));
        assertThat(healthy.send(1)).isFalse();

        sick.connections.announce(PeerHealth.UNKNOWN);
        healthy.awaitRoute(sick, sick);
        sick.awaitRoute(healthy, healthy);
    }

    @Test
    void brokerOnAnOlderCopyNeverGetsARouteToThePeerThatKnows() throws Exception {
        DirectoryAge witnessAge = ageOf(new SimulatedStorage());
        SimulatedStorage directory = new SimulatedStorage();
        ageOf(directory);
        SimulatedStorage copy = directory.copy();
        TestPeer witness = new TestPeer(1, witnessAge);
        open.add(witness);
        try (TestPeer original = new TestPeer(2, ageOf(directory))) {
            original.connect(witness);
            Await.until(
                    "the position arrives",
                    () -> !witnessAge.reportFor(2).stored().equals(DirectoryPosition.NONE));
        }
        assertThat(witness.unreachable.take()).isEqualTo(2);
        DirectoryPosition seen = witnessAge.reportFor(2).stored();

        DirectoryAge restoredAge = ageOf(copy);
        TestPeer restored = new TestPeer(2, restoredAge);
        open.add(restored);
        List<Integer> routed = new CopyOnWriteArrayList<>();
        restored.connections.subscribe(routes -> routed.addAll(routes.keySet()));
        restored.connections.addPeer(witness.id());

        assertThat(restoredAge.whenOutdated().toCompletableFuture().get().seenRun())
                .isEqualTo(seen.run());
        assertThat(restored.send(1)).isFalse();
        assertThat(routed).isEmpty();
        assertThat(witnessAge.reportFor(2).stored()).isEqualTo(seen);
    }

    private static DirectoryAge ageOf(SimulatedStorage directory) throws IOException {
        ReplicaTable table = ReplicaTable.read(directory);
        DirectoryAge age = DirectoryAge.start(table, () -> true, 0, new Random());
        table.flush();
        return age;
    }

    /** From nine brokers on, a timer paces the updates of the routes. */
    @Test
    @Tag("slow")
    void largeClusterFindsAllRoutesAndDetectsAnExit() throws Exception {
        timeout = SHORT_TIMEOUT;
        loops = 1;
        TestPeer first = broker(1);
        for (int id = 2; id <= 10; id++) {
            broker(id).connections.addPeer(first.id());
        }
        Await.until("all brokers are linked", () -> open.stream().allMatch(peer -> peer.connections.count() == 9));

        open.remove(0).close();

        Await.until(
                "all have noticed",
                () -> open.stream().noneMatch(peer -> peer.connections.routes().containsKey(1)));
    }

    @Test
    void heartbeatWithoutItsLastFieldsIsRejected() {
        ByteBuffer frame = ByteBuffer.allocate(20).putLong(0, 5);

        assertThatThrownBy(() -> Heartbeat.parse(frame, null)).hasMessageContaining("release 3.0.0 or later");
    }

    @Test
    void kindsOfConnectionsKeepTheirCodes() {
        ByteBuffer main = new Handshake(CLUSTER, id(1, 1), 2, Handshake.Kind.MAIN).toFrame();
        ByteBuffer data = new Handshake(CLUSTER, id(1, 1), 2, Handshake.Kind.DATA).toFrame();

        assertThat(main.get(main.limit() - 1)).isEqualTo((byte) 1);
        assertThat(data.get(data.limit() - 1)).isEqualTo((byte) 2);
    }

    @Test
    void exitIsDetectedImmediatelyAndARestartIsAccepted() throws Exception {
        timeout = Duration.ofHours(1);
        TestPeer receiver = broker(2);
        for (int run = 0; run < 2; run++) {
            TestPeer sender = broker(1);
            try (Socket introduction = connect(sender, new Handshake(CLUSTER, receiver.id(), 1, Handshake.Kind.MAIN))) {
                awaitClosed(introduction); // A broker connects back at once, but otherwise only on a tick.
            }
            sender.connect(receiver);
            Await.until("a frame is accepted", () -> sender.send(2));
            receiver.received.take();
            assertThat(receiver.unreachable).isEmpty();
            sender.close();
            assertThat(receiver.unreachable.take()).isOne();
            assertThat(receiver.send(1)).isFalse();
        }
    }

    /** A host that loses power does not close its connections. */
    @Test
    void newConnectionFromAPeerReplacesTheOldOne() throws Exception {
        TestPeer receiver = broker(2);
        try (Socket stale = connectWithHandshake(receiver);
                Socket next = connectWithHandshake(receiver)) {
            awaitClosed(stale);
            awaitHandled(next, receiver);
        }
    }

    @Test
    void connectionWithoutHandshakeIsClosed() throws Exception {
        receiveTimeout = Duration.ofMillis(100);
        try (Socket silent = new Socket(
                InetAddress.getLoopbackAddress(), broker(2).connections.port())) {
            assertThat(silent.getInputStream().read()).isEqualTo(-1);
        }
    }

    /** Connects to broker 2 as broker 1, which accepts no connections, and completes the handshake. */
    private static Socket connectWithHandshake(TestPeer to) throws IOException {
        Socket socket = connect(to, new Handshake(CLUSTER, id(1, 1), 2, Handshake.Kind.MAIN));
        assertThat(readHeartbeat(socket).bootId()).isEqualTo(to.id().bootId());
        return socket;
    }

    private static Socket connect(TestPeer to, Handshake handshake) throws IOException {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), to.connections.port());
        write(socket, handshake);
        return socket;
    }

    private static void writeFrame(Socket socket, int messageBytes) throws IOException {
        write(socket, new FrameHeader(1, 2, 0, GROUP), messageBytes);
    }

    /** Returns when the receiver has handled all earlier frames. */
    private static void awaitHandled(Socket socket, TestPeer to) throws IOException, InterruptedException {
        BlockingQueue<InboundFrame> markers = new LinkedBlockingQueue<>();
        to.connections.register(ReservedAddresses.NOT_RUNNING, markers::add);
        write(socket, new FrameHeader(1, 2, 0, new GroupKey(99, 0)), 0);
        markers.take().release();
    }

    @Test
    void largeFrameBeforeTheHandshakeClosesTheConnection() throws Exception {
        try (Socket socket = new Socket(
                InetAddress.getLoopbackAddress(), broker(2).connections.port())) {
            write(socket, InboundConnection.HANDSHAKE_BYTES_MAX + 1, new byte[0]);
            assertThat(socket.getInputStream().read()).isEqualTo(-1);
        }
    }

    @Test
    void declaredLengthReservesNoMemory() throws Exception {
        TestPeer receiver = broker(2);
        try (Socket socket = connectWithHandshake(receiver)) {
            write(socket, 80 << 20, new byte[100]);
            Await.until("the bytes are buffered", () -> receiver.connections.receiveBufferBytes() > 0);
            assertThat(receiver.connections.receiveBufferBytes()).isLessThan(1_000);
        }
        Await.until("the buffer is released", () -> receiver.connections.receiveBufferBytes() == 0);
    }

    @Test
    void silentConnectionsDoNotLockOutAPeer() throws Exception {
        loops = 1; // Several loops do not see the connections in the order of their arrival.
        TestPeer receiver = broker(2);
        List<Socket> silent = new ArrayList<>();
        try (Socket established = connectWithHandshake(receiver)) {
            for (int i = 0; i < 2 * TestPeer.HANDSHAKES_MAX; i++) {
                silent.add(new Socket(InetAddress.getLoopbackAddress(), receiver.connections.port()));
            }
            assertThat(silent.get(0).getInputStream().read())
                    .as("the oldest is closed")
                    .isEqualTo(-1);
            awaitHandled(established, receiver);
            connectWithHandshake(receiver).close();
        } finally {
            for (Socket socket : silent) {
                socket.close();
            }
        }
    }

    @Test
    void rejectedFrameOfOneGroupLeavesTheConnectionOpen() throws Exception {
        TestPeer receiver = broker(2);
        try (Socket socket = connectWithHandshake(receiver)) {
            write(socket, new FrameHeader(3, 2, 1, GROUP), 3);
            receiver.received.take().reject("too short");
            writeFrame(socket, 3);
            receiver.received.take().reject("too short");
            awaitHandled(socket, receiver);
        }
        assertThat(receiver.connections.rejections().messages()).isEqualTo(2);
    }

    @Test
    void directFrameInAnotherBrokersNameClosesTheConnection() throws Exception {
        TestPeer receiver = broker(2);
        try (Socket socket = connectWithHandshake(receiver)) {
            write(socket, new FrameHeader(3, 2, 0, GROUP), 3);
            awaitClosed(socket);
        }
        assertThat(receiver.received).isEmpty();
    }

    @Test
    void framesForAStalledMemberAreBounded() throws Exception {
        TestPeer receiver = broker(2);
        try (Socket socket = connectWithHandshake(receiver)) {
            for (int i = 0; i < 20; i++) {
                writeFrame(socket, 1 << 20);
            }
            awaitHandled(socket, receiver);
            assertThat(receiver.received).as("half of the limit").hasSize(16);
            assertThat(receiver.connections.framesDropped()).isEqualTo(4);

            receiver.received.take().release();
            writeFrame(socket, 1 << 20);
            awaitHandled(socket, receiver);
            assertThat(receiver.received).hasSize(16);

            receiver.connections.unregister(GROUP, receiver);
            receiver.received.take().release();
            assertThat(receiver.connections.receiveBufferBytes()).isZero();
        }
    }

    @Test
    @Tag("slow")
    void framesArriveIntactAndInOrderPerSender() throws Exception {
        TestPeer sender = broker(1);
        TestPeer receiver = broker(2);
        sender.connect(receiver);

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
                    assertThat(sender.send(2, new byte[] {(byte) senderId, (byte) number}, body))
                            .isTrue();
                }
            }));
        }
        threads.forEach(Thread::start);
        int[] expected = new int[senders];
        for (int i = 0; i < senders * each; i++) {
            ByteBuffer frame = receiver.received.take().bytes();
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
    @Tag("slow")
    void brokenConnectionIsReopenedWithANewEpoch() throws Exception {
        TestPeer sender = broker(1);
        TestPeer receiver = broker(2);
        sender.connect(receiver);
        long epoch = sender.routeTo(2).epoch();
        receiver.closeInboundConnections();
        Await.until(
                "the route has a new epoch",
                () -> sender.connections.routes().values().stream().anyMatch(route -> route.epoch() > epoch));
        assertThat(sender.send(2, new byte[] {3})).isTrue();
        assertThat(receiver.received.take().bytes()).isEqualTo(ByteBuffer.wrap(new byte[] {3}));
    }

    @Test
    void handshakeForAnotherClusterOrBrokerOrWithADuplicateIdIsRejected() throws Exception {
        TestPeer sender = broker(1);
        TestPeer receiver = broker(2);
        sender.connect(receiver);
        long epoch = receiver.routeTo(1).epoch();
        List<Handshake> invalid = List.of(
                new Handshake("another cluster", id(3, 1), 2, Handshake.Kind.MAIN),
                new Handshake(CLUSTER, id(3, 1), 5, Handshake.Kind.MAIN), // for a broker that used this address earlier
                new Handshake(CLUSTER, id(2, 1), 2, Handshake.Kind.MAIN),
                new Handshake(CLUSTER, id(1, 1), 2, Handshake.Kind.MAIN));
        for (Handshake handshake : invalid) {
            try (Socket socket = connect(receiver, handshake)) {
                assertThat(socket.getInputStream().read()).as("%s", handshake).isEqualTo(-1);
            }
        }
        assertThat(receiver.connections.rejections().connections()).isEqualTo(invalid.size());
        assertThat(sender.send(2)).isTrue();
        receiver.received.take();
        assertThat(receiver.routeTo(1).epoch()).isEqualTo(epoch);
    }

    @Test
    @Tag("slow")
    void connectionToPeerThatStopsRespondingIsReplaced() throws Exception {
        timeout = Duration.ofMillis(400);
        try (ServerSocket unresponsive = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            broker(1).connections.addPeer(id(2, unresponsive.getLocalPort()));
            try (Socket socket = unresponsive.accept()) {
                socket.getOutputStream()
                        .write(new Heartbeat(2, Payload.EMPTY, Set.of(), List.of(), PeerHealth.UNKNOWN, 0, 0)
                                .toFrame(null)
                                .array());
                awaitClosed(socket);
            }
            unresponsive.accept().close();
        }
    }

    @Test
    @Tag("slow")
    void framesAreRelayedWhileALinkIsBlocked() throws Exception {
        timeout = SHORT_TIMEOUT;
        TestPeer one = broker(1);
        TestPeer two = broker(2);
        TestPeer relay = broker(3);
        one.connect(relay);
        two.connect(relay);
        one.awaitRoute(two, two); // They learn of each other from the third broker.
        two.awaitRoute(one, one);

        two.throttle(1, 0);
        one.awaitRoute(two, relay);
        two.awaitRoute(one, relay);
        assertThat(one.send(2, new byte[] {7})).isTrue();
        assertThat(two.received.take())
                .extracting(InboundFrame::brokerId, InboundFrame::bytes)
                .containsExactly(1, ByteBuffer.wrap(new byte[] {7}));
        assertThat(two.send(1)).isTrue();
        assertThat(one.received.take().brokerId()).isEqualTo(2);
        assertThat(relay.received).isEmpty();

        two.unthrottle(1);
        one.awaitRoute(two, two);
        two.awaitRoute(one, one);
        assertThat(open).allSatisfy(peer -> assertThat(peer.unreachable).isEmpty());
    }

    @Test
    @Tag("slow")
    void slowFrameAndFullQueueDoNotAffectLiveness() throws Exception {
        timeout = SHORT_TIMEOUT;
        TestPeer sender = broker(1);
        TestPeer receiver = broker(2);
        sender.connect(receiver);
        receiver.throttle(1, 100);
        byte[] large = new byte[150 * (int) timeout.toMillis()]; // takes at least 1.5 timeouts
        while (sender.send(2, large)) {} // fills the queue
        assertThat(sender.connections.framesDropped()).isOne();
        assertThat(sender.connections.send(2, new GroupKey(0, 0), List.of()))
                .as("the metadata group has its own limit")
                .isTrue();

        Await.until(
                "the frame arrives or the sender is unreachable",
                () -> !receiver.received.isEmpty() || !receiver.unreachable.isEmpty());
        assertThat(open).allSatisfy(peer -> assertThat(peer.unreachable).isEmpty());
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 8})
    @Tag("slow")
    void groupsAreSpreadOverTheLoopsAndStayInOrder(int threads) throws Exception {
        loops = threads;
        TestPeer sender = broker(1);
        TestPeer receiver = broker(2);
        sender.connect(receiver);
        Set<Thread> readers = ConcurrentHashMap.newKeySet();
        receiver.connections.register(ReservedAddresses.NOT_RUNNING, frame -> {
            readers.add(Thread.currentThread());
            receiver.received.add(frame);
        });

        for (int i = 0; i < 1_000; i++) { // A broker often leads every n-th partition.
            sender.connections.send(
                    2,
                    new GroupKey(5, 4 * (i % 20)),
                    List.of(ByteBuffer.allocate(4).putInt(0, i / 20)));
        }

        int[] next = new int[80];
        for (int i = 0; i < 1_000; i++) {
            InboundFrame frame = receiver.received.take();
            assertThat(frame.bytes().getInt()).isEqualTo(next[frame.group().index()]++);
        }
        assertThat(receiver.dataSockets).hasSize(threads / 2);
        assertThat(readers).hasSize(Math.max(1, threads / 2));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Tag("slow")
    void lossOfOneDataConnectionChangesTheEpochAtBothEnds(boolean silently) throws Exception {
        timeout = Duration.ofSeconds(1);
        TestPeer sender = broker(1);
        TestPeer receiver = broker(2);
        sender.connect(receiver);
        Map<TestPeer, Long> epochs = Map.of(
                sender, sender.routeTo(2).epoch(), receiver, receiver.routeTo(1).epoch());
        List<Socket> link = List.copyOf(receiver.dataSockets);

        if (silently) {
            receiver.blackHoled.add(link.get(link.size() - 1));
        } else {
            link.get(link.size() - 1).close();
        }

        Await.until("the whole link is closed", () -> link.stream().allMatch(Socket::isClosed));
        epochs.forEach((peer, epoch) -> Await.until(
                "the route has a new epoch",
                () -> peer.connections.routes().values().stream().anyMatch(route -> route.epoch() > epoch)));
    }

    @Test
    void dataConnectionsNeedAMainConnectionAndAreLimited() throws Exception {
        TestPeer receiver = broker(2);
        Handshake data = new Handshake(CLUSTER, id(1, 1), 2, Handshake.Kind.DATA);
        try (Socket early = connect(receiver, data)) {
            assertThat(early.getInputStream().read()).isEqualTo(-1);
        }
        List<Socket> accepted = new ArrayList<>();
        try (Socket main = connectWithHandshake(receiver)) {
            for (int i = 0; i < PeerListener.DATA_CONNECTIONS_MAX; i++) {
                accepted.add(connect(receiver, data));
                assertThat(readHeartbeat(accepted.get(i))).isEqualTo(Heartbeat.EMPTY);
            }
            try (Socket surplus = connect(receiver, data)) {
                assertThat(surplus.getInputStream().read()).isEqualTo(-1);
            }
            awaitHandled(main, receiver);
        }
        for (Socket socket : accepted) {
            try (socket) {
                awaitClosed(socket);
            }
        }
    }

    @Test
    void unchangedLinksAreOmitted() throws Exception {
        TestPeer receiver = broker(2);
        try (Socket socket = connectWithHandshake(receiver)) {
            receiver.connections.announce(Payload.EMPTY);
            write(socket, 0, new byte[0]);

            assertThatThrownBy(() -> readHeartbeat(socket)).hasMessage("A heartbeat lists -1 brokers");
        }
    }

    @Test
    @Tag("slow")
    void closedLinkReturnsItsBytesToTheBudget() throws Exception {
        TestPeer sender = broker(1);
        TestPeer receiver = broker(2);
        sender.connect(receiver);
        receiver.throttle(1, 0);
        byte[] large = new byte[1 << 20];
        while (sender.send(2, large)) {} // fills the queue
        assertThat(sender.connections.sendBufferBytes()).isPositive();

        receiver.close();

        Await.until("the budget is unused", () -> sender.connections.sendBufferBytes() == 0);
    }
}
