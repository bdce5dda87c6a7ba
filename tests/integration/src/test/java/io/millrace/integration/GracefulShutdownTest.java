package io.millrace.integration;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.protocol.Bytes;
import io.millrace.testkit.EmbeddedCluster;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the graceful shutdown of one broker in a cluster. */
@Tag("slow")
class GracefulShutdownTest {
    private static final String TOPIC = "orders";
    private static final int PARTITIONS = 12;
    private static final int STOPPED = 2;

    @Test
    void shutdownTransfersLeadershipAndNoSendFails() {
        try (EmbeddedCluster cluster = EmbeddedCluster.start(3);
                MillraceClient client = cluster.client()) {
            client.admin().createTopic(TOPIC, PARTITIONS, 3);
            AtomicBoolean stopping = new AtomicBoolean();
            CompletableFuture<List<RecordMetadata>> written =
                    CompletableFuture.supplyAsync(() -> write(client.newProducer(), stopping));

            cluster.stopBroker(STOPPED);
            assertThat(client.admin().describeTopic(TOPIC).partitions())
                    .allMatch(partition -> partition.leader().orElse(STOPPED) != STOPPED);

            stopping.set(true);
            assertThat(written.join()).isNotEmpty().doesNotHaveDuplicates();
        }
    }

    /** Produces until stopped. Throws if any record fails. */
    private static List<RecordMetadata> write(Producer producer, AtomicBoolean stopping) {
        List<CompletableFuture<RecordMetadata>> sent = new ArrayList<>();
        while (!stopping.get()) {
            for (int partition = 0; partition < PARTITIONS; partition++) {
                sent.add(producer.send(
                        ProducerRecord.of(TOPIC, Bytes.utf8("r" + sent.size())).withPartition(partition)));
            }
            sent.get(sent.size() - 1).join();
        }
        return sent.stream().map(CompletableFuture::join).toList();
    }
}
