import io.millrace.client.MillraceClient;
import io.millrace.client.admin.NewTopic;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.producer.BatchCompression;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.testing.Await;
import io.millrace.testing.ClusterLayout;
import io.millrace.testkit.EmbeddedCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The check that .ci/platforms runs. It takes one broker through everything that depends on native libraries or on the
 * file system's rules. All data is below java.io.tmpdir.
 *
 * <p>Without arguments, it uses a secure broker of the testkit. Otherwise the arguments are the command that starts a
 * broker process, which is killed for the restart.
 */
public final class PlatformCheck {
    private static final Path TEMPORARY = Path.of(System.getProperty("java.io.tmpdir"));
    private static final Map<String, String> SETTINGS = Map.of(
            "millrace.cleanup-interval", "1s",
            "millrace.security.tls.provider", System.getProperty("tls.provider", "auto"));
    private static final int RECORDS = 10;
    private static final int LAST_ROUND = 3;

    public static void main(String[] command) throws Exception {
        if (command.length == 0) {
            checkTestkit();
        } else {
            checkProcess(List.of(command));
        }
    }

    private static void checkTestkit() {
        try (EmbeddedCluster cluster = EmbeddedCluster.startSecure(1, SETTINGS)) {
            try (MillraceClient client = connect(cluster.clientBuilder().credentials(cluster.adminCredentials()))) {
                beforeRestart(client);
            }
            cluster.stopBroker(1);
            cluster.startBroker(1);
            try (MillraceClient client = connect(cluster.clientBuilder().credentials(cluster.adminCredentials()))) {
                afterRestart(client);
            }
        }
    }

    private static void checkProcess(List<String> launcher) throws Exception {
        try (ClusterLayout layout = new ClusterLayout(1)) {
            Map<String, String> settings = layout.settings(1, TEMPORARY.resolve("data"));
            settings.putAll(SETTINGS);
            List<String> command = new ArrayList<>(launcher);
            settings.forEach((key, value) -> command.add("-D" + key + "=" + value));
            withBroker(command, layout.clientPort(1), PlatformCheck::beforeRestart);
            withBroker(command, layout.clientPort(1), PlatformCheck::afterRestart);
        }
    }

    private static void withBroker(List<String> command, int port, java.util.function.Consumer<MillraceClient> check)
            throws Exception {
        Process broker = new ProcessBuilder(command).inheritIO().start();
        try (MillraceClient client = connect(MillraceClient.builder().bootstrap("127.0.0.1:" + port))) {
            Await.untilReturned(() -> broker.isAlive() ? client.admin().currentTopics() : List.of());
            require(broker.isAlive(), "the broker starts");
            check.accept(client);
        } finally {
            broker.destroyForcibly().waitFor();
        }
    }

    /** Raises the timeouts, because an emulated broker is many times slower. */
    private static MillraceClient connect(MillraceClient.Builder builder) {
        return builder.timeout(Await.TIMEOUT).attemptTimeout(Duration.ofMinutes(1)).build();
    }

    private static void beforeRestart(MillraceClient client) {
        for (BatchCompression codec : BatchCompression.values()) {
            createTopic(client, "codec-" + codec, Map.of());
            write(client, "codec-" + codec, codec, text(0));
        }
        createTopic(client, "large", Map.of());
        write(client, "large", BatchCompression.NONE, noise());
        checkWrittenRecords(client);
        checkCompaction(client);
        checkRetention(client);
        checkDeletion(client);
    }

    private static void afterRestart(MillraceClient client) {
        checkWrittenRecords(client);
        require(hasOnly(client, "compacted", text(LAST_ROUND)), "the compacted topic survives the restart");
        compact(client, LAST_ROUND + 1);
        checkDeletion(client);
        passed("restart");
    }

    private static void checkWrittenRecords(MillraceClient client) {
        for (BatchCompression codec : BatchCompression.values()) {
            require(hasOnly(client, "codec-" + codec, text(0)), "the records of " + codec + " are unchanged");
        }
        require(hasOnly(client, "large", noise()), "the large records are unchanged");
        passed("codecs");
    }

