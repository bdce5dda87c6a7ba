package io.millrace.broker.listener.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.millrace.broker.listener.net.CloseCause;
import io.millrace.broker.listener.net.EmbeddedClient;
import io.millrace.errors.RequestError;
import io.millrace.node.security.Session;
import io.millrace.node.security.authentication.Authenticator;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;

/** Fuzzes the byte stream of a Kafka connection. Without {@code JAZZER_FUZZ=1}, it runs the seed corpus. */
@Tag("slow") // Jazzer instruments the classes, which takes several seconds.
class KafkaProtocolFuzzTest {
    private static final Authenticator ACCEPTS_ALL =
            (authorization, tls, client) -> CompletableFuture.completedFuture(Session.ANONYMOUS);

    /**
     * In the first byte of the input, the lowest bit enables security, the next one makes all handlers fail, and the
     * others are the size of each read. The rest is what the client sends.
     */
    @FuzzTest(maxDuration = "1m")
    void anyInputIsServedOrRejectedAndLeaksNothing(byte[] input) {
        int options = input.length == 0 ? 0 : Byte.toUnsignedInt(input[0]);
        var server = new EmbeddedKafkaServer((options & 1) == 0 ? Authenticator.DISABLED : ACCEPTS_ALL);
        EmbeddedClient client = server.connect();
        int readBytes = 1 + (options >> 2);
        int completed = 0;
        for (int from = 1; from < input.length && client.isOpen(); from += readBytes) {
            client.send(Arrays.copyOfRange(input, from, Math.min(input.length, from + readBytes)));
            for (server.run(client); completed < server.calls.size(); server.run(client)) {
                assertThat(server.unwrittenResponses).isLessThanOrEqualTo(EmbeddedKafkaServer.IN_FLIGHT_MAX);
                EmbeddedKafkaServer.Call call = server.calls.get(completed++);
                if ((options & 2) == 0) {
                    call.succeed();
                } else {
                    call.response().completeExceptionally(new RequestError.RequestTimedOut().asException());
                }
            }
        }
        int responses = 0;
        // Other protocols get a response in plain text.
        boolean isKafka = server.registry.closeCount(CloseCause.UNKNOWN_PROTOCOL) == 0
                && server.registry.closeCount(CloseCause.TLS_MISMATCH) == 0;
        for (; isKafka && client.received().isReadable(); responses++) {
            client.receiveFrame();
        }
        if (client.isOpen()) {
            assertThat(responses).isGreaterThanOrEqualTo(server.calls.size());
        }

        client.elapse(EmbeddedKafkaServer.IDLE_TIMEOUT);
        server.run(client);
        assertThat(client.isOpen()).isFalse();
        assertThat(server.registry.closeCount(CloseCause.INTERNAL_ERROR)).isZero();
        assertThat(server.unwrittenResponses).isZero();
        assertThat(server.queues.budget().usage().used()).isZero();
        assertThat(server.registry.receiveMemory().bytes()).isZero();
        client.finishAndReleaseAll();
    }
}
