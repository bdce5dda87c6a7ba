package io.millrace.broker.listener.grpc.transport;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.millrace.broker.listener.net.CloseCause;
import io.millrace.errors.ApiException;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import java.util.HexFormat;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;

/** Fuzz targets for the bytes that a gRPC client sends. Set {@code JAZZER_FUZZ=1} to search for new inputs. */
@Tag("slow")
class GrpcTransportFuzzTest {
    /** The messages, or the error, must not depend on how the input is split into frames. */
    @FuzzTest(maxDuration = "30s")
    void messages(byte[] input) {
        assertThat(outcomeOf(input, 1)).isEqualTo(outcomeOf(input, Integer.MAX_VALUE));
    }

    /** No input may cause an unexpected exception, or hold memory or the connection for ever. */
    @FuzzTest(maxDuration = "30s")
    void connection(byte[] input) {
        EmbeddedGrpcPort port = new EmbeddedGrpcPort(CallingThreadStreams.MATERIALIZER);
        EmbeddedChannel channel = port.accept();
        int pieceBytes = 1 + input.length % 97;
        for (int start = 0; start < input.length && channel.isOpen(); start += pieceBytes) {
            channel.writeInbound(Unpooled.copiedBuffer(input, start, Math.min(pieceBytes, input.length - start)));
        }
        for (int step = 0; step < 4; step++) {
            channel.advanceTimeBy(GrpcConnectionHandler.PING_AFTER.toSeconds(), TimeUnit.SECONDS);
            channel.runPendingTasks();
        }

        assertThat(channel.isOpen()).isFalse();
        channel.finishAndReleaseAll();
        assertThat(port.receiveBytes()).isZero();
        assertThat(port.invocations).allMatch(invocation -> invocation.ended().isDone());
        assertThat(port.unexpectedErrors).isEmpty();
        assertThat(port.connections.closeCount(CloseCause.INTERNAL_ERROR)).isZero();
    }

    private static Object outcomeOf(byte[] input, int pieceBytes) {
        try {
            return MessageDeframerTest.deframe(input, pieceBytes, true).stream()
                    .map(HexFormat.of()::formatHex)
                    .toList();
        } catch (ApiException e) {
            return e.error();
        }
    }
}
