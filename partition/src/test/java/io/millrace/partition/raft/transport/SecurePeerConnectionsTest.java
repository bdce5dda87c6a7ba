package io.millrace.partition.raft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.raft.routing.GroupKey;
import io.millrace.protocol.security.CertificateAuthority;
import io.millrace.protocol.security.CertificateIdentity;
import io.millrace.protocol.security.CertifiedKey;
import io.millrace.protocol.security.TlsStores;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests peer connections with mutual TLS. Member "a" is broker 1, and "b" is broker 2. */
@Timeout(120)
class SecurePeerConnectionsTest {
    private static final GroupKey GROUP = new GroupKey(17, 3);
    private static final String CLUSTER = "a cluster";
    private static final CertificateAuthority CA = CertificateAuthority.create("ours", Duration.ofDays(2));
    private static final Instant FROM =
            CA.certifiedKey().certificate().getNotBefore().toInstant();
    private static final Instant UNTIL = FROM.plus(Duration.ofDays(1));

    private final List<PeerConnections> open = new ArrayList<>();
    private final BlockingQueue<InboundFrame> received = new LinkedBlockingQueue<>();
    private final BlockingQueue<String> disconnected = new LinkedBlockingQueue<>();
    private Duration receiveTimeout = Duration.ofMinutes(5);

    /** Trusts every certificate of {@link #CA}, so that only the transport checks the broker id. */
    private record TestTls(SSLContext context) implements PeerTls {
        static TestTls of(CertifiedKey key) {
            return new TestTls(
                    TlsStores.context(Optional.of(key), CA.certifiedKey().chain()));
        }

        static TestTls ofBroker(int id) {
            return of(CA.issueBroker(id, List.of("localhost"), FROM, UNTIL));
        }

        @Override
        public SSLEngine newServerEngine() {
            SSLEngine engine = context.createSSLEngine();
            engine.setUseClientMode(false);
            engine.setNeedClientAuth(true);
            return engine;
        }

        @Override
        public SSLEngine newClientEngine(String host, int port) {
            SSLEngine engine = context.createSSLEngine(host, port);
            engine.setUseClientMode(true);
            return engine;
        }

        @Override
        public OptionalInt brokerIdOf(SSLSession session) {
            try {
                return CertificateIdentity.brokerId((X509Certificate) session.getPeerCertificates()[0]);
            } catch (SSLPeerUnverifiedException e) {
                return OptionalInt.empty();
            }
        }

        Socket connect(PeerConnections to) throws IOException {
            return context.getSocketFactory().createSocket(InetAddress.getLoopbackAddress(), to.port());
        }
    }

    private PeerConnections open(String self, PeerTls tls) throws IOException {
        PeerConnections connections = PeerConnections.open(
                new PeerConnections.Settings(
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                        Optional.empty(),
                        self,
                        () -> CLUSTER,
                        new PeerConnections.Limits(80 << 20, 64L << 20, 32 << 20, receiveTimeout, 16),
                        Optional.of(tls)),
                new PeerConnections.Timing(10, 200, 60_000));
        open.add(connections);
        return connections;
    }

    private PeerConnections receiver(PeerTls tls) throws IOException {
        PeerConnections receiver = open("b", tls);
        receiver.addPeer("a", 1, InetSocketAddress.createUnresolved("127.0.0.1", 1));
        receiver.register(GROUP, new FrameReceiver() {
            @Override
            public void onFrame(InboundFrame frame) {
                received.add(frame);
            }

            @Override
            public void onDisconnected(String peer) {
                disconnected.add(peer);
            }
        });
        return receiver;
    }

    private PeerConnections senderTo(PeerConnections receiver) throws IOException {
        PeerConnections sender = open("a", TestTls.ofBroker(1));
        sender.addPeer("b", 2, InetSocketAddress.createUnresolved("127.0.0.1", receiver.port()));
        return sender;
    }

    @AfterEach
    void closeAll() {
        open.forEach(PeerConnections::close);
    }

    private static void await(BooleanSupplier condition) {
        while (!condition.getAsBoolean()) {
            LockSupport.parkNanos(1_000_000); // bounded by the test timeout
        }
    }

    /** Sends the handshake of member "a" and a frame, and returns whether the handshake is acknowledged. */
    private static boolean isAcceptedAsA(Socket socket) {
        ByteBuffer handshake = new Handshake(CLUSTER, "a", "b").toFrame();
        try {
            socket.getOutputStream()
                    .write(ByteBuffer.allocate(handshake.remaining() + 20)
                            .putInt(handshake.remaining())
                            .put(handshake)
                            .putInt(12)
                            .putLong(GROUP.topicId())
                            .putInt(GROUP.partition())
                            .array());
            return socket.getInputStream().read() == 0;
        } catch (IOException refused) {
            return false;
        }
    }

