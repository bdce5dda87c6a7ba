package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.protocol.Bytes;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that a broker's memory use is bounded. A broker exits when it runs out of memory
 * ({@code -XX:+ExitOnOutOfMemoryError}), so it has stayed within its heap if all writes succeed.
 */
@Tag("slow")
@Tag("full")
class BoundedMemoryTest {
    private static final int CLIENTS = 200;
    private static final int RECORDS = 4;
    private static final Bytes LARGE = Bytes.wrap(new byte[512 * 1024]);

    @Test
    void survivesConcurrentWritesOfTwiceItsHeapSize(@TempDir Path directory) throws Exception {
        String limits =
                "millrace.client { pending-bytes = 24 MiB, connection-bytes = 8 MiB, response-memory = 16 MiB }";
        List<MillraceClient> clients = new ArrayList<>();
        try (ProcessCluster cluster = new ProcessCluster(directory, 1, id -> limits)) {
            cluster.start(1, "-Xmx200m");
            cluster.awaitReady(1);
            while (clients.size() < CLIENTS) {
                clients.add(cluster.client());
            }
            clients.get(0).admin().createTopic("many", 1, 1);
            List<Producer> producers =
                    clients.stream().map(MillraceClient::newProducer).toList();
            sendFromEach(producers, 1, Bytes.utf8("connected")).forEach(CompletableFuture::join);

            cluster.pause(1); // so that all requests arrive at once, however slow the clients are
            List<CompletableFuture<RecordMetadata>> sent = sendFromEach(producers, RECORDS, LARGE);
            cluster.resume(1);

            assertThat(sent.stream().map(each -> each.join().offset())).doesNotHaveDuplicates();
            assertThat(clients.get(0).reader("many", 0).offsets().join().latest())
                    .isEqualTo(CLIENTS * (1 + RECORDS));
        } finally {
            clients.forEach(MillraceClient::close);
        }
    }

    private static List<CompletableFuture<RecordMetadata>> sendFromEach(
            List<Producer> producers, int records, Bytes value) {
        List<CompletableFuture<RecordMetadata>> sent = new ArrayList<>();
        for (Producer producer : producers) {
            for (int i = 0; i < records; i++) {
                sent.add(producer.send(ProducerRecord.of("many", value).withPartition(0)));
            }
        }
        return sent;
    }
}
