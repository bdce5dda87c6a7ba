package io.millrace.integration;

import static io.millrace.integration.OperatorCalls.trace;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.consumer.FetchedRecords;
import io.millrace.client.consumer.GroupSettings;
import io.millrace.client.consumer.PartitionReader;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.MessageTrace;
import io.millrace.protocol.v1.TraceMessageRequest;
import io.millrace.protocol.v1.TraceServiceGrpc;
import io.millrace.testing.Await;
import io.millrace.testkit.EmbeddedCluster;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the Java client on a compacted partition that has gaps, including one at its end. */
@Tag("slow")
@Timeout(180)
class CompactedTopicClientTest {
    private static final String TOPIC = "table";
    private static final long END = 5;

    @Test
    void readerAndGroupConsumerReachTheEnd() {
        try (EmbeddedCluster cluster = EmbeddedCluster.start(1, Map.of("millrace.cleanup-interval", "1s"));
                MillraceClient client = cluster.client()) {
            client.admin()
                    .createTopic(
                            TOPIC,
                            1,
                            1,
                            Map.of("cleanup.policy", "compact", "delete.retention.ms", "0", "segment.ms", "1"));
            try (Producer producer = client.newProducer()) {
                for (String key : List.of("x", "a", "x", "b")) {
                    var _ = producer.send(ProducerRecord.of(TOPIC, Bytes.utf8(key), Bytes.utf8("value")));
                }
                producer.flush();
                producer.send(ProducerRecord.of(TOPIC, Bytes.utf8("x"), null)).join();
            }
            PartitionReader reader = client.reader(TOPIC, 0);
            FetchedRecords fetched = Await.until(
                    "the log is compacted",
                    () -> reader.fetch(0, new FetchOptions(1 << 20, 1, Duration.ZERO))
                            .join(),
                    seen -> seen.nextOffset() >= END && seen.records().size() <= 2);
            assertThat(fetched.records()).extracting(StoredRecord::offset).containsExactly(1L, 3L);
            assertThat(LongStream.range(0, END))
                    .map(offset -> trace(client, TOPIC, 0, offset).getStatus().name())
                    .containsExactly("COMPACTED", "FOUND", "COMPACTED", "FOUND", "COMPACTED");
            var byKey = TraceMessageRequest.newBuilder()
                    .setTopic(TOPIC)
                    .setKey(ByteString.copyFromUtf8("x"))
                    .build();
            assertThat(client.call(TraceServiceGrpc.getTraceMessageMethod(), byKey)
                            .getStatus())
                    .isEqualTo(MessageTrace.Status.KEY_NOT_FOUND);

            try (Consumer consumer =
                    client.newConsumer(ConsumerSettings.DEFAULT.withGroup(GroupSettings.of("readers")))) {
                consumer.subscribe(List.of(TOPIC));
                List<Long> offsets = new ArrayList<>();
                while (consumer.assignment().isEmpty()
                        || consumer.position(reader.partition()).orElse(0) < END) {
                    consumer.poll(Duration.ofMillis(50)).forEach(record -> offsets.add(record.offset()));
                }
                assertThat(offsets).containsExactly(1L, 3L);
                assertThat(trace(client, TOPIC, 0, 1).getConsumerGroupsList()).hasSize(1);
                consumer.commitSync();
                assertThat(consumer.committed(List.of(reader.partition())).values())
                        .singleElement()
                        .satisfies(committed -> assertThat(committed.offset()).isEqualTo(END));
            }
        }
    }
}
