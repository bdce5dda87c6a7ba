package io.millrace.samples;

import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.SendResult;
import io.millrace.protocol.TopicPartition;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;

/** Helpers shared by all samples. */
public final class Sample {
    private Sample() {}

    public static void run(String[] args, Consumer<MillraceClient> sample) {
        try (MillraceClient client =
                MillraceClient.builder().bootstrap(bootstrap(args)).build()) {
            sample.accept(client);
        }
    }

    /**
     * Returns the bootstrap addresses: the first argument, else {@code MILLRACE_BOOTSTRAP}, else the first quickstart
     * broker.
     */
    public static String bootstrap(String[] args) {
        return args.length > 0 ? args[0] : System.getenv().getOrDefault("MILLRACE_BOOTSTRAP", "localhost:9092");
    }

    /** Creates the topic unless it exists. Records from earlier runs are kept. */
    public static void createTopic(MillraceClient client, String name, int partitions) {
        try {
            client.admin().createTopic(name, partitions, Admin.REPLICATION_FACTOR_DEFAULT);
        } catch (MillraceException e) {
            if (e.errorCode() != ErrorCode.TOPIC_ALREADY_EXISTS) {
                throw e;
            }
        }
    }

    /** Sends the records and waits until all are acknowledged. */
    public static void write(MillraceClient client, List<ProducerRecord> records) {
        try (Producer producer = client.newProducer()) {
            producer.sendBatch(records)
                    .join()
                    .forEach(result -> require(result instanceof SendResult.Written, "all records are written"));
        }
    }

    public static long endOffset(MillraceClient client, String topic, int partition) {
        return client.reader(topic, partition).offsets().join().latest();
    }

    /** Reads partition 0 from an offset, and waits until it has at least that many values. */
    public static List<String> readValues(MillraceClient client, String topic, long offset, int count) {
        List<String> values = new ArrayList<>();
        try (var consumer = client.newConsumer()) {
            TopicPartition partition = new TopicPartition(topic, 0);
            consumer.assign(List.of(partition));
            consumer.seek(partition, offset);
            while (values.size() < count) {
                for (ConsumerRecord record : consumer.poll(Duration.ofSeconds(1))) {
                    values.add(Objects.requireNonNull(record.value()).toUtf8());
                }
            }
        }
        return values;
    }

    /** Throws if the condition is false, which ends the sample with exit status 1. */
    public static void require(boolean condition, String description) {
        if (!condition) {
            throw new IllegalStateException("check failed: " + description);
        }
    }
}
