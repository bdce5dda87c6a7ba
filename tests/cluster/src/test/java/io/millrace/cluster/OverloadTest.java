package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.testing.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that more clients than a broker has memory for are slowed down, and that none of their requests fails. */
@Tag("slow")
class OverloadTest {
    private static final Bytes LARGE = Bytes.wrap(new byte[900_000]);
    private static final int PRODUCERS = 20;
    private static final int CONSUMERS = 60;
    private static final int PARTITIONS = 30;

    @Test
    void largeWritesOverTlsWaitForReceiveMemory(@TempDir Path directory) throws Exception {
        try (ProcessCluster cluster =
                ProcessCluster.secure(directory, 1, id -> "millrace.client.receive-memory = 6 MiB")) {
            cluster.start(1, "-Xmx1g");
            cluster.awaitReady(1);
            writeAtOnce(cluster);
            assertNothingWasShed(cluster);
        }
    }

    private static void writeAtOnce(ProcessCluster cluster) throws Exception {
        String topic = "large";
        List<MillraceClient> clients = new ArrayList<>();
        try {
            while (clients.size() < PRODUCERS) {
                clients.add(cluster.clientBuilder().build());
            }
            clients.get(0).admin().createTopic(topic, 1, 1);
            List<Producer> producers =
                    clients.stream().map(MillraceClient::newProducer).toList();
            // The first writes open the connections, and enlarge their windows and socket buffers.
            producers.forEach(
                    producer -> producer.send(ProducerRecord.of(topic, LARGE)).join());

            cluster.pause(1);
            var sent = producers.stream()
                    .map(producer -> producer.send(ProducerRecord.of(topic, LARGE)))
                    .toList();
            cluster.resume(1);
            sent.forEach(CompletableFuture::join);
        } finally {
            clients.forEach(MillraceClient::close);
        }
    }

    @Test
    void consumersWithSmallLimitsAllGetLargeBatches(@TempDir Path directory) throws Exception {
        String settings = "millrace.client { response-memory = 8 MiB, request-timeout = 2 m }";
        try (ProcessCluster cluster = new ProcessCluster(directory, 1, id -> settings)) {
            cluster.start(1, "-Xmx160m");
            cluster.awaitReady(1);
            try (MillraceClient client = cluster.client()) {
                client.admin().createTopic("large", PARTITIONS, 1);
                Producer producer = client.newProducer();
                for (int i = 0; i < 2 * PARTITIONS; i++) {
                    producer.send(ProducerRecord.of("large", LARGE).withPartition(i % PARTITIONS))
                            .join();
                }
            }
            fetchWithKafkaConsumers(cluster);
            try (MillraceClient client = cluster.clientBuilder().build()) {
                var counts = IntStream.range(0, CONSUMERS)
                        .mapToObj(i -> client.reader("large", i % PARTITIONS)
                                .fetch(0, FetchOptions.DEFAULT.withBytesMax(16 << 10))
                                .thenApply(fetched -> fetched.records().size()))
                        .toList();
                assertThat(counts).allMatch(count -> count.join() == 1);
            }
            assertNothingWasShed(cluster);
            Await.until(
                    "the response memory is released",
                    () -> metrics(cluster).contains("millrace_response_buffer_bytes 0.0"));
        }
    }

    private static void fetchWithKafkaConsumers(ProcessCluster cluster) {
        Map<String, Object> settings = Map.of(
                "bootstrap.servers",
                cluster.addresses().get(0),
                "max.partition.fetch.bytes",
                16 << 10,
                "auto.offset.reset",
                "earliest");
        List<KafkaConsumer<byte[], byte[]>> unserved = new ArrayList<>();
        try {
            while (unserved.size() < CONSUMERS) {
                var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
                unserved.add(consumer);
                consumer.assign(IntStream.range(0, PARTITIONS)
                        .mapToObj(i -> new TopicPartition("large", i))
                        .toList());
            }
            Await.until("every consumer has a record", () -> {
                for (var consumer : List.copyOf(unserved)) {
                    if (!consumer.poll(Duration.ofMillis(1)).isEmpty()) {
                        unserved.remove(consumer);
                        consumer.close(CloseOptions.timeout(Duration.ZERO));
                    }
                }
                return unserved.isEmpty();
            });
        } finally {
            unserved.forEach(consumer -> consumer.close(CloseOptions.timeout(Duration.ZERO)));
        }
    }

    private static void assertNothingWasShed(ProcessCluster cluster) {
        assertThat(metrics(cluster))
                .filteredOn(line -> line.contains("\"OVERLOADED\"") || line.contains("\"memory_limit\""))
                .isNotEmpty()
                .allMatch(line -> line.endsWith(" 0.0"));
    }

    private static List<String> metrics(ProcessCluster cluster) {
        return cluster.get(1, "/metrics").orElseThrow().body().lines().toList();
    }
}