    @Test
    void framesArriveIntactAndAnExitIsDetected() throws Exception {
        PeerConnections sender = senderTo(receiver(TestTls.ofBroker(2)));
        await(() -> sender.isConnected("b"));
        Random random = new Random(1);
        List<byte[]> sent = new ArrayList<>();
        for (int bytes : List.of(0, 1, 16_384, 700_000, 3, 131_072)) {
            byte[] body = new byte[bytes];
            random.nextBytes(body);
            sent.add(body);
            assertThat(sender.send("b", GROUP, () -> List.of(ByteBuffer.wrap(body))))
                    .isTrue();
        }
        for (byte[] body : sent) {
            InboundFrame frame = received.take();
            assertThat(frame.brokerId()).isEqualTo(1);
            assertThat(frame.bytes()).isEqualTo(ByteBuffer.wrap(body));
        }
        assertThat(disconnected).isEmpty();
        sender.close();
        assertThat(disconnected.take()).isEqualTo("a");
    }

    @Test
    void onlyTheMembersOwnCertificateIsAccepted() throws Exception {
        PeerConnections receiver = receiver(TestTls.ofBroker(2));
        CertificateAuthority sameName = CertificateAuthority.create("ours", Duration.ofDays(2));
        try (Socket member = TestTls.ofBroker(1).connect(receiver)) {
            assertThat(isAcceptedAsA(member)).isTrue();
            received.take();

            List<Socket> impostors = List.of(
                    new Socket(InetAddress.getLoopbackAddress(), receiver.port()),
                    TestTls.ofBroker(3).connect(receiver),
                    TestTls.of(CA.issueClient("1", FROM, UNTIL)).connect(receiver),
                    TestTls.of(sameName.issueBroker(1, List.of("localhost"), FROM, UNTIL))
                            .connect(receiver));
            for (Socket impostor : impostors) {
                try (impostor) {
                    assertThat(isAcceptedAsA(impostor)).isFalse();
                }
            }
            await(() -> receiver.rejections().connections() == impostors.size());

            member.getOutputStream().write(new byte[Integer.BYTES]);
            assertThat(member.getInputStream().read())
                    .as("the member's connection still acknowledges a ping")
                    .isZero();
            assertThat(received).isEmpty();
            assertThat(disconnected).isEmpty();
        }
    }

    @Test
    void nothingIsSentToAReceiverWithAnotherBrokersCertificate() throws Exception {
        PeerConnections sender = senderTo(receiver(TestTls.ofBroker(3)));
        await(() -> sender.rejections().connections() >= 2);
        assertThat(sender.send("b", GROUP, List::of)).isFalse();
        assertThat(disconnected).as("the receiver saw no handshake of a").isEmpty();
    }

    @Test
    void stalledTlsHandshakeIsClosed() throws Exception {
        receiveTimeout = Duration.ofMillis(100);
        PeerConnections receiver = receiver(TestTls.ofBroker(2));
        try (Socket stalled = new Socket(InetAddress.getLoopbackAddress(), receiver.port())) {
            stalled.getOutputStream().write(new byte[] {22, 3, 3, 1, 0, 1});
            assertThat(stalled.getInputStream().read()).isEqualTo(-1);
        }
    }

    @Test
    void inputIsBoundedWhileAHandshakeTaskWaits() throws Exception {
        TestTls tls = TestTls.ofBroker(2);
        ByteBuffer clientHello = ByteBuffer.allocate(1 << 15);
        tls.newClientEngine("localhost", 1).wrap(ByteBuffer.allocate(0), clientHello);
        List<Runnable> tasks = new ArrayList<>();
        List<Throwable> failures = new ArrayList<>();
        EmbeddedChannel channel = new EmbeddedChannel();
        channel.pipeline()
                .addLast(new PeerTlsHandler(tls, tls.newServerEngine(), channel, tasks::add))
                .addLast(new ChannelInboundHandlerAdapter() {
                    @Override
                    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
                        failures.add(cause);
                    }
                });

        channel.writeInbound(Unpooled.wrappedBuffer(clientHello.flip()));
        assertThat(tasks).as("the key exchange has left the event loop").hasSize(1);
        channel.writeInbound(Unpooled.wrappedBuffer(new byte[PeerTlsHandler.HANDSHAKE_BYTES_MAX / 2]));
        assertThat(failures).isEmpty();
        channel.writeInbound(Unpooled.wrappedBuffer(new byte[PeerTlsHandler.HANDSHAKE_BYTES_MAX / 2]));
        assertThat(failures).singleElement().isInstanceOf(SSLException.class);
        channel.finishAndReleaseAll();
    }
}
