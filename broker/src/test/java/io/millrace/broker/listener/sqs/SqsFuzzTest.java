package io.millrace.broker.listener.sqs;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.millrace.broker.listener.net.http1.Http1Request;
import io.millrace.broker.listener.net.http1.Http1Text;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.protocol.FifoTopics;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;

/** A fuzz target for SQS requests. Any input must be refused as the sender's fault, or survive as a record. */
@Tag("slow")
class SqsFuzzTest {
    private static final Http1Request POST = Http1Text.request("POST /");
    private static final List<SqsQueue> QUEUES = List.of(
            new SqsQueue("jobs", 1, 1, Map.of(), FeatureRange.RELEASE_5_LEVEL),
            new SqsQueue("jobs.fifo", 1, 1, FifoTopics.DEDUPLICATION, FeatureRange.RELEASE_5_LEVEL));

    @FuzzTest(maxDuration = "30s")
    void sendMessageBatch(byte[] data) {
        check(() -> SqsJson.read(data, SendActions.BatchRequest.class));
    }

    @FuzzTest(maxDuration = "30s")
    void sendMessageBatchForm(byte[] data) {
        QueryProtocol protocol = QueryProtocol.INSTANCE;
        check(() -> protocol.read(protocol.actionOf(POST, data), POST, data, SendActions.BatchRequest.class));
    }

    private static void check(Supplier<SendActions.BatchRequest> parser) {
        for (SqsQueue queue : QUEUES) {
            try {
                SendActions.BatchRequest batch = parser.get();
                assertThat(QueueResolver.nameOf(batch.queueUrl())).doesNotContain("/");
                SqsBatch.check(batch.entries());
                batch.entries()
                        .forEach(entry -> assertSurvives(
                                OutgoingMessage.of(entry, queue, null, "", 0).message()));
            } catch (SqsException e) {
                assertThat(e.error().isSenderFault()).isTrue();
            }
        }
    }

    private static void assertSurvives(SqsMessage sent) {
        SqsMessage received = MessageCodec.decode(MessageCodecTest.stored(MessageCodec.encode(sent, 1)), 1, 0);

        assertThat(received.body()).isEqualTo(sent.body());
        assertThat(received.groupId()).isEqualTo(sent.groupId());
        assertThat(MessageAttribute.md5(received.attributes())).isEqualTo(MessageAttribute.md5(sent.attributes()));
    }
}
