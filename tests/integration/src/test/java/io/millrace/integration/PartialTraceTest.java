package io.millrace.integration;

import static io.millrace.integration.OperatorCalls.trace;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.millrace.client.MillraceClient;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.v1.MessageTrace;
import io.millrace.protocol.v1.ReplicaTrace;
import io.millrace.protocol.v1.TraceMessageRequest;
import io.millrace.protocol.v1.TraceServiceGrpc;
import io.millrace.testing.Await;
import io.millrace.testkit.EmbeddedCluster;
import java.util.Map;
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
            var byKey = TraceMessageRequest.newBuilder()
                    .setTopic("single")
                    .setKey(ByteString.copyFromUtf8("k"))
                    .build();
            MessageTrace single = client.call(TraceServiceGrpc.getTraceMessageMethod(), byKey);
            int first = single.getReplicas(0).getBrokerId() % 3 + 1;

            cluster.stopBroker(first);
            MessageTrace trace = trace(client, "replicated", 0, 0);
            assertThat(trace.getReplicasList())
                    .hasSize(3)
                    .contains(ReplicaTrace.newBuilder()
                            .setBrokerId(first)
                            .setState(ReplicaTrace.State.UNKNOWN)
                            .build());
            assertThat(trace.getWarningsList()).contains("The replica on broker " + first + " is unavailable.");

            cluster.stopBroker(first % 3 + 1);
            // A coordinator on the last broker responds until it notices that it has no quorum.
            trace = Await.until(
                    "the trace has a warning",
                    () -> trace(client, "single", single.getPartition(), 0),
                    seen -> !seen.getWarningsList().isEmpty());
            assertThat(trace.getStatus()).isEqualTo(MessageTrace.Status.FOUND);
            assertThat(trace.getWarningsList())
                    .anyMatch(warning -> warning.startsWith("Some share groups may be missing"));
        }
    }
}
