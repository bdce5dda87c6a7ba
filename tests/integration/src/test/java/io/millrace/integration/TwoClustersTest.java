package io.millrace.integration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.HostPort;
import io.millrace.client.common.MillraceException;
import io.millrace.client.common.RetryPolicy;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.testkit.EmbeddedCluster;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests a client whose addresses lead to two different clusters. */
@Timeout(180)
@Tag("slow")
class TwoClustersTest {
    private static final int RECORDS = 20;

    @Test
    void advertisedAddressOfAnotherClusterReceivesNoRecords() {
        try (EmbeddedCluster other = EmbeddedCluster.start();
                MillraceClient otherClient = other.client();
                EmbeddedCluster ours =
                        EmbeddedCluster.start(1, Map.of("millrace.client.advertised-port", port(other)));
                MillraceClient client = ours.client()) {
            otherClient.admin().createTopic("orders", 1, 1);
            client.admin().createTopic("orders", 1, 1);

            try (Producer producer = client.newProducer()) {
                for (int i = 0; i < RECORDS; i++) {
                    producer.send(ProducerRecord.of("orders", null, Bytes.utf8("record " + i)))
                            .join();
                }
            }

            assertThat(highWatermark(otherClient)).isZero();
            assertThat(highWatermark(client))
                    .as("written through the bootstrap address")
                    .isEqualTo(RECORDS);

            String ourId = client.admin().describeCluster().clusterId();
            try (MillraceClient misdirected = MillraceClient.builder()
                    .bootstrap(other.bootstrap())
                    .clusterId(ourId)
                    // There is only one attempt. A retry just before the deadline could time out instead.
                    .retryPolicy(new RetryPolicy(Duration.ofMinutes(1), Duration.ofMinutes(1), 0))
                    .build()) {
                assertThatThrownBy(() -> misdirected.admin().deleteTopic("orders"))
                        .isInstanceOfSatisfying(MillraceException.class, e -> {
                            assertThat(e.errorCode()).isEqualTo(ErrorCode.INCONSISTENT_CLUSTER_ID);
                            assertThat(e.isOutcomeUnknown()).isFalse();
                            assertThat(e.metadata()).containsEntry("expected_cluster_id", ourId);
                        });
            }
            assertThat(highWatermark(otherClient)).as("the topic still exists").isZero();
        }
    }

    private static String port(EmbeddedCluster cluster) {
        return Integer.toString(HostPort.parse(cluster.bootstrap()).port());
    }

    private static long highWatermark(MillraceClient client) {
        return client.admin()
                .describeTopic("orders")
                .partitions()
                .get(0)
                .highWatermark()
                .orElseThrow();
    }
}
