package io.millrace.common.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.common.memory.InFlightKind;
import io.millrace.common.memory.MemoryPool;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.util.concurrent.MockTicker;
import io.netty.util.concurrent.Ticker;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests of the admission through real decoders, with simulated senders and virtual time. */
class FrameAdmissionTest {
    private static final int POOL_BYTES = 64 << 20;
    private static final int FRAME_BYTES = 900_000;
    private static final int LARGEST_FRAME_BYTES = 48 << 20;
    private static final int STEPS_PER_SECOND = 20;
    private static final int READ_BYTES = 4 << 10;
    private static final int SOCKET_BUFFER_BYTES = 64 << 10;
    private static final byte[] ZEROS = new byte[READ_BYTES];

    private final MemoryPool inFlight = new MemoryPool("in_flight_bytes", POOL_BYTES);
    private final Queue<Runnable> retries = new ArrayDeque<>();
    private ReceiveMemoryPool pool = new ReceiveMemoryPool(POOL_BYTES);
    private final List<Client> clients = new ArrayList<>();
    private final MockTicker ticker = Ticker.newMockTicker();

    private final class Client extends ChannelInboundHandlerAdapter {
        final EmbeddedChannel channel;
        int unsentBytes;
        int bytesInSocket;
        int completed;

        Client(String holder) {
            var decoder = new BoundedFrameDecoder(pool, Duration.ofSeconds(30), () -> LARGEST_FRAME_BYTES);
            decoder.chargeTo(() -> holder);
            channel = EmbeddedChannel.builder()
                    .ticker(ticker)
                    .handlers(decoder, this)
                    .build();
            clients.add(this);
        }

        @Override
        public void channelRead(ChannelHandlerContext context, Object frame) {
            completed++;
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {}

        Client start(int length, int bytes) {
            channel.writeInbound(Unpooled.buffer().writeInt(length));
            unsentBytes = length;
            send(bytes);
            return this;
        }

        void send(int bytes) {
            int sent = Math.min(bytes, unsentBytes);
            unsentBytes -= sent;
            bytesInSocket += sent;
            channel.runPendingTasks();
            while (bytesInSocket > 0 && isRead()) {
                int read = Math.min(bytesInSocket, READ_BYTES);
                bytesInSocket -= read;
                channel.writeInbound(Unpooled.wrappedBuffer(ZEROS, 0, read));
            }
        }

        boolean isRead() {
            channel.runPendingTasks();
            return channel.isOpen() && channel.config().isAutoRead();
        }
    }

    private void step(int bytesFromEach) {
        ticker.advance(1_000 / STEPS_PER_SECOND, TimeUnit.MILLISECONDS);
        clients.forEach(client -> client.send(client.bytesInSocket < SOCKET_BUFFER_BYTES ? bytesFromEach : 0));
        assertThat(pool.bytes()).isLessThanOrEqualTo(POOL_BYTES);
    }

    private void elapse(int seconds, int bytesPerSecondFromEach) {
        for (int i = 0; i < seconds * STEPS_PER_SECOND; i++) {
            step(bytesPerSecondFromEach / STEPS_PER_SECOND);
        }
    }

    @ParameterizedTest
    @CsvSource({
        "200, 200, 1, 900000",
        "200, 20, 1, 900000",
        "1000, 200, 1, 900000",
        "1000, 200, 1000, 900000",
        "10, 200, 1, 16000000"
    })
    @Tag("slow")
    void allFramesOnASlowLinkFinish(int producers, int megabits, int holders, int frameBytes) {
        for (int i = 0; i < producers; i++) {
            new Client("holder " + i % holders).start(frameBytes, 0);
        }

        while (clients.stream().anyMatch(client -> client.completed == 0)) {
            long sending = clients.stream()
                    .filter(client -> client.unsentBytes > 0 && client.bytesInSocket < SOCKET_BUFFER_BYTES)
                    .count();
            step((int) (megabits * 125_000L / STEPS_PER_SECOND / Math.max(1, sending)));
            assertThat(clients.stream()
                            .filter(client -> !client.channel.isOpen())
                            .count())
                    .isZero();
            assertThat(Duration.ofNanos(ticker.nanoTime())).isLessThan(Duration.ofSeconds(90));
        }
        assertThat(pool.bytes()).isZero();
    }

