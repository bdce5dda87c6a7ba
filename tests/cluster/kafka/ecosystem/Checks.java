import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Functions for the Java applications of .ci/kafka-ecosystem, which also limits their total time. */
final class Checks {
    interface Check {
        void run() throws Exception;
    }

    /** Exits after the check, even if a framework's threads are still running. */
    static void runAndExit(Check check) {
        try {
            check.run();
            System.exit(0);
        } catch (Exception | AssertionError e) {
            e.printStackTrace();
            System.exit(1);
        }
    }

    static Map<String, Object> config(String bootstrap) {
        return new HashMap<>(Map.of(
                "bootstrap.servers", bootstrap,
                "key.serializer", StringSerializer.class,
                "value.serializer", StringSerializer.class,
                "key.deserializer", StringDeserializer.class,
                "value.deserializer", StringDeserializer.class,
                "auto.offset.reset", "earliest",
                "isolation.level", "read_committed"));
    }

    static NewTopic topic(String name, int partitions) {
        return new NewTopic(name, Optional.of(partitions), Optional.empty());
    }

    /** Returns the records up to the last stable offsets, or none if the topic does not exist. */
    static List<ConsumerRecord<String, String>> records(String bootstrap, String topic) {
        var config = config(bootstrap);
        config.put("allow.auto.create.topics", false);
        var records = new ArrayList<ConsumerRecord<String, String>>();
        try (var consumer = new KafkaConsumer<String, String>(config)) {
            consumer.assign(consumer.partitionsFor(topic).stream()
                    .map(info -> new TopicPartition(topic, info.partition()))
                    .toList());
            consumer.endOffsets(consumer.assignment()).forEach((partition, end) -> {
                while (consumer.position(partition) < end) {
                    consumer.poll(Duration.ofMillis(100)).forEach(records::add);
                }
            });
        }
        return records;
    }

    static List<Integer> sortedNumbers(String bootstrap, String topic) {
        return records(bootstrap, topic).stream().map(record -> Integer.valueOf(record.value())).sorted().toList();
    }

    static long committedSum(Admin admin, String group) throws Exception {
        return admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().values().stream()
                .mapToLong(OffsetAndMetadata::offset)
                .sum();
    }

    /** Waits for the expected value. Failed admin requests are repeated. */
    static <T> void await(String what, T expected, Callable<T> query) throws Exception {
        long start = System.nanoTime();
        Object actual;
        do {
            try {
                actual = query.call();
            } catch (ExecutionException e) {
                actual = e;
            }
            if (expected.equals(actual)) {
                System.out.println("ok: " + what);
                return;
            }
            Thread.sleep(200);
        } while (System.nanoTime() - start < Duration.ofMinutes(4).toNanos());
        throw new AssertionError("Timed out waiting for " + what + ": got " + actual + ", expected " + expected);
    }
}
