package io.millrace.integration;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.Transport;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.testkit.EmbeddedCluster;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Tag("slow")
@Timeout(180)
class TransportTest {
    /** The cache is too small for the records, so native fetches are sent from the segment file. */
    @Test
    void everyTransportProducesAndFetchesThroughTheClientPort() throws IOException {
        try (EmbeddedCluster cluster = EmbeddedCluster.start(1, Map.of("millrace.partition.cache-size", "1 KiB"));
                MillraceClient grpc = client(cluster, Transport.GRPC);
                MillraceClient auto = client(cluster, Transport.AUTO);
                MillraceClient nativeOnly = client(cluster, Transport.NATIVE)) {
            writeAndRead(grpc, "grpc");
            assertThat(nativeConnections(cluster)).isZero();
            writeAndRead(auto, "auto");
            assertThat(nativeConnections(cluster))
                    .as("one to produce and one to fetch")
                    .isEqualTo(2);
            writeAndRead(nativeOnly, "native");
            assertThat(nativeConnections(cluster)).isEqualTo(4);
        }
    }

    private static MillraceClient client(EmbeddedCluster cluster, Transport transport) {
        return MillraceClient.builder()
                .bootstrap(cluster.bootstrap())
                .transport(transport)
                .build();
    }

    private static void writeAndRead(MillraceClient client, String topic) {
        client.admin().createTopic(topic, 1, 1);
        Random random = new Random(1);
        List<Bytes> written = new ArrayList<>();
        try (Producer producer = client.newProducer()) {
            for (int bytes : new int[] {1, 20_000, 900_000, 100, 500_000, 300_000}) {
                byte[] value = new byte[bytes];
                random.nextBytes(value);
                written.add(Bytes.wrap(value));
                producer.send(ProducerRecord.of(topic, Bytes.wrap(value))).join();
            }
        }
        List<Bytes> read = new ArrayList<>();
        while (read.size() < written.size()) {
            for (StoredRecord record :
                    client.reader(topic, 0).fetch(read.size()).join().records()) {
                read.add(record.value());
            }
        }
        assertThat(read).isEqualTo(written);
    }

    private static double nativeConnections(EmbeddedCluster cluster) throws IOException {
        try (InputStream page = cluster.http(1).resolve("/metrics").toURL().openStream()) {
            String line = new String(page.readAllBytes(), StandardCharsets.UTF_8)
                    .lines()
                    .filter(each -> each.startsWith("millrace_client_connections{") && each.contains("\"native\""))
                    .findAny()
                    .orElseThrow();
            return Double.parseDouble(line.substring(line.lastIndexOf(' ') + 1));
        }
    }
}
