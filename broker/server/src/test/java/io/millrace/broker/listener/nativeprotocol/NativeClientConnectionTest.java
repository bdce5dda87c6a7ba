package io.millrace.broker.listener.nativeprotocol;

import static io.millrace.broker.listener.nativeprotocol.EmbeddedNativeServer.IDLE_TIMEOUT;
import static io.millrace.broker.listener.nativeprotocol.EmbeddedNativeServer.IN_FLIGHT_MAX;
import static io.millrace.broker.listener.nativeprotocol.EmbeddedNativeServer.MEMORY_BYTES;
import static io.millrace.broker.listener.nativeprotocol.EmbeddedNativeServer.RECEIVE_TIMEOUT;
import static io.millrace.broker.listener.nativeprotocol.EmbeddedNativeServer.REQUEST_BYTES_MAX;
import static io.millrace.broker.listener.nativeprotocol.EmbeddedNativeServer.frame;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.millrace.broker.listener.net.CloseCause;
import io.millrace.broker.listener.net.EmbeddedClient;
import io.millrace.broker.listener.net.FrameQueue;
import io.millrace.broker.listener.net.FrameWriter;
import io.millrace.node.error.SecurityError;
import io.millrace.node.security.authentication.ManualAuthenticator;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchStreamRequest;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.protocol.v1.NativeHandshakeRequest;
import io.millrace.protocol.v1.NativeHandshakeResponse;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.ProduceStreamRequest;
import io.millrace.protocol.v1.ProduceStreamResponse;
import io.millrace.protocol.v1.Record;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class NativeClientConnectionTest {
    private static final byte[] MAGIC = "MLRC".getBytes(US_ASCII);

    private final EmbeddedNativeServer server = new EmbeddedNativeServer();
    private final List<EmbeddedClient> clients = new ArrayList<>();

    @AfterEach
    void closingReleasesEverything() {
        clients.forEach(client -> client.close().syncUninterruptibly());
        clients.forEach(server::respond);
        clients.forEach(EmbeddedClient::finishAndReleaseAll);
        assertThat(server.openSessions).isZero();
        assertThat(server.unreleasedResponses).isZero();
        assertThat(server.queues.backlog().usage().used()).isZero();
        assertThat(receiveBytes()).isZero();
    }

    @Test
    void handshakeMayArriveByteByByteAndNegotiatesTheVersion() throws IOException {
        EmbeddedClient client = connect();
        for (byte[] part :
                List.of(MAGIC, frame(handshake("ProduceStream").setVersion(7).build()))) {
            for (byte next : part) {
                client.send(new byte[] {next});
            }
        }
        assertThat(handshakeResponse(client))
                .isEqualTo(NativeHandshakeResponse.newBuilder()
                        .setVersion(1)
                        .setClusterId("own")
                        .build());
    }

    @Test
    void invalidHandshakeGetsAnErrorAndItsRequestsAreIgnored() throws IOException {
        assertRejected(handshake("Subscribe"), ErrorReason.INVALID_REQUEST);
        assertRejected(handshake("ProduceStream").setVersion(0), ErrorReason.INVALID_REQUEST);
        assertRejected(handshake("ProduceStream").setClusterId("other"), ErrorReason.INCONSISTENT_CLUSTER_ID);
        server.clusterId = Optional.empty();
        assertRejected(handshake("ProduceStream").setClusterId("own"), ErrorReason.BROKER_NOT_READY);
    }

    private void assertRejected(NativeHandshakeRequest.Builder handshake, ErrorReason reason) throws IOException {
        EmbeddedClient client = connect();
        client.send(MAGIC, frame(handshake.build()), produce(1, 0));
        server.respond(client);
        assertThat(handshakeResponse(client).getError().getReason()).isEqualTo(reason);
        assertThat(client.isOpen()).isFalse();
        assertThat(server.handled).isEmpty();
    }

    @Test
    void clientWithoutHandshakeIsDisconnected() {
        EmbeddedClient client = connect();
        client.send(MAGIC);
        assertClosedAfter(client, RECEIVE_TIMEOUT, CloseCause.HANDSHAKE_TIMEOUT);
    }

    @Test
    void clientStalledInMiddleOfRequestIsDisconnected() throws IOException {
        EmbeddedClient client = open("ProduceStream");
        client.elapse(RECEIVE_TIMEOUT.multipliedBy(10)); // an idle client is not stalled
        client.send(Arrays.copyOf(produce(1, 1_000), 100));
        assertClosedAfter(client, RECEIVE_TIMEOUT, CloseCause.RECEIVE_TIMEOUT);
    }

    @Test
    void connectionIsIdleOnlyWithoutRequestsInFlight() throws IOException {
        EmbeddedClient client = open("ProduceStream");
        client.send(produce(1, 0));
        client.elapse(IDLE_TIMEOUT.multipliedBy(2));
        server.respond(client);
        assertClosedAfter(client, IDLE_TIMEOUT, CloseCause.IDLE_TIMEOUT);
    }

    @Test
    void lengthPrefixesWithoutBodiesHoldNoMemory() throws IOException {
        for (int i = 0; i < 78; i++) {
            open("ProduceStream")
                    .send(ByteBuffer.allocate(4).putInt(REQUEST_BYTES_MAX).array());
        }
        assertThat(receiveBytes()).isZero();
        EmbeddedClient honest = open("ProduceStream");
        honest.send(produce(1, 1 << 20));
        server.respond(honest);
        assertThat(response(honest).hasError()).isFalse();
    }

    @Test
    void requestsBeyondTheInFlightLimitWaitAndKeepTheirOrder() throws IOException {
        EmbeddedClient client = open("ProduceStream");
        client.send(LongStream.range(0, 100).mapToObj(id -> produce(id, 0)).toArray(byte[][]::new));
        client.send(produce(100, 0));
        server.dispatch();
        assertThat(server.handled).hasSize(IN_FLIGHT_MAX);
        assertThat(client.config().isAutoRead()).isFalse();
        assertThat(receiveBytes()).as("the requests that wait").isPositive();

        client.elapse(RECEIVE_TIMEOUT.multipliedBy(2)); // the pause is not the client's fault
        server.respond(client);
        assertThat(server.handled)
                .isEqualTo(LongStream.rangeClosed(0, 100).boxed().toList());
        assertThat(client.config().isAutoRead()).isTrue();
        assertThat(receiveBytes()).isZero();
    }

    @Test
    void requestsThatWaitForTheDispatcherAreBounded() throws IOException {
        int bytes = REQUEST_BYTES_MAX - 50;
        for (int i = 0; i < MEMORY_BYTES / FrameQueue.BYTES_FULL; i++) {
            EmbeddedClient client = open("ProduceStream");
            client.send(produce(1, bytes), produce(2, bytes));
            assertThat(client.config().isAutoRead()).isFalse();
        }
        EmbeddedClient late = open("ProduceStream");
        late.send(produce(3, 0));
        ProduceStreamResponse rejected = response(late);
        assertThat(rejected.getCorrelationId()).isEqualTo(3);
        assertThat(rejected.getError().getReason()).isEqualTo(ErrorReason.OVERLOADED);

        server.dispatch();
        assertThat(clients)
                .allSatisfy(client -> assertThat(client.config().isAutoRead()).isTrue());
    }

    @Test
    void malformedRequestClosesTheConnectionBeforeLaterRequestsAreHandled() throws IOException {
        EmbeddedClient client = open("ProduceStream");
        client.send(produce(1, 0), new byte[] {0, 0, 0, 1, -1}, produce(2, 0));
        server.respond(client);
        assertThat(server.handled).containsExactly(1L);
        assertThat(server.registry.closeCount(CloseCause.PROTOCOL_ERROR)).isEqualTo(1);
    }

    @Test
    void requestWithTooManyElementsGetsAnErrorAndTheConnectionStaysOpen() throws IOException {
        EmbeddedClient client = open("ProduceStream");
        ProduceStreamRequest.Builder request = ProduceStreamRequest.newBuilder().setCorrelationId(7);
        request.getRequestBuilder()
                .getRecordsBuilder()
                .addAllRecords(Collections.nCopies(200_000, Record.getDefaultInstance()));
        client.send(frame(request.build()), produce(8, 0));
        server.respond(client);
        ProduceStreamResponse rejected = response(client);
        assertThat(rejected.getCorrelationId()).isEqualTo(7);
        assertThat(rejected.getError().getReason()).isEqualTo(ErrorReason.INVALID_REQUEST);
        assertThat(server.handled).containsExactly(8L);
    }

    @Test
    void slowClientGetsAllResponsesAndTheirMemoryIsReleasedWhenWritten() throws IOException {
        EmbeddedClient client = open("FetchStream");
        client.socketFull = true;
        for (int id = 0; id < IN_FLIGHT_MAX; id++) {
            client.send(fetch(id, 60_000));
        }
        server.respond(client);
        assertThat(server.unreleasedResponses).isEqualTo(IN_FLIGHT_MAX);
        assertThat(receiveBytes()).isBetween(60_000L, 2L * FrameWriter.CHUNK_BYTES_MAX);

        client.socketFull = false;
        client.flushOutbound();
        for (int id = 0; id < IN_FLIGHT_MAX; id++) {
            FetchStreamResponse response = FetchStreamResponse.parseFrom(client.receiveFrame());
            assertThat(response.getCorrelationId()).isEqualTo(id);
            assertThat(response.getResponse().getRecordBatches().toStringUtf8()).isEqualTo(topic(id, 60_000));
        }
        assertThat(server.unreleasedResponses).isZero();
        assertThat(receiveBytes()).isZero();
        client.elapse(RECEIVE_TIMEOUT);
        assertThat(client.isOpen()).isTrue();
    }

    @Test
    void clientThatDoesNotReadIsDisconnected() throws IOException {
        EmbeddedClient client = open("FetchStream");
        client.socketFull = true;
        client.send(fetch(1, 10), fetch(2, 10));
        server.respond(client);
        assertClosedAfter(client, RECEIVE_TIMEOUT, CloseCause.SEND_TIMEOUT);
        assertThat(server.unreleasedResponses).isZero();
    }

    @Test
    void drainFinishesProducesInFlightAndRejectsNewOnes() throws IOException {
        EmbeddedClient producer = open("ProduceStream");
        EmbeddedClient consumer = open("FetchStream");
        producer.send(produce(1, 0));
        consumer.send(fetch(1, 0));
        server.dispatch();

        CompletionStage<Void> drained = server.protocol.drain();
        assertThat(consumer.isOpen()).isFalse();
        producer.send(produce(2, 0));
        assertThat(response(producer).getError().getReason()).isEqualTo(ErrorReason.BROKER_NOT_READY);
        assertThat(drained).isNotDone();
        server.respond(producer);
        assertThat(response(producer).getCorrelationId()).isEqualTo(1);
        assertThat(producer.isOpen()).isFalse();
        assertThat(drained).isDone();
    }

    @Test
    void pipelinedRequestsWaitForAuthentication() throws IOException {
        ManualAuthenticator authenticator = new ManualAuthenticator();
        server.authenticator = authenticator;
        EmbeddedClient rejected = connect();
        rejected.send(
                MAGIC, frame(handshake("ProduceStream").setAuthorization("bad").build()), produce(1, 0));
        server.dispatch();
        authenticator.reject(new SecurityError.NotAuthenticated("wrong"));
        EmbeddedClient accepted = connect();
        accepted.send(
                MAGIC, frame(handshake("ProduceStream").setAuthorization("good").build()), produce(2, 0));
        authenticator.accept();
        server.respond(accepted);

        assertThat(authenticator.attempts).containsExactly("bad", "good");
        assertThat(handshakeResponse(rejected).getError().getReason()).isEqualTo(ErrorReason.NOT_AUTHENTICATED);
        assertThat(rejected.isOpen()).isFalse();
        assertThat(handshakeResponse(accepted).hasError()).isFalse();
        assertThat(server.handled).containsExactly(2L);
    }

    @Test
    void expiredSessionEndsTheConnectionAfterTheResponsesInFlight() throws IOException {
        ManualAuthenticator authenticator = new ManualAuthenticator();
        server.authenticator = authenticator;
        EmbeddedClient busy = connect();
        EmbeddedClient idle = connect();
        for (EmbeddedClient client : List.of(busy, idle)) {
            client.send(MAGIC, frame(handshake("ProduceStream").build()));
            authenticator.accept();
            assertThat(handshakeResponse(client).hasError()).isFalse();
        }
        busy.send(produce(1, 0));
        server.dispatch();

        authenticator.expired = true;
        busy.send(produce(2, 0));
        assertThat(response(busy).getError().getReason()).isEqualTo(ErrorReason.SESSION_EXPIRED);
        server.respond(busy);
        assertThat(response(busy).getCorrelationId()).isEqualTo(1);
        assertThat(busy.isOpen()).isFalse();
        idle.elapse(RECEIVE_TIMEOUT.dividedBy(8));
        assertThat(idle.isOpen()).isFalse();
    }

    private void assertClosedAfter(EmbeddedClient client, Duration timeout, CloseCause cause) {
        client.elapse(timeout.minusMillis(1));
        assertThat(client.isOpen()).isTrue();
        client.elapse(Duration.ofMillis(1));
        assertThat(client.isOpen()).isFalse();
        assertThat(server.registry.closeCount(cause)).isEqualTo(1);
    }

    private long receiveBytes() {
        return server.registry.receiveMemory().bytes();
    }

    private EmbeddedClient connect() {
        EmbeddedClient client = server.connect();
        clients.add(client);
        return client;
    }

    private EmbeddedClient open(String method) throws IOException {
        EmbeddedClient client = connect();
        client.send(MAGIC, frame(handshake(method).setClusterId("own").build()));
        assertThat(handshakeResponse(client).hasError()).isFalse();
        return client;
    }

    private static NativeHandshakeRequest.Builder handshake(String method) {
        return NativeHandshakeRequest.newBuilder().setVersion(1).setMethod(method);
    }

    private static NativeHandshakeResponse handshakeResponse(EmbeddedClient client) throws IOException {
        assertThat(client.received().readSlice(4).toString(US_ASCII)).isEqualTo("MLRC");
        return NativeHandshakeResponse.parseFrom(client.receiveFrame());
    }

    private static ProduceStreamResponse response(EmbeddedClient client) throws IOException {
        return ProduceStreamResponse.parseFrom(client.receiveFrame());
    }

    private static byte[] produce(long id, int bytes) {
        return frame(ProduceStreamRequest.newBuilder()
                .setCorrelationId(id)
                .setRequest(ProduceRequest.newBuilder().setRecordBatches(ByteString.copyFrom(new byte[bytes])))
                .build());
    }

    private static byte[] fetch(int id, int responseBytes) {
        return frame(FetchStreamRequest.newBuilder()
                .setCorrelationId(id)
                .setRequest(FetchRequest.newBuilder().setTopic(topic(id, responseBytes)))
                .build());
    }

    private static String topic(int id, int length) {
        return Integer.toString(id).repeat(length);
    }
}
