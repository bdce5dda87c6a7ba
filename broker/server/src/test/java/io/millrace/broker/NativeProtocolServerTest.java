package io.millrace.broker;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchStreamRequest;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.NativeHandshakeResponse;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.ProduceStreamRequest;
import io.millrace.protocol.v1.ProduceStreamResponse;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(120)
@Tag("slow")
class NativeProtocolServerTest extends SingleBrokerTestBase {
    private static final int REQUEST_BYTES_MAX = 16 * MIB;

    private static ProduceStreamRequest produce(long id, ProduceRequest request) {
        return ProduceStreamRequest.newBuilder()
                .setCorrelationId(id)
                .setRequest(request)
                .build();
    }

    private static ProduceStreamResponse receiveResponse(RawNativeConnection connection) throws Exception {
        return connection.receive(ProduceStreamResponse.parser());
    }

    @Test
    void pipelinedProducesAreAppendedInOrderAndCanBeFetched() throws Exception {
        String topic = newTopic(1);
        int count = 300;
        try (RawNativeConnection producer = RawNativeConnection.open(broker, "ProduceStream");
                RawNativeConnection consumer = RawNativeConnection.open(broker, "FetchStream")) {
            for (int i = 0; i < count; i++) {
                producer.send(produce(i, batches(topic, batch("record " + i))));
            }
            Map<Long, Long> offsets = new TreeMap<>();
            for (int i = 0; i < count; i++) {
                ProduceStreamResponse response = receiveResponse(producer);
                assertThat(response.hasResponse()).as(response.toString()).isTrue();
                offsets.put(response.getCorrelationId(), response.getResponse().getBaseOffset());
            }
            assertThat(offsets).hasSize(count).allSatisfy((id, offset) -> assertThat(offset)
                    .isEqualTo(id));

            consumer.send(FetchStreamRequest.newBuilder()
                    .setCorrelationId(1L << 60)
                    .setRequest(fetch(topic, 0, count - 1))
                    .build());
            FetchStreamResponse read = consumer.receive(FetchStreamResponse.parser());
            assertThat(read.getCorrelationId()).isEqualTo(1L << 60);
            assertThat(read.getResponse().getRecords(0).getValue()).isEqualTo(utf8("record " + (count - 1)));
        }
    }

    /** Batches that are no longer cached go from the file to the socket, as the last field of the response. */
    @Test
    void uncachedBatchesAreSentWithZeroCopy(@TempDir Path other) throws Exception {
        int count = 40;
        try (TestBroker smallCache = TestBroker.start(other, Map.of("millrace.partition.cache-size", "1 KiB"))) {
            var created = AdminServiceGrpc.newBlockingStub(smallCache.channel())
                    .createTopic(CreateTopicRequest.newBuilder()
                            .setName("old")
                            .setPartitions(1)
                            .setReplicationFactor(1)
                            .build());
            assertThat(created.getTopic().getPartitions(0).hasLeader()).isTrue();
            var messages = MessageServiceGrpc.newBlockingStub(smallCache.channel());
            for (int i = 0; i < count; i++) {
                // Every third batch is too small for a zero-copy transfer.
                String value = i + "x".repeat(i % 3 == 0 ? 10 : 50_000);
                assertThat(messages.produce(batches("old", batch(value))).getBaseOffset())
                        .isEqualTo(i);
            }
            FetchRequest.Format format = FetchRequest.Format.RECORD_BATCHES;
            try (RawNativeConnection connection = RawNativeConnection.open(smallCache, "FetchStream")) {
                int fromFiles = 0;
                for (int offset = 0; offset < count; offset++) {
                    FetchRequest.Builder request = fetch("old", 0, offset).setFormat(format);
                    FetchResponse whole = messages.fetch(request.build());
                    connection.send(FetchStreamRequest.newBuilder()
                            .setCorrelationId(offset)
                            .setRequest(request)
                            .build());
                    byte[] frame = connection.receive();
                    FetchStreamResponse response = FetchStreamResponse.parseFrom(frame);
                    assertThat(response.getCorrelationId()).isEqualTo(offset);
                    FetchResponse sent = response.getResponse();
                    assertThat(sent.getHighWatermark()).isEqualTo(count);
                    assertThat(sent.getRecordBatches()).isNotEmpty();
                    assertThat(whole.getRecordBatches().startsWith(sent.getRecordBatches()))
                            .isTrue();
                    fromFiles += ByteString.copyFrom(frame).endsWith(sent.getRecordBatches()) ? 1 : 0;
                }
                // The last batch may still be cached.
                assertThat(fromFiles).isBetween(count * 2 / 3 - 1, count * 2 / 3 + 1);
            }
        }
    }