    private static void checkCompaction(MillraceClient client) {
        Map<String, String> settings =
                Map.of("cleanup.policy", "compact", "segment.ms", "100", "min.cleanable.dirty.ratio", "0");
        createTopic(client, "compacted", settings);
        write(client, "compacted", BatchCompression.ZSTD, text(0));
        for (int round = 1; round <= LAST_ROUND; round++) {
            compact(client, round);
        }
        passed("compaction");
    }

    /** Each round replaces the compacted file of the previous one, which a consumer has just read. */
    private static void compact(MillraceClient client, int round) {
        write(client, "compacted", BatchCompression.ZSTD, text(round));
        Await.until("compaction " + round + " has finished", () -> hasOnly(client, "compacted", text(round)));
    }

    private static void checkRetention(MillraceClient client) {
        fillSegments(client, "expiring");
        long filled = countFiles("expiring-0");
        client.admin().alterTopic("expiring", Map.of("retention.bytes", "65536"), List.of());
        Await.until("retention has deleted segments", () -> countFiles("expiring-0") < filled);
        Await.until("retention has removed records", () -> read(client, "expiring").size() < RECORDS);
        passed("retention");
    }

    private static void checkDeletion(MillraceClient client) {
        fillSegments(client, "deleted");
        require(countFiles("deleted-0") > 0, "the topic has files");
        client.admin().deleteTopic("deleted");
        Await.until("the directory of the deleted topic is gone", () -> countFiles("deleted-0") == 0);
        passed("deletion");
    }

    /** Creates a topic with many segments, and reads them, so that the broker has them open. */
    private static void fillSegments(MillraceClient client, String topic) {
        createTopic(client, topic, Map.of("segment.bytes", "65536"));
        write(client, topic, BatchCompression.NONE, noise());
        require(hasOnly(client, topic, noise()), "the records of " + topic + " are unchanged");
    }

    /** Retries, because the first login can stall an emulated broker until the client drops the connection. */
    private static void createTopic(MillraceClient client, String topic, Map<String, String> settings) {
        Await.untilReturned(() -> client.admin().createTopicIfAbsent(new NewTopic(topic, 1, 1).withConfigs(settings)));
    }

    private static void write(MillraceClient client, String topic, BatchCompression codec, Bytes value) {
        ProducerSettings settings = ProducerSettings.DEFAULT.withCompression(codec).withDeliveryTimeout(Await.TIMEOUT);
        try (Producer producer = client.newProducer(settings)) {
            IntStream.range(0, RECORDS)
                    .mapToObj(key -> producer.send(ProducerRecord.of(topic, Bytes.utf8("key-" + key), value)))
                    .toList()
                    .forEach(sent -> sent.toCompletableFuture().join());
        }
    }

    private static boolean hasOnly(MillraceClient client, String topic, Bytes value) {
        List<ConsumerRecord> records = read(client, topic);
        return records.size() == RECORDS && records.stream().allMatch(record -> value.equals(record.value()));
    }

    private static List<ConsumerRecord> read(MillraceClient client, String topic) {
        List<ConsumerRecord> records = new ArrayList<>();
        TopicPartition partition = new TopicPartition(topic, 0);
        try (Consumer consumer = client.newConsumer()) {
            consumer.assign(List.of(partition));
            Await.until("the consumer has reached the end of " + topic, () -> {
                records.addAll(consumer.poll(Duration.ofSeconds(1)));
                return consumer.lag(partition).orElse(1) == 0;
            });
        }
        return records;
    }

    /** Counts the files and directories of a replica. */
    private static long countFiles(String replica) {
        return Await.untilReturned(() -> { // The walk fails if the broker deletes a file meanwhile.
            try (Stream<Path> files = Files.walk(TEMPORARY)) {
                return files.filter(file -> file.toString().contains(replica + "~"))
                        .count();
            }
        });
    }

    private static Bytes text(int round) {
        return Bytes.utf8(("round " + round + " ").repeat(500));
    }

    /** Returns a value that cannot be compressed, and that is large enough for direct I/O. */
    private static Bytes noise() {
        byte[] bytes = new byte[300_000];
        new Random(1).nextBytes(bytes);
        return Bytes.wrap(bytes);
    }

    private static void require(boolean condition, String expectation) {
        if (!condition) {
            throw new AssertionError("expected that " + expectation);
        }
    }

    private static void passed(String step) {
        System.out.println("passed: " + step);
    }
}
