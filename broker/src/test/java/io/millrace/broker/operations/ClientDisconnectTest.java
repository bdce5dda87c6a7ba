package io.millrace.broker.operations;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import io.millrace.broker.SingleBrokerTestBase;
import io.millrace.broker.TestBroker;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.ProduceStreamRequest;
import io.millrace.protocol.v1.ProduceStreamResponse;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests for clients that disconnect or time out in the middle of a request. */
@Tag("slow")
class ClientDisconnectTest extends SingleBrokerTestBase {
    private static final int BATCHES = 200;

    private static Bytes idempotentBatch(long producerId, int sequence) {
        RecordBatchBuilder builder = new RecordBatchBuilder(MIB);
        assertThat(builder.tryAppend(42, null, Bytes.utf8("v" + sequence), List.of()))
                .isTrue();
        return builder.producer(producerId, (short) 0, sequence).build();
    }

    /** An observer for a client that cancels its stream after the first response. */
    private static final class CancellingObserver
            implements ClientResponseObserver<ProduceStreamRequest, ProduceStreamResponse> {
        final CountDownLatch responded = new CountDownLatch(1);
        final CountDownLatch ended = new CountDownLatch(1);

        @Override
        public void beforeStart(ClientCallStreamObserver<ProduceStreamRequest> call) {}

        @Override
        public void onNext(ProduceStreamResponse response) {
            responded.countDown();
        }

        @Override
        public void onError(Throwable thrown) {
            ended.countDown();
        }

        @Override
        public void onCompleted() {
            ended.countDown();
        }
    }

    private static void resend(String topic, int sequence) {
        try {
            assertThat(messages.produce(batches(topic, idempotentBatch(9, sequence)))
                            .getBaseOffset())
                    .isEqualTo(sequence);
        } catch (StatusRuntimeException e) {
            // the broker remembers only the latest batches
            assertThat(errorOf(e).reason()).isEqualTo(ErrorReason.DUPLICATE_TOO_OLD);
        }
    }

    @Test
    void retryAfterCancelledStreamWritesEachBatchOnce() throws Exception {
        String topic = newTopic(1);
        CancellingObserver client = new CancellingObserver();
        var requests = (ClientCallStreamObserver<ProduceStreamRequest>)
                MessageServiceGrpc.newStub(broker.channel()).produceStream(client);
        for (int i = 0; i < BATCHES; i++) {
            requests.onNext(ProduceStreamRequest.newBuilder()
                    .setCorrelationId(i)
                    .setRequest(batches(topic, idempotentBatch(9, i)))
                    .build());
        }
        assertThat(client.responded.await(30, TimeUnit.SECONDS)).isTrue();
        requests.cancel("gone", null);
        assertThat(client.ended.await(30, TimeUnit.SECONDS)).isTrue();

        for (int i = 0; i < BATCHES; i++) {
            resend(topic, i);
        }
        assertThat(messages.fetch(fetch(topic, 0, 0).setMaxBytes(MIB).build()).getRecordsList())
                .extracting(record -> record.getValue().toStringUtf8())
                .isEqualTo(IntStream.range(0, BATCHES).mapToObj(i -> "v" + i).toList());
    }

    @Test
    void retryAfterTimeoutWritesBatchOnce(@TempDir Path other) throws Exception {
        try (TestBroker slow = TestBroker.start(other, Map.of("millrace.partition.linger", "1 s"))) {
            var _ = AdminServiceGrpc.newBlockingStub(slow.channel())
                    .createTopic(CreateTopicRequest.newBuilder()
                            .setName("late")
                            .setPartitions(1)
                            .setReplicationFactor(1)
                            .build());
            var stream = MessageServiceGrpc.newBlockingV2Stub(slow.channel()).produceStream();
            int sequence = -1;
            ProduceStreamResponse response;
            do { // the first attempt times out, unless the machine stalls
                stream.write(ProduceStreamRequest.newBuilder()
                        .setRequest(batches("late", idempotentBatch(9, ++sequence)))
                        .setTimeoutMillis(100)
                        .build());
                response = stream.read();
            } while (!response.hasError() && sequence < 5);
            stream.halfClose();
            assertThat(response.getError().getReason())
                    .isIn(ErrorReason.OUTCOME_UNKNOWN, ErrorReason.REQUEST_TIMED_OUT);

            var calls = MessageServiceGrpc.newBlockingStub(slow.channel());
            assertThat(calls.produce(batches("late", idempotentBatch(9, sequence)))
                            .getBaseOffset())
                    .isEqualTo(sequence);
            assertThat(calls.produce(batches("late", idempotentBatch(9, sequence + 1)))
                            .getBaseOffset())
                    .isEqualTo(sequence + 1);
        }
    }
}
