package io.millrace.common.net;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;

@Tag("slow")
class BoundedFrameDecoderFuzzTest {
    private static final int FRAME_BYTES_MAX = 64;

    /** The first byte of the input selects the size of the reads. The rest is the stream. */
    @FuzzTest(maxDuration = "30s")
    void decodesLikeASimpleParserForAnyReadSize(byte[] input) {
        if (input.length == 0) {
            return;
        }
        int readBytes = 1 + Byte.toUnsignedInt(input[0]);
        ReceiveMemoryPool pool = new ReceiveMemoryPool(FRAME_BYTES_MAX);
        EmbeddedChannel channel =
                new EmbeddedChannel(new BoundedFrameDecoder(pool, Duration.ofDays(1), () -> FRAME_BYTES_MAX));
        for (int at = 1; at < input.length && channel.isOpen(); at += readBytes) {
            channel.pipeline()
                    .fireChannelRead(Unpooled.wrappedBuffer(input, at, Math.min(readBytes, input.length - at)));
        }
        assertThat(channel.inboundMessages())
                .containsExactlyElementsOf(parse(ByteBuffer.wrap(input).position(1)));
        channel.pipeline().fireChannelInactive();
        assertThat(pool.bytes()).isZero();
    }

    private static List<Object> parse(ByteBuffer stream) {
        List<Object> frames = new ArrayList<>();
        while (stream.remaining() >= Integer.BYTES) {
            int length = stream.getInt();
            if (length < 0 || length > Math.min(FRAME_BYTES_MAX, stream.remaining())) {
                break;
            }
            int at = stream.position();
            frames.add(stream.slice(at, length));
            stream.position(at + length);
        }
        return frames;
    }
}