    @Test
    void oversizedRequestIsRejectedAndConnectionStaysOpen() throws Exception {
        String topic = newTopic(1);
        try (RawNativeConnection connection = RawNativeConnection.open(broker, "ProduceStream")) {
            ProduceRequest large = ProduceRequest.newBuilder()
                    .setTopic(topic)
                    .setPartition(0)
                    .setRecordBatches(ByteString.copyFrom(new byte[REQUEST_BYTES_MAX + 1]))
                    .build();
            connection.send(produce(77, large));
            connection.send(produce(78, records(topic, 0, value("small"))));
            ProduceStreamResponse rejected = receiveResponse(connection);
            assertThat(rejected.getCorrelationId()).isEqualTo(77);
            assertThat(rejected.getError().getReason()).isEqualTo(ErrorReason.MESSAGE_TOO_LARGE);
            assertThat(receiveResponse(connection).getResponse().getBaseOffset())
                    .isZero();
        }
        try (RawNativeConnection connection = RawNativeConnection.open(broker, "FetchStream")) {
            connection.send(FetchStreamRequest.newBuilder()
                    .setCorrelationId(9)
                    .setRequest(FetchRequest.newBuilder().setTopic("x".repeat(70_000)))
                    .build());
            FetchStreamResponse rejected = connection.receive(FetchStreamResponse.parser());
            assertThat(rejected.getCorrelationId()).isEqualTo(9);
            assertThat(rejected.getError().getReason()).isEqualTo(ErrorReason.MESSAGE_TOO_LARGE);
        }
    }

    @Test
    void requestsBeyondInFlightLimitAllGetResponses(@TempDir Path other) throws Exception {
        int count = 20_000;
        try (TestBroker busy = TestBroker.start(other, Map.of("millrace.client.max-in-flight-requests", "3"));
                RawNativeConnection connection = RawNativeConnection.open(busy, "ProduceStream")) {
            Thread sender = new Thread(() -> {
                try {
                    for (int i = 0; i < count; i++) {
                        connection.send(produce(i, records("none", 0, value("x"))));
                    }
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            });
            sender.start();
            BitSet responded = new BitSet();
            for (int i = 0; i < count; i++) {
                responded.set((int) receiveResponse(connection).getCorrelationId());
            }
            assertThat(responded.cardinality()).isEqualTo(count);
            sender.join();
        }
    }

    @Test
    void protocolViolationClosesConnection() throws Exception {
        byte[][] garbage = {
            "GET / HTTP/1.1\r\n\r\n".getBytes(StandardCharsets.UTF_8),
            {-1, -1, -1, -1},
            {0, 0, 0, 3, 'n', 'o', 'n'},
            {0, 0, 0, 0},
            {'M', 'L', 'R', 'C', -1, -1, -1, -1},
            {'M', 'L', 'R', 'C', 0, 0, 0, 3, 'n', 'o', 'n'},
            {'M', 'L', 'R', 'C', 0, 0, 0, 0},
        };
        for (byte[] bytes : garbage) {
            try (RawNativeConnection connection = new RawNativeConnection(broker)) {
                connection.sendRaw(bytes);
                assertThat(connection.awaitClose()).isTrue();
            }
        }
        for (String method : new String[] {"ProduceStream", "FetchStream"}) {
            try (RawNativeConnection connection = RawNativeConnection.open(broker, method)) {
                connection.send(new byte[] {(byte) 0xff, 1, 2});
                assertThat(connection.awaitClose()).isTrue();
            }
        }
    }

    /** Together, the connections declare 156 MiB, which is more than any memory limit of the broker. */
    @Test
    void lengthPrefixesWithoutBodiesDoNotAffectProducers() throws Exception {
        String topic = newTopic(1);
        List<RawNativeConnection> stalled = new ArrayList<>();
        try {
            for (int i = 0; i < 78; i++) {
                stalled.add(RawNativeConnection.open(broker, "ProduceStream"));
                stalled.get(i).sendRaw(new byte[] {0, 0x20, 0, 0});
            }
            try (RawNativeConnection producer = RawNativeConnection.open(broker, "ProduceStream")) {
                for (int i = 0; i < 3; i++) {
                    producer.send(produce(i, batches(topic, batch("x".repeat(MIB / 2)))));
                    ProduceStreamResponse response = receiveResponse(producer);
                    assertThat(response.hasResponse()).as(response.toString()).isTrue();
                }
            }
        } finally {
            for (RawNativeConnection connection : stalled) {
                connection.close();
            }
        }
    }

    @Test
    void handshakeForAnotherClusterIsRejected() throws Exception {
        newTopic(1); // after this, the broker has a cluster id
        try (RawNativeConnection stranger = new RawNativeConnection(broker);
                RawNativeConnection member = new RawNativeConnection(broker)) {
            NativeHandshakeResponse rejected = stranger.handshake("ProduceStream", "another");
            assertThat(rejected.getError().getReason()).isEqualTo(ErrorReason.INCONSISTENT_CLUSTER_ID);
            assertThat(stranger.awaitClose()).isTrue();
            assertThat(rejected.getClusterId()).isNotEmpty();
            assertThat(member.handshake("ProduceStream", rejected.getClusterId())
                            .hasError())
                    .isFalse();
        }
    }

    @Test
    void shutdownClosesNativeConnections(@TempDir Path other) throws Exception {
        TestBroker stopping = TestBroker.start(other, Map.of());
        try (stopping;
                RawNativeConnection producer = RawNativeConnection.open(stopping, "ProduceStream");
                RawNativeConnection consumer = RawNativeConnection.open(stopping, "FetchStream")) {
            producer.send(produce(1, batches("none", batch("x"))));
            assertThat(receiveResponse(producer).getError().getReason()).isEqualTo(ErrorReason.UNKNOWN_TOPIC);
            consumer.send(FetchStreamRequest.newBuilder()
                    .setRequest(FetchRequest.newBuilder().setTopic("none"))
                    .build());
            Thread stop = new Thread(stopping::close);
            stop.start();
            assertThat(producer.awaitClose()).isTrue();
            assertThat(consumer.awaitClose()).isTrue();
            stop.join();
        }
    }
}
