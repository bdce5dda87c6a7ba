package io.millrace.common.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.common.net.FrameRejectedException.Reason;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class BoundedFrameDecoderTest {
    private static final int FRAME_BYTES_MAX = 1_000;

    private final ReceiveMemoryPool pool = new ReceiveMemoryPool(2_500);

    private final class Connection extends ChannelInboundHandlerAdapter {
        final List<Reason> rejections = new ArrayList<>();
        final BoundedFrameDecoder decoder;
        final EmbeddedChannel channel;

        Connection() {
            decoder = new BoundedFrameDecoder(pool, Duration.ofSeconds(30), () -> FRAME_BYTES_MAX);
            channel = new EmbeddedChannel(decoder, this);
            channel.freezeTime();
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
            rejections.add(((FrameRejectedException) cause).reason());
        }

        Connection start(int length, int bytes) {
            channel.writeInbound(Unpooled.buffer().writeInt(length).writeZero(bytes));
            return this;
        }

        void more(int bytes) {
            channel.writeInbound(Unpooled.buffer().writeZero(bytes));
        }

        void elapse(int seconds) {
            channel.runPendingTasks();
            for (int i = 0; i < 10 * seconds; i++) {
                channel.advanceTimeBy(100, TimeUnit.MILLISECONDS);
                channel.runPendingTasks();
            }
        }
    }

    @Test
    void memoryFollowsTheBytesReceived() {
        Connection connection = new Connection().start(1_000, 0);
        assertThat(pool.bytes()).isZero();
        connection.more(10);
        assertThat(pool.bytes()).isBetween(10L, 40L);
        connection.more(989);
        assertThat(pool.bytes()).isEqualTo(1_000);
        connection.more(1);
        assertThat(pool.bytes()).isZero();
        assertThat(connection.channel.<ByteBuffer>readInbound()).isEqualTo(ByteBuffer.allocate(1_000));
    }

    @Test
    void tricklingBytesDoesNotExtendTheDeadline() {
        Connection connection = new Connection().start(100, 1);
        connection.elapse(29);
        connection.more(1);
        connection.elapse(1);
        assertThat(connection.rejections).containsExactly(Reason.TIMED_OUT);
        assertThat(connection.channel.isOpen()).isFalse();
        assertThat(pool.bytes()).isZero();
    }

    @Test
    void eachFrameHasItsOwnDeadlineAndAnIdleConnectionHasNone() {
        Connection connection = new Connection().start(2, 1);
        connection.elapse(29);
        connection.more(1);
        connection.start(2, 1).elapse(29);
        connection.more(1);
        connection.elapse(1_000);
        assertThat(connection.rejections).isEmpty();

        connection.more(1); // part of a length
        connection.elapse(30);
        assertThat(connection.rejections).containsExactly(Reason.TIMED_OUT);
    }

    @Test
    void clockStopsWhilePaused() {
        Connection connection = new Connection().start(100, 1);
        connection.elapse(20);
        connection.decoder.pause();
        connection.elapse(1_000);
        connection.decoder.resume();
        connection.elapse(9);
        assertThat(connection.rejections).isEmpty();
        connection.elapse(1);
        assertThat(connection.rejections).containsExactly(Reason.TIMED_OUT);
    }

    @Test
    void fullPoolClosesTheOldestPartialFrame() {
        Connection oldest = new Connection().start(1_000, 999);
        Connection second = new Connection().start(1_000, 999);
        Connection newcomer = new Connection().start(1_000, 999);
        assertThat(oldest.rejections).containsExactly(Reason.EVICTED);
        assertThat(oldest.channel.isOpen()).isFalse();
        assertThat(second.rejections).isEmpty();
        newcomer.more(1);
        assertThat(newcomer.channel.inboundMessages()).hasSize(1);
    }

    @Test
    void invalidLengthClosesTheConnection() {
        assertThat(new Connection().start(FRAME_BYTES_MAX + 1, 0).rejections).containsExactly(Reason.INVALID_LENGTH);
        assertThat(new Connection().start(-1, 0).rejections).containsExactly(Reason.INVALID_LENGTH);
    }
}
