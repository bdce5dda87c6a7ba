package io.millrace.broker;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.Error;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchStreamRequest;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.ProduceStreamRequest;
import io.millrace.protocol.v1.ProduceStreamResponse;
import io.millrace.protocol.v1.Record;
import io.millrace.protocol.v1.Records;
import io.millrace.testing.Await;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests with clients that request far more than the broker may buffer for them, and never read a response. */
@Timeout(120)
@Tag("slow")
class StalledClientsTest {
    private static final int MIB = 1 << 20;
    private static final int RESPONSE_MEMORY_BYTES = 8 * MIB;
    private static final int RECORDS = 128;
    private static final int REQUESTS = 100;
    private static final Pattern BUFFERED_BYTES =
            Pattern.compile("^millrace_response_buffer_bytes(?:\\{[^}]*})? (\\S+)$", Pattern.MULTILINE);

    private final List<ManagedChannel> channels = new ArrayList<>();

    @Test
    void stalledClientsUseBoundedMemoryAndOthersKeepReading(@TempDir Path directory) throws Exception {
        try (TestBroker broker =
                TestBroker.start(directory, Map.of("millrace.client.response-memory", RESPONSE_MEMORY_BYTES + ""))) {
            fill(broker);
            for (int i = 0; i < 3; i++) {
                ManagedChannel channel = open(broker);
                ClientCall<FetchStreamRequest, ?> stream =
                        startCall(channel, MessageServiceGrpc.getFetchStreamMethod());
                for (int j = 0; j < REQUESTS; j++) {
                    stream.sendMessage(FetchStreamRequest.newBuilder()
                            .setCorrelationId(j)
                            .setRequest(fetchRequest(j))
                            .build());
                    ClientCall<FetchRequest, ?> single = startCall(channel, MessageServiceGrpc.getFetchMethod());
                    single.sendMessage(fetchRequest(j));
                    single.halfClose();
                }
            }
            Await.until("responses are buffered", () -> bufferedBytes(broker) >= RESPONSE_MEMORY_BYTES / 5.0);
            for (int round = 0; round < 20; round++) {
                assertThat(read(broker)).isEqualTo(RECORDS);
                assertThat(bufferedBytes(broker)).isLessThan(RESPONSE_MEMORY_BYTES);
            }
            channels.forEach(ManagedChannel::shutdownNow);
            Await.until("the memory is released", () -> bufferedBytes(broker) == 0);
        } finally {
            channels.forEach(ManagedChannel::shutdownNow);
        }
    }

    /** Each invalid 13-byte record produces an error of several hundred bytes. */
    @Test
    void produceResponsesAreBounded(@TempDir Path directory) throws Exception {
        try (TestBroker broker = TestBroker.start(
                        directory, Map.of("millrace.client.response-memory", RESPONSE_MEMORY_BYTES + ""));
                RawGrpcStream connection = RawGrpcStream.open(broker, "ProduceStream")) {
            fill(broker);
            Record bad = Record.newBuilder().setTimestampMillis(-1).build();
            ProduceStreamRequest request = ProduceStreamRequest.newBuilder()
                    .setRequest(ProduceRequest.newBuilder()
                            .setTopic("wanted")
                            .setMode(ProduceRequest.Mode.PARTIAL)
                            .setRecords(Records.newBuilder().addAllRecords(Collections.nCopies(10_000, bad))))
                    .build();
            for (int i = 0; i < REQUESTS; i++) {
                connection.send(request);
            }
            Await.until(
                    "a request is rejected",
                    () -> broker.http("/metrics").body().contains("OVERLOADED"));
            assertThat(bufferedBytes(broker)).isLessThan(RESPONSE_MEMORY_BYTES);
            assertThat(read(broker)).isEqualTo(RECORDS);

            Set<ErrorReason> reasons = new HashSet<>();
            for (int i = 0; i < REQUESTS; i++) {
                ProduceStreamResponse response = connection.receive(ProduceStreamResponse.parser());
                Error error = response.hasError()
                        ? response.getError()
                        : response.getResponse().getResults(9_999).getError();
                reasons.add(error.getReason());
            }
            assertThat(reasons).containsExactlyInAnyOrder(ErrorReason.INVALID_REQUEST, ErrorReason.OVERLOADED);
            assertThat(MessageServiceGrpc.newBlockingStub(broker.channel())
                            .produce(request.getRequest().toBuilder()
                                    .setRecords(Records.newBuilder().addAllRecords(Collections.nCopies(1_000, bad)))
                                    .build())
                            .getResultsCount())
                    .isEqualTo(1_000);
            Await.until("the memory is released", () -> bufferedBytes(broker) == 0);
        }
    }