    @ParameterizedTest
    @CsvSource({
        "900000, 1, 0",
        "900000, 20000, 0",
        "900000, 899999, 0",
        "900000, 20000, 100",
        "900000, 20000, 10000",
        "50331648, 20000, 0"
    })
    @Tag("slow")
    void thousandsOfSlowSendersDelayOnlyTheFirstFrameOfTheirNeighbor(int declared, int sent, int bytesPerSecond) {
        for (int i = 0; i < 2_000; i++) {
            new Client("shared").start(declared, sent);
        }

        assertThat(new Client("other").start(FRAME_BYTES, FRAME_BYTES).completed)
                .isOne();
        assertThat(new Client("shared").start(8_000, 8_000).completed).isOne();
        Client neighbor = new Client("shared").start(FRAME_BYTES, FRAME_BYTES);
        elapse(2, bytesPerSecond);
        assertThat(neighbor.completed).isOne();
        assertThat(neighbor.start(FRAME_BYTES, FRAME_BYTES).completed).isEqualTo(2);
    }

    private void useInFlightPool() {
        pool = new ReceiveMemoryPool(Long.MAX_VALUE, inFlight, Object::toString, retries::add);
    }

    @Test
    void smallFrameAndFastSenderDoNotWaitBehindSlowFramesOfTheirUser() {
        useInFlightPool();
        Client local = new Client("alice").start(FRAME_BYTES, FRAME_BYTES);
        for (int i = 0; i < 100; i++) {
            new Client("alice").start(FRAME_BYTES, 20_000);
        }
        assertThat(pool.waitingFrames()).isBetween(40, 50);
        elapse(10, 100_000);
        clients.stream()
                .filter(client -> client.completed > 0 && !client.equals(local))
                .forEach(client -> client.start(FRAME_BYTES, 20_000));

        assertThat(pool.waitingFrames()).isPositive();
        assertThat(new Client("alice").start(100_000, 100_000).completed).isOne();
        assertThat(local.start(FRAME_BYTES, FRAME_BYTES).completed).isEqualTo(2);
    }

    @Test
    void frameWaitsForTheWritesOfItsUserAndNotForThoseOfOthers() {
        useInFlightPool();
        InFlightKind writes = InFlightKind.requests(inFlight);
        writes.add("eve", POOL_BYTES / 10 * 9);
        Client waiting = new Client("eve").start(FRAME_BYTES, FRAME_BYTES);

        assertThat(new Client("bob").start(12 << 20, 12 << 20).completed).isOne();
        assertThat(waiting.isRead()).isFalse();
        writes.add("eve", -POOL_BYTES / 10 * 9);
        retries.remove().run();
        waiting.send(0);

        assertThat(waiting.completed).isOne();
        assertThat(inFlight.used()).isZero();
    }

    @Test
    void stalledFramesStayWithinTheShareOfTheirUser() {
        useInFlightPool();
        for (int i = 0; i < 200; i++) {
            new Client("eve").start(FRAME_BYTES, FRAME_BYTES - 1);
        }
        elapse(10, 0);

        assertThat(pool.evictions()).isPositive();
        assertThat(new Client("bob").start(12 << 20, 12 << 20).completed).isOne();
    }

    private Client largest(String holder) {
        return new Client(holder).start(LARGEST_FRAME_BYTES, 20_000);
    }

    @Test
    void holdersTakeTurns() {
        Client first = largest("a");
        Client second = largest("a");
        Client third = largest("a");
        Client other = largest("b");
        assertThat(clients).filteredOn(Client::isRead).containsExactly(first);

        var _ = first.channel.close();
        assertThat(clients).filteredOn(Client::isRead).containsExactly(second);
        var unusedToo = second.channel.close();
        assertThat(Stream.of(third, other)).filteredOn(Client::isRead).containsExactly(other);
    }

    @Test
    void stalledFrameLosesItsPlaceButCanFinish() {
        Client stalled = new Client("a").start(FRAME_BYTES, FRAME_BYTES - 1);
        Client next = largest("a");
        assertThat(next.isRead()).isFalse();

        elapse(2, 0);
        assertThat(next.isRead()).isTrue();
        stalled.send(FRAME_BYTES);
        assertThat(stalled.completed).isOne();
    }

    @Test
    void pauseOfTheBrokerDoesNotCostAFrameItsPlace() {
        Client first = largest("a");
        largest("a");

        ticker.advance(10, TimeUnit.SECONDS);

        assertThat(clients).filteredOn(Client::isRead).containsExactly(first);
    }

    @Test
    void stalledFramesAreEvictedBeforeOlderOnes() {
        Client older = new Client("a").start(FRAME_BYTES, 1);
        for (int i = 0; i < 100; i++) {
            new Client("a").start(FRAME_BYTES, FRAME_BYTES - 1);
        }
        elapse(8, 0);

        assertThat(pool.evictions()).isPositive();
        assertThat(older.channel.isOpen()).isTrue();
    }
}
