package io.millrace.raft.transport;

import static io.millrace.raft.transport.PeerFixtures.CLUSTER;
import static io.millrace.raft.transport.PeerFixtures.GROUP;
import static io.millrace.raft.transport.PeerFixtures.id;
import static io.millrace.raft.transport.PeerFixtures.write;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.security.CertificateAuthority;
import io.millrace.protocol.security.CertificateIdentity;
import io.millrace.protocol.security.CertifiedKey;
import io.millrace.protocol.security.TlsStores;
import io.millrace.testing.Await;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import java.io.IOException;
import java.net.InetAddress;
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
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests peer connections with mutual TLS. Broker 1 sends, and broker 2 receives. */
@Timeout(120)
@Tag("slow")
class SecurePeerConnectionsTest {
    private static final CertificateAuthority CA = CertificateAuthority.create("ours", Duration.ofDays(2));
    private static final Instant FROM =
            CA.certifiedKey().certificate().getNotBefore().toInstant();
    private static final Instant UNTIL = FROM.plus(Duration.ofDays(1));

    private final List<TestPeer> open = new ArrayList<>();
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

        Socket connect(TestPeer to) throws IOException {
            return context.getSocketFactory().createSocket(InetAddress.getLoopbackAddress(), to.connections.port());
        }
    }

    private TestPeer open(int brokerId, PeerTls tls) throws IOException {
        TestPeer peer = new TestPeer(brokerId, TestPeer.LONG_TIMEOUT, receiveTimeout, Optional.of(tls));
        open.add(peer);
        return peer;
    }

    @AfterEach
    void closeAll() throws IOException {
        for (TestPeer peer : open) {
            peer.close();
        }
    }

    /** Sends the handshake of broker 1 and a frame, and returns whether the handshake is acknowledged. */
    private static boolean isAcceptedAsBroker1(Socket socket) {
        try {
            write(socket, new Handshake(CLUSTER, id(1, 1), 2, Handshake.Kind.MAIN));
            write(socket, new FrameHeader(1, 2, 0, GROUP), 0);
            return socket.getInputStream().read() == 0; // the first byte of a heartbeat
        } catch (IOException refused) {
            return false;
        }
    }

    @Test
    void framesArriveIntactAndAnExitIsDetected() throws Exception {
        TestPeer sender = open(1, TestTls.ofBroker(1));
        TestPeer receiver = open(2, TestTls.ofBroker(2));
        sender.connect(receiver);
        Random random = new Random(1);
        List<byte[]> sent = new ArrayList<>();
        for (int bytes : List.of(0, 1, 16_384, 700_000, 3, 131_072)) {
            byte[] body = new byte[bytes];
            random.nextBytes(body);
            sent.add(body);
            assertThat(sender.send(2, body)).isTrue();
        }
        for (byte[] body : sent) {
            InboundFrame frame = receiver.received.take();
            assertThat(frame.brokerId()).isEqualTo(1);
            assertThat(frame.bytes()).isEqualTo(ByteBuffer.wrap(body));
        }
        assertThat(receiver.unreachable).isEmpty();
        sender.close();
        assertThat(receiver.unreachable.take()).isOne();
    }

    @Test
    void onlyTheMembersOwnCertificateIsAccepted() throws Exception {
        TestPeer receiver = open(2, TestTls.ofBroker(2));
        CertificateAuthority sameName = CertificateAuthority.create("ours", Duration.ofDays(2));
        try (Socket member = TestTls.ofBroker(1).connect(receiver)) {
            assertThat(isAcceptedAsBroker1(member)).isTrue();
            receiver.received.take();

            List<Socket> impostors = List.of(
                    new Socket(InetAddress.getLoopbackAddress(), receiver.connections.port()),
                    TestTls.ofBroker(3).connect(receiver),
                    TestTls.of(CA.issueClient("1", FROM, UNTIL)).connect(receiver),
                    TestTls.of(sameName.issueBroker(1, List.of("localhost"), FROM, UNTIL))
                            .connect(receiver));
            for (Socket impostor : impostors) {
                try (impostor) {
                    assertThat(isAcceptedAsBroker1(impostor)).isFalse();
                }
            }
            Await.until(
                    "all impostors are rejected",
                    () -> receiver.connections.rejections().connections() == impostors.size());

            write(member, new FrameHeader(1, 2, 0, GROUP), 5);
            assertThat(receiver.received.take().bytes().remaining())
                    .as("the next frame is the member's")
                    .isEqualTo(5);
        }
    }

    @Test
    void nothingIsSentToAReceiverWithAnotherBrokersCertificate() throws Exception {
        TestPeer sender = open(1, TestTls.ofBroker(1));
        TestPeer receiver = open(2, TestTls.ofBroker(3));
        sender.connections.addPeer(receiver.id());
        Await.until(
                "two connections are rejected",
                () -> sender.connections.rejections().connections() >= 2);
        assertThat(sender.send(2)).isFalse();
        assertThat(receiver.connections.routes()).isEmpty();
    }

    @Test
    void stalledTlsHandshakeIsClosed() throws Exception {
        receiveTimeout = Duration.ofMillis(100);
        TestPeer receiver = open(2, TestTls.ofBroker(2));
        try (Socket stalled = new Socket(InetAddress.getLoopbackAddress(), receiver.connections.port())) {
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