    @Test
    void errorsListingManyInvalidRecordsCountAgainstLimit(@TempDir Path directory) throws Exception {
        try (TestBroker broker =
                TestBroker.start(directory, Map.of("millrace.client.response-memory", RESPONSE_MEMORY_BYTES + ""))) {
            fill(broker);
            Record bad = Record.newBuilder().setTimestampMillis(-1).build();
            ClientCall<ProduceStreamRequest, ?> stream =
                    startCall(open(broker), MessageServiceGrpc.getProduceStreamMethod());
            for (int i = 0; i < 2_000; i++) {
                stream.sendMessage(ProduceStreamRequest.newBuilder()
                        .setRequest(ProduceRequest.newBuilder()
                                .setTopic("wanted")
                                .setRecords(Records.newBuilder().addAllRecords(Collections.nCopies(10, bad))))
                        .build());
            }
            Await.until(
                    "a request is rejected",
                    () -> broker.http("/metrics").body().contains("OVERLOADED"));
            assertThat(bufferedBytes(broker)).isLessThan(RESPONSE_MEMORY_BYTES / 8.0);
            channels.forEach(ManagedChannel::shutdownNow);
            Await.until("the memory is released", () -> bufferedBytes(broker) == 0);
        } finally {
            channels.forEach(ManagedChannel::shutdownNow);
        }
    }

    private static void fill(TestBroker broker) {
        AdminServiceGrpc.newBlockingStub(broker.channel())
                .createTopic(CreateTopicRequest.newBuilder()
                        .setName("wanted")
                        .setPartitions(1)
                        .setReplicationFactor(1)
                        .build());
        ByteString value = ByteString.copyFrom(new byte[MIB / 16]);
        for (int i = 0; i < RECORDS; i++) {
            MessageServiceGrpc.newBlockingStub(broker.channel())
                    .produce(ProduceRequest.newBuilder()
                            .setTopic("wanted")
                            .setRecords(Records.newBuilder()
                                    .addRecords(Record.newBuilder().setValue(value)))
                            .build());
        }
    }

    private ManagedChannel open(TestBroker broker) {
        ManagedChannel channel = NettyChannelBuilder.forAddress(
                        "127.0.0.1",
                        broker.settings().clientListener().address().port())
                .usePlaintext()
                .flowControlWindow(64 << 10)
                .build();
        channels.add(channel);
        return channel;
    }

    /** Starts a call that never requests a response. */
    private static <R, A> ClientCall<R, A> startCall(ManagedChannel channel, MethodDescriptor<R, A> method) {
        ClientCall<R, A> call = channel.newCall(method, CallOptions.DEFAULT);
        call.start(new ClientCall.Listener<>() {}, new Metadata());
        return call;
    }

    private static FetchRequest fetchRequest(int number) {
        return FetchRequest.newBuilder()
                .setTopic("wanted")
                .setOffset(number % RECORDS)
                .setMaxBytes(MIB)
                .setFormat(FetchRequest.Format.RECORD_BATCHES)
                .build();
    }

    /** Reads the whole topic and returns the number of records. */
    private static int read(TestBroker broker) {
        int records = 0;
        while (records < RECORDS) {
            FetchResponse response = MessageServiceGrpc.newBlockingStub(broker.channel())
                    .fetch(FetchRequest.newBuilder()
                            .setTopic("wanted")
                            .setOffset(records)
                            .setMaxBytes(MIB)
                            .build());
            records += response.getRecordsCount();
        }
        return records;
    }

    private static double bufferedBytes(TestBroker broker) throws Exception {
        Matcher matcher = BUFFERED_BYTES.matcher(broker.http("/metrics").body());
        assertThat(matcher.find()).isTrue();
        return Double.parseDouble(matcher.group(1));
    }
}
