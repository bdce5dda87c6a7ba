package io.millrace.partition.raft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.millrace.partition.raft.message.Message;
import java.nio.ByteBuffer;

/** The decoders of the replication port throw only {@link IllegalArgumentException}, and agree with their encoders. */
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
        ByteBuffer encoded = ByteBuffer.allocate(RaftMessageCodec.sizeBound(message));
        RaftMessageCodec.toBuffers(message).forEach(encoded::put);
        assertThat(encoded.position()).isEqualTo(input.length);
        assertThat(RaftMessageCodec.read(encoded.flip())).isEqualTo(message);
    }
}
