package io.millrace.benchmarks.paired;

import io.millrace.benchmarks.cluster.PollingThread;
import io.millrace.benchmarks.machine.ThreadUsage;
import io.millrace.benchmarks.servers.BenchUser;
import io.millrace.benchmarks.servers.MillraceCluster;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.IntegerSerializer;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The shares of a broker's busiest threads. A thread with a tenth of the work limits the broker to ten cores. */
@Command(
        name = "bin/bench threads",
        mixinStandardHelpOptions = true,
        description = "Prints the share of a broker's CPU time that the busiest thread of each pool uses, on the"
                + " broker where it is highest. Eight Kafka producers write keyed records of 1 KiB to 100"
                + " partitions, and eight consumers read them. Linux only.")
final class ThreadProfileMain extends PairedBench {
    private static final String TOPIC = "threads";
    private static final int PARTITIONS = 100;
    private static final int CLIENTS = 8;

    @Option(names = "--cores", paramLabel = "N", description = "The cores that each broker assumes. Default: 16.")
    private int cores = 16;

    @Option(names = "--warm-up", paramLabel = "N", description = "Seconds of load before the runs. Default: 60.")
    private int warmUpSeconds = 60;

    @Option(names = "--secure", description = "Use TLS and authentication.")
    private boolean secure;

    private final LongAdder consumed = new LongAdder();

    private ThreadProfileMain() {}

    public static void main(String[] arguments) {
        System.exit(new CommandLine(new ThreadProfileMain()).execute(arguments));
    }

    @Override
    void measure() throws Exception {
        Path directory = newDirectory();
        MillraceCluster cluster =
                startCluster("-Dmillrace.cleanup-interval=10s -XX:ActiveProcessorCount=" + cores, directory, secure);
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", cluster.bootstrap()));
        if (secure) {
            settings.putAll(new BenchUser(directory).kafkaSettings("bench"));
        }
        try (Admin admin = Admin.create(settings)) {
            var topic = new NewTopic(TOPIC, PARTITIONS, (short) 3)
                    .configs(Map.of("retention.bytes", "" + (16 << 20), "segment.bytes", "" + (16 << 20)));
            admin.createTopics(List.of(topic)).all().get();
        }
        for (int i = 0; i < CLIENTS; i++) {
            startConsumer(settings, i);
        }
        startProducers(settings);
        TimeUnit.SECONDS.sleep(warmUpSeconds);
        for (int run = 1; run <= runs; run++) {
            profile(cluster.pids(), run);
        }
    }

    private void startConsumer(Map<String, Object> settings, int number) {
        var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.assign(IntStream.range(0, PARTITIONS)
                .filter(partition -> partition % CLIENTS == number)
                .mapToObj(partition -> new TopicPartition(TOPIC, partition))
                .toList());
        closeLater(new PollingThread(
                consumer, wait -> consumed.add(consumer.poll(wait).count())));
    }

    /** One thread feeds all producers, so that their connections carry the same load. */
    private void startProducers(Map<String, Object> settings) {
        byte[] value = new byte[1_024];
        var producers = IntStream.range(0, CLIENTS)
                .mapToObj(i -> new KafkaProducer<>(settings, new IntegerSerializer(), new ByteArraySerializer()))
                .toList();
        closeLater(new PollingThread(() -> producers.forEach(producer -> producer.close(Duration.ZERO)), wait -> {
            for (var producer : producers) {
                var _ = producer.send(
                        new ProducerRecord<>(TOPIC, ThreadLocalRandom.current().nextInt(), value));
            }
        }));
    }

    private void profile(List<Long> pids, int run) throws Exception {
        List<ThreadUsage> before = new ArrayList<>();
        for (long pid : pids) {
            before.add(ThreadUsage.of(pid));
        }
        consumed.reset();
        TimeUnit.SECONDS.sleep(seconds);
        samples().add(TOPIC, "consumed records/s", "millrace", run, consumed.doubleValue() / seconds);
        Map<String, Double> pools = new TreeMap<>();
        for (int i = 0; i < pids.size(); i++) {
            ThreadUsage.of(pids.get(i))
                    .busiestPercentSince(before.get(i))
                    .forEach((pool, percent) -> pools.merge(pool, percent, Math::max));
        }
        pools.values().removeIf(percent -> percent < 0.5);
        pools.forEach((pool, percent) -> samples().add(TOPIC, pool + " %", "millrace", run, percent));
    }
}
