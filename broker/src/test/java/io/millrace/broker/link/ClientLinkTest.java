package io.millrace.broker.link;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.link.ChannelLoop;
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
class ClientLinkTest {
    private static final long PATIENCE_MILLIS = 300_000;

    /** A session that echoes each request once its gate is open. */
    private static final class Echo implements LinkService.Session {
        volatile CompletableFuture<Void> time = CompletableFuture.completedFuture(null);
        volatile boolean stopped;
        final BlockingQueue<Integer> begun = new LinkedBlockingQueue<>();

        @Override
        public boolean admits(int bytes) {
            begun.add(bytes);
            return !stopped;
        }

        @Override
        public LinkService.Reply refusal(ByteBuffer start) {
            return reply(ByteBuffer.wrap("no".getBytes(StandardCharsets.UTF_8)));
        }

        private static LinkService.Reply reply(ByteBuffer message) {
            return new LinkService.Reply(List.of(message), null, () -> {});
        }

        @Override
        public CompletionStage<LinkService.Reply> answer(ByteBuffer request) {
            return time.thenApply(now -> reply(request));
        }

        @Override
        public void stop() {
            stopped = true;
        }

        @Override
        public boolean isWorthWaitingFor() {
            return true;
        }

        @Override
        public void end() {}
    }

    private final Echo session = new Echo();
    private final AtomicBoolean ended = new AtomicBoolean();
    private final ChannelLoop loop;
    private final SocketChannel client;
    private final ClientLink link;
    private long nowMillis = 1_000_000_000;

    ClientLinkTest() throws IOException {
        loop = new ChannelLoop( ChannelLoop.Tick.NONE, trouble -> {});
        try (ServerSocketChannel door = ServerSocketChannel.open()) {
            door.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
            client = SocketChannel.open(door.getLocalAddress());
            SocketChannel caller = door.accept();
            caller.configureBlocking(false);
            link = new ClientLink(
                    caller, loop, (method, address) -> session, Runnable::run, 10, "me", it -> ended.set(true));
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
    private void lookAfter(long millis) {
        nowMillis += millis;
        onLoop(() -> link.endIfStalled(nowMillis));
    }

    private void onLoop(Runnable task) {
        CompletableFuture.runAsync(task, loop::execute).join();
    }

    @Test
    void clientStalledInMiddleOfRequestIsDisconnected() throws Exception {
        send(4, "Echo");
        assertThat(received()).isEqualTo("me");
        lookAfter(0);
        lookAfter(10 * PATIENCE_MILLIS); // an idle client is not stalled
        send(5, "hello");
        assertThat(received()).isEqualTo("hello");

        send(1_000, "the first of a thousand bytes");
        assertThat(session.begun.take()).isEqualTo(5);
        assertThat(session.begun.take()).isEqualTo(1_000);
        lookAfter(PATIENCE_MILLIS);
        lookAfter(PATIENCE_MILLIS - 1);
        assertThat(ended).isFalse();
        lookAfter(1);
        assertThat(ended).isTrue();
        assertThat(received()).isEmpty();
    }

    @Test
    void stopDrainsRequestsInFlightAndRejectsNewOnes() throws Exception {
        send(4, "Echo");
        assertThat(received()).isEqualTo("me");
        session.time = new CompletableFuture<>();
        send(5, "first");
        assertThat(session.begun.take()).isEqualTo(5);

        onLoop(link::stop);
        send(6, "second");
        assertThat(received()).isEqualTo("no");
        session.time.complete(null);
        assertThat(received()).isEqualTo("first");
        assertThat(received()).as("end of stream").isEmpty();
    }

    @Test
    void clientWithoutHandshakeIsDisconnected() throws Exception {
        lookAfter(0);
        assertThat(ended).isFalse();
        lookAfter(PATIENCE_MILLIS);
        assertThat(received()).isEmpty();
    }
}
