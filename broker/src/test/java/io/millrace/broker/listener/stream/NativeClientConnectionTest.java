package io.millrace.broker.listener.stream;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.net.EventLoop;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(30)
class NativeClientConnectionTest {
    private static final long STALL_TIMEOUT_MILLIS = 300_000;

    /** A session that echoes each request once its gate is open. */
    private static final class Echo implements NativeService.Session {
        volatile CompletableFuture<Void> gate = CompletableFuture.completedFuture(null);
        volatile boolean stopped;
        final BlockingQueue<Integer> admittedSizes = new LinkedBlockingQueue<>();

        @Override
        public boolean admits(int bytes) {
            admittedSizes.add(bytes);
            return !stopped;
        }

        @Override
        public NativeService.Reply rejection(ByteBuffer start) {
            return reply(ByteBuffer.wrap("no".getBytes(StandardCharsets.UTF_8)));
        }

        private static NativeService.Reply reply(ByteBuffer message) {
            return new NativeService.Reply(List.of(message), null, () -> {});
        }

        @Override
        public CompletionStage<NativeService.Reply> handle(ByteBuffer request) {
            return gate.thenApply(now -> reply(request));
        }

        @Override
        public void stop() {
            stopped = true;
        }

        @Override
        public boolean drainsOnShutdown() {
            return true;
        }

        @Override
        public void close() {}
    }

    private final Echo session = new Echo();
    private final AtomicBoolean closed = new AtomicBoolean();
    private final EventLoop loop;
    private final SocketChannel client;
    private final NativeClientConnection connection;
    private long nowMillis = 1_000_000_000;

    NativeClientConnectionTest() throws IOException {
        loop = new EventLoop(EventLoop.Tick.NONE, error -> {});
        try (ServerSocketChannel server = ServerSocketChannel.open()) {
            server.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
            client = SocketChannel.open(server.getLocalAddress());
            SocketChannel accepted = server.accept();
            accepted.configureBlocking(false);
            connection = new NativeClientConnection(
                    accepted, loop, (method, address) -> session, Runnable::run, 10, "me", it -> closed.set(true));
        }
    }

    @BeforeEach
    void start() {
        loop.start("test-loop");
    }

    @AfterEach
    void end() throws IOException {
        client.close();
        loop.close();
    }

    private void send(int length, String text) throws IOException {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        client.write(ByteBuffer.allocate(Integer.BYTES + bytes.length)
                .putInt(length)
                .put(bytes)
                .flip());
    }

    /** Returns the next frame, or an empty string if the broker has closed the connection. */
    private String received() throws IOException {
        ByteBuffer length = ByteBuffer.allocate(Integer.BYTES);
        while (length.hasRemaining()) {
            if (client.read(length) < 0) {
                return "";
            }
        }
        ByteBuffer text = ByteBuffer.allocate(length.getInt(0));
        while (text.hasRemaining()) {
            assertThat(client.read(text)).isPositive();
        }
        return new String(text.array(), StandardCharsets.UTF_8);
    }

    /** Advances the clock and runs the stall check, which the broker runs every second. */
    private void checkAfter(long millis) {
        nowMillis += millis;
        onLoop(() -> connection.closeIfStalled(nowMillis));
    }

    private void onLoop(Runnable task) {
        CompletableFuture.runAsync(task, loop::execute).join();
    }

    @Test
    void clientStalledInMiddleOfRequestIsDisconnected() throws Exception {
        send(4, "Echo");
        assertThat(received()).isEqualTo("me");
        checkAfter(0);
        checkAfter(10 * STALL_TIMEOUT_MILLIS); // an idle client is not stalled
        send(5, "hello");
        assertThat(received()).isEqualTo("hello");

        send(1_000, "the first of a thousand bytes");
        assertThat(session.admittedSizes.take()).isEqualTo(5);
        assertThat(session.admittedSizes.take()).isEqualTo(1_000);
        checkAfter(STALL_TIMEOUT_MILLIS);
        checkAfter(STALL_TIMEOUT_MILLIS - 1);
        assertThat(closed).isFalse();
        checkAfter(1);
        assertThat(closed).isTrue();
        assertThat(received()).isEmpty();
    }

    @Test
    void stopDrainsRequestsInFlightAndRejectsNewOnes() throws Exception {
        send(4, "Echo");
        assertThat(received()).isEqualTo("me");
        session.gate = new CompletableFuture<>();
        send(5, "first");
        assertThat(session.admittedSizes.take()).isEqualTo(5);

        onLoop(connection::stop);
        send(6, "second");
        assertThat(received()).isEqualTo("no");
        session.gate.complete(null);
        assertThat(received()).isEqualTo("first");
        assertThat(received()).as("end of stream").isEmpty();
    }

    @Test
    void clientWithoutHandshakeIsDisconnected() throws Exception {
        checkAfter(0);
        assertThat(closed).isFalse();
        checkAfter(STALL_TIMEOUT_MILLIS);
        assertThat(received()).isEmpty();
    }
}
