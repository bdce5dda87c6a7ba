package io.millrace.cluster.standby;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.cluster.ProcessCluster;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.testing.Await;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/**
 * Kafka Streams with {@code exactly_once_v2} counts words while its cluster is killed, and continues on the standby.
 */
@Tag("slow")
@Tag("full")
class StreamsFailoverTest {
    private static final String SETTINGS = "millrace.cluster.bootstrap-delay = 0";
    private static final String TIMEOUT = "--timeout=" + Await.TIMEOUT.toSeconds() + "s";
    private static final int PARTITIONS = 3;
    private static final int WORDS = 7;

    @Test
    void countsAreExactAfterAFailover(@TempDir(cleanup = CleanupMode.ON_SUCCESS) Path directory) throws Exception {
        try (var east = new ProcessCluster(Files.createDirectory(directory.resolve("east")), 1, id -> SETTINGS);
                var west = new ProcessCluster(Files.createDirectory(directory.resolve("west")), 1, id -> SETTINGS)) {
            east.startAll();
            west.startAll();
            try (var primary = east.clientBuilder().timeout(Await.TIMEOUT).build();
                    var standby = west.clientBuilder().timeout(Await.TIMEOUT).build()) {
                List.of("words", "counts").forEach(topic -> primary.admin().createTopic(topic, PARTITIONS, 1));
                west.spawn(
                        directory.resolve("copier.log"),
                        "standby",
                        "start",
                        "--from=" + east.addresses().get(0),
                        TIMEOUT);
                KafkaStreams first = startCounting(east, directory.resolve("first"));
                try (Producer producer = primary.newProducer()) {
                    // The standby then has counts beyond its checkpoint, which would be counted twice if they stayed.
                    Await.until("the standby's records are ahead of its positions", () -> {
                        sendWords(producer);
                        return committedWords(standby) > 1_000
                                && read(standby, "counts").size() > committedWords(standby);
                    });
                    east.killAll();
                } finally {
                    first.close(Duration.ZERO);
                }

                var failover =
                        west.administer("standby", "failover", "--export=" + directory.resolve("discarded"), TIMEOUT);
                System.out.println(failover.out());
                assertThat(failover.exitCode()).as(failover.err()).isZero();
                try (Producer producer = standby.newProducer()) {
                    sendWords(producer);
                }
                KafkaStreams second = startCounting(west, directory.resolve("second"));
                try (second) {
                    Await.untilAsserted(() -> assertEachWordIsCountedOnce(standby));
                }
                assertEachWordIsCountedOnce(standby);
            }
        }
    }

    /** Without a cache, each input has one output, so the counts of a word must be 1, 2, 3 and so on. */
    private static void assertEachWordIsCountedOnce(MillraceClient client) {
        Map<String, List<String>> expected = new TreeMap<>();
        Map<String, List<String>> actual = new TreeMap<>();
        for (StoredRecord word : read(client, "words")) {
            List<String> counts = expected.computeIfAbsent(text(word.value()), absent -> new ArrayList<>());
            counts.add(Integer.toString(counts.size() + 1));
        }
        read(client, "counts")
                .forEach(it -> actual.computeIfAbsent(text(it.key()), absent -> new ArrayList<>())
                        .add(text(it.value())));
        assertThat(actual).isEqualTo(expected);
    }

    private static KafkaStreams startCounting(ProcessCluster cluster, Path state) {
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream("words")
                .groupBy((key, word) -> word)
                .count(Materialized.as(Stores.inMemoryKeyValueStore("totals")))
                .toStream()
                .mapValues(count -> Long.toString(count))
                .to("counts");
        var settings = Map.of(
                "application.id",
                "counter",
                "bootstrap.servers",
                cluster.addresses().get(0),
                "processing.guarantee",
                "exactly_once_v2",
                "state.dir",
                state.toString(),
                "statestore.cache.max.bytes",
                "0",
                "default.key.serde",
                Serdes.StringSerde.class.getName(),
                "default.value.serde",
                Serdes.StringSerde.class.getName());
        KafkaStreams streams = new KafkaStreams(builder.build(), new StreamsConfig(settings));
        streams.start();
        return streams;
    }

    private static void sendWords(Producer producer) {
        IntStream.range(0, WORDS * PARTITIONS)
                .mapToObj(i -> producer.send(ProducerRecord.of("words", Bytes.utf8("word" + i % WORDS))
                        .withPartition(i % PARTITIONS)))
                .toList()
                .forEach(CompletableFuture::join);
    }

    private static long committedWords(MillraceClient client) {
        return client.admin().listGroups().stream()
                .flatMap(group -> client.admin().describeGroup(group.groupId()).partitions().stream())
                .filter(it -> it.partition().topic().equals("words"))
                .mapToLong(it -> it.committedOffset().orElse(0))
                .sum();
    }

    private static List<StoredRecord> read(MillraceClient client, String topic) {
        List<StoredRecord> records = new ArrayList<>();
        for (int partition = 0; partition < PARTITIONS; partition++) {
            var reader = client.reader(topic, partition);
            for (long offset = 0, end = reader.offsets().join().latest(); offset < end; ) {
                var fetched = reader.fetch(offset).join();
                records.addAll(fetched.records());
                offset = fetched.nextOffset();
            }
        }
        return records;
    }

    private static String text(@Nullable Bytes bytes) {
        return Objects.requireNonNull(bytes).toUtf8();
    }
}
