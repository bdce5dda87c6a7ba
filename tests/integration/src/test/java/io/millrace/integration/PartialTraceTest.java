package io.millrace.integration;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.admin.MessageTrace;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.testing.Await;
import io.millrace.testkit.EmbeddedCluster;
import java.util.Map;
import java.util.OptionalInt;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests message traces while brokers are down. */
@Tag("slow")
@Timeout(120)
class PartialTraceTest {
    @Test
    void unavailableReplicasAndCoordinatorsCauseWarnings() {
        try (EmbeddedCluster cluster = EmbeddedCluster.start(3);
                MillraceClient client = cluster.client()) {
            client.admin().createTopic("replicated", 1, 3);
            client.admin().createTopic("single", 3, 1);
            client.queueAdmin().alterGroup("workers", Map.of());
            try (Producer producer = client.newProducer()) {
                producer.sendSync(ProducerRecord.of("replicated", Bytes.utf8("k"), Bytes.utf8("v")));
                producer.sendSync(ProducerRecord.of("single", Bytes.utf8("k"), Bytes.utf8("v")));
            }
            MessageTrace single = client.admin().traceKey("single", OptionalInt.empty(), Bytes.utf8("k"));
            int first = single.replicas().get(0).brokerId() % 3 + 1;

            cluster.stopBroker(first);
            MessageTrace trace = client.admin().traceMessage(new TopicPartition("replicated", 0), 0);
            assertThat(trace.replicas()).hasSize(3).contains(new MessageTrace.Replica(first, false, "UNKNOWN"));
            assertThat(trace.warnings()).contains("The replica on broker " + first + " is unavailable.");

            cluster.stopBroker(first % 3 + 1);
            // A coordinator on the last broker responds until it notices that it has no quorum.
            trace = Await.until(
                    "the trace has a warning",
                    () -> client.admin().traceMessage(single.partition(), 0),
                    seen -> !seen.warnings().isEmpty());
            assertThat(trace.status()).isEqualTo("FOUND");
            assertThat(trace.warnings()).anyMatch(warning -> warning.startsWith("Some share groups may be missing"));
        }
    }
}
