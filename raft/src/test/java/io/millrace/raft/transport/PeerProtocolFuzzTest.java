package io.millrace.raft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.Payload;
import java.nio.ByteBuffer;
import java.util.Map;
import org.junit.jupiter.api.Tag;

/** The decoders of the replication port throw only {@link IllegalArgumentException}, and agree with their encoders. */
@Tag("slow")
class PeerProtocolFuzzTest {
    @FuzzTest(maxDuration = "30s")
    void handshake(byte[] input) {
        Handshake handshake;
        try {
            handshake = Handshake.parse(ByteBuffer.wrap(input));
        } catch (IllegalArgumentException rejected) {
            return;
        }
        if (input.length <= InboundConnection.HANDSHAKE_BYTES_MAX) {
            assertThat(Handshake.parse(handshake.toFrame())).isEqualTo(handshake);
        }
    }

    @FuzzTest(maxDuration = "30s")
    void raftMessage(byte[] input) {
        Message message;
        try {
            message = RaftMessageCodec.readWithoutCopy(ByteBuffer.wrap(input));
        } catch (IllegalArgumentException rejected) {
            return;
        }
        ByteBuffer encoded = RaftMessageCodecTest.encode(message);
        assertThat(encoded.remaining()).isEqualTo(input.length);
        assertThat(RaftMessageCodec.readWithoutCopy(encoded)).isEqualTo(message);
    }

    @FuzzTest(maxDuration = "30s")
    void heartbeat(byte[] input) {
        Heartbeat heartbeat;
        try {
            heartbeat = Heartbeat.parse(ByteBuffer.wrap(input), Heartbeat.EMPTY);
        } catch (IllegalArgumentException rejected) {
            return;
        }
        ByteBuffer frame = heartbeat.toFrame(null);
        assertThat(frame.getInt()).isEqualTo(frame.remaining());
        assertThat(Heartbeat.parse(frame, null)).isEqualTo(heartbeat);

        PeerLiveness liveness = new PeerLiveness(PeerFixtures.id(1, 1), 2_000);
        liveness.onInbound(new PeerId(2, heartbeat.bootId(), "host", 1), 0);
        liveness.onHeartbeat(2, heartbeat, 0);
        Map<Integer, PeerRoute> routes = liveness.update(0);
        if (heartbeat.health().isWithdrawn()) {
            assertThat(routes).isEmpty();
        } else {
            assertThat(routes).containsKey(2).doesNotContainKey(1);
        }
        Heartbeat forwarded = liveness.heartbeatFor(3, Payload.EMPTY, 0);
        assertThat(Heartbeat.parse(forwarded.toFrame(null).position(Integer.BYTES), null))
                .isEqualTo(forwarded);
    }
}
