import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * The load of {@code .ci/kubernetes}: a Kafka producer with default settings that writes 50 numbered records per second.
 * It connects with the variables of the Millrace CLI.
 *
 * <p>Usage: {@code SteadyProducer TOPIC STOP_FILE}. Each second, it prints what has happened in that second, with times in
 * milliseconds. Once the file exists, it reads the topic and prints a verdict.
 */
public final class SteadyProducer {
    private static final int RECORDS_PER_SECOND = 50;

    private final BitSet acknowledged = new BitSet();

    /** The start time of each write in flight, by its number. */
    private final TreeMap<Integer, Long> inFlight = new TreeMap<>();

    private int succeeded;
    private int failed;
    private long slowestMillis;

    public static void main(String[] arguments) throws Exception {
        Properties settings = new Properties();
        settings.putAll(Map.of(
                "bootstrap.servers", System.getenv("MILLRACE_BOOTSTRAP"),
                "security.protocol", "SASL_SSL",
                "ssl.truststore.type", "PEM",
                "ssl.truststore.location", System.getenv("MILLRACE_TLS_CA"),
                "sasl.mechanism", "PLAIN",
                "sasl.jaas.config",
                        "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"%s\" password=\"%s\";"
                                .formatted(
                                        System.getenv("MILLRACE_USER"),
                                        Files.readString(Path.of(System.getenv("MILLRACE_PASSWORD_FILE")))
                                                .strip())));
        SteadyProducer load = new SteadyProducer();
        load.produce(settings, arguments[0], Path.of(arguments[1]));
        System.out.println("VERDICT: " + load.verify(settings, arguments[0]));
    }

    private void produce(Properties settings, String topic, Path stopFile) throws InterruptedException {
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.partitionsFor(topic);
            for (int number = 0; !Files.exists(stopFile); number++) {
                int id = number;
                onSend(id);
                // The keys spread the records over all partitions.
                producer.send(new ProducerRecord<>(topic, "" + id, "" + id), (result, error) -> onResult(id, error));
                if (number % RECORDS_PER_SECOND == RECORDS_PER_SECOND - 1) {
                    printSecond();
                }
                Thread.sleep(1_000 / RECORDS_PER_SECOND);
            }
        }
    }

    private synchronized void onSend(int id) {
        inFlight.put(id, nowMillis());
    }

    private synchronized void onResult(int id, Exception error) {
        slowestMillis = Math.max(slowestMillis, nowMillis() - inFlight.remove(id));
        if (error == null) {
            acknowledged.set(id);
            succeeded++;
        } else {
            System.out.println("failed " + id + ": " + error);
            failed++;
        }
    }

    private synchronized void printSecond() {
        long waitingMillis =
                inFlight.isEmpty() ? 0 : nowMillis() - inFlight.firstEntry().getValue();
        System.out.printf(
                "acknowledged %d failed %d slowest %d waiting %d%n", succeeded, failed, slowestMillis, waitingMillis);
        succeeded = 0;
        failed = 0;
        slowestMillis = 0;
    }

    private synchronized String verify(Properties settings, String topic) {
        BitSet missing = (BitSet) acknowledged.clone();
        BitSet seen = new BitSet();
        int duplicates = 0;
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            List<TopicPartition> partitions = consumer.partitionsFor(topic).stream()
                    .map(partition -> new TopicPartition(topic, partition.partition()))
                    .toList();
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            Map<TopicPartition, Long> ends = consumer.endOffsets(partitions);
            while (partitions.stream().anyMatch(partition -> consumer.position(partition) < ends.get(partition))) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    int id = Integer.parseInt(record.value());
                    duplicates += seen.get(id) ? 1 : 0;
                    seen.set(id);
                }
            }
        }
        missing.andNot(seen);
        return missing.isEmpty() && duplicates == 0
                ? "all " + acknowledged.cardinality() + " acknowledged records were read once"
                : missing.cardinality() + " acknowledged records are missing, and " + duplicates + " are duplicates";
    }

    private static long nowMillis() {
        return System.nanoTime() / 1_000_000;
    }
}
