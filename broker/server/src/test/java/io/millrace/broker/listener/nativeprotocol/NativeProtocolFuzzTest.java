package io.millrace.broker.listener.nativeprotocol;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.millrace.broker.listener.net.CloseCause;
import io.millrace.broker.listener.net.EmbeddedClient;
import io.millrace.protocol.NativeHandshake;
import io.millrace.protocol.v1.NativeHandshakeResponse;
import java.io.IOException;
import java.util.Arrays;
import org.junit.jupiter.api.Tag;

/** Fuzzes the byte stream of a native connection. Without {@code JAZZER_FUZZ=1}, it runs the seed corpus. */
@Tag("slow") // Jazzer instruments the classes, which takes several seconds.
class NativeProtocolFuzzTest {
    /** The first byte of the input is the size of each read, minus one. The rest is what the client sends. */
    @FuzzTest(maxDuration = "1m")
    void anyInputIsServedOrRejectedAndLeaksNothing(byte[] input) throws IOException {
        EmbeddedNativeServer server = new EmbeddedNativeServer();
        EmbeddedClient client = server.connect();
        int readBytes = input.length == 0 ? 1 : 1 + Byte.toUnsignedInt(input[0]);
        for (int from = 1; from < input.length && client.isOpen(); from += readBytes) {
            client.send(Arrays.copyOfRange(input, from, Math.min(input.length, from + readBytes)));
            server.dispatch();
            assertThat(server.unreleasedResponses).isLessThanOrEqualTo(EmbeddedNativeServer.IN_FLIGHT_MAX);
            server.respond(client);
        }

        if (server.registry.closeCount(CloseCause.UNKNOWN_PROTOCOL)
                        + server.registry.closeCount(CloseCause.TLS_MISMATCH)
                > 0) {
            client.received().clear(); // The error is in the client's protocol, such as HTTP/1.
        }
        boolean handshakeRejected = false;
        if (client.received().isReadable()) {
            assertThat(client.received().readInt()).isEqualTo(NativeHandshake.MAGIC);
            handshakeRejected =
                    NativeHandshakeResponse.parseFrom(client.receiveFrame()).hasError();
        }
        int responses = 0;
        for (; client.received().isReadable(); responses++) {
            client.receiveFrame();
        }
        if (client.isOpen()) {
            assertThat(responses).isGreaterThanOrEqualTo(server.handled.size());
        }

        client.elapse(EmbeddedNativeServer.IDLE_TIMEOUT);
        assertThat(client.isOpen()).isFalse();
        long closes = Arrays.stream(CloseCause.values())
                .mapToLong(server.registry::closeCount)
                .sum();
        assertThat(closes)
                .as("closes with a known cause, as opposed to an unexpected exception")
                .isEqualTo(handshakeRejected ? 0 : 1);
        assertThat(server.openSessions).isZero();
        assertThat(server.unreleasedResponses).isZero();
        assertThat(server.queues.backlog().usage().used()).isZero();
        assertThat(server.registry.receiveMemory().bytes()).isZero();
        client.finishAndReleaseAll();
    }
}
