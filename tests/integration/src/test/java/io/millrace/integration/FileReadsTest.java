package io.millrace.integration;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.testkit.EmbeddedCluster;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
@Timeout(180)
class FileReadsTest {
    /** The cache is too small for the records, so they are sent from the segment file. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void clientReadsRecordsFromFiles(boolean usesTls) {
        Map<String, String> settings = Map.of("millrace.partition.cache-size", "1 KiB");
        try (EmbeddedCluster cluster =
                        usesTls ? EmbeddedCluster.startSecure(1, settings) : EmbeddedCluster.start(1, settings);
                MillraceClient client = cluster.client()) {
            writeAndRead(client, "old");
        }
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
}
