package io.millrace.broker.operations;

import static io.millrace.broker.SingleBrokerTestBase.errorOf;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.millrace.broker.SingleBrokerTestBase;
import io.millrace.broker.TestBroker;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.ProduceResponse;
import io.millrace.protocol.v1.Record;
import io.millrace.protocol.v1.Records;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a broker with little request memory under many concurrent clients. */
@Tag("slow")
class ManyClientsTest {
    private static final int CLIENTS = 200;
    private static final int REQUESTS = 5;

    @Test
    void requestsAreEitherWrittenOrRejectedWithRetryDelay(@TempDir Path directory) throws Exception {
        Map<String, String> smallLimits = Map.of(
                "millrace.broker-id", "1",
                "millrace.max-message-size", "64 KiB",
                "millrace.max-request-size", "128 KiB",
                "millrace.client.pending-bytes", "256 KiB",
                "millrace.client.connection-bytes", "128 KiB");
        List<ManagedChannel> channels = new ArrayList<>();
        try (TestBroker broker = TestBroker.start(directory, smallLimits)) {
            AdminServiceGrpc.newBlockingStub(broker.channel())
                    .createTopic(CreateTopicRequest.newBuilder()
                            .setName("many")
                            .setPartitions(1)
                            .setReplicationFactor(1)
                            .build());
            ProduceRequest request = ProduceRequest.newBuilder()
                    .setTopic("many")
                    .setPartition(0)
                    .setRecords(Records.newBuilder()
                            .addRecords(Record.newBuilder().setValue(ByteString.copyFrom(new byte[60_000]))))
                    .build();
            List<ListenableFuture<ProduceResponse>> responses = new ArrayList<>();
            for (int i = 0; i < CLIENTS; i++) {
                ManagedChannel channel = NettyChannelBuilder.forAddress(
                                "127.0.0.1",
                                broker.settings().clientListener().address().port())
                        .usePlaintext()
                        .build();
                channels.add(channel);
                for (int j = 0; j < REQUESTS; j++) {
                    responses.add(MessageServiceGrpc.newFutureStub(channel).produce(request));
                }
            }
            int written = 0;
            for (ListenableFuture<ProduceResponse> response : responses) {
                try {
                    response.get();
                    written++;
                } catch (ExecutionException e) {
                    SingleBrokerTestBase.GrpcError error =
                            errorOf((StatusRuntimeException) Objects.requireNonNull(e.getCause()));
                    assertThat(error.reason()).isEqualTo(ErrorReason.OVERLOADED);
                    assertThat(error.retry()).isTrue();
                }
            }
            assertThat(written).isPositive();
            assertThat(MessageServiceGrpc.newBlockingStub(broker.channel())
                            .listOffsets(ListOffsetsRequest.newBuilder()
                                    .setTopic("many")
                                    .build())
                            .getLatest())
                    .isEqualTo(written);
        } finally {
            channels.forEach(ManagedChannel::shutdownNow);
        }
    }
}
