package io.millrace.samples.producer;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerHooks;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.protocol.Bytes;
import io.millrace.samples.Sample;
import java.util.Set;
import java.util.TreeSet;

/** A sample of the four ways to choose a record's partition. */
public final class PartitionersSample {
    private static final String TOPIC = "sample-partitioners";
    private static final int PARTITIONS = 4;

    private PartitionersSample() {}

    public static void main(String[] args) {
        Sample.run(args, PartitionersSample::run);
    }

    private static void run(MillraceClient client) {
        Sample.createTopic(client, TOPIC, PARTITIONS);
        try (Producer producer = client.newProducer()) {
            int explicit = producer.sendSync(recordWithoutKey("anything").withPartition(3))
                    .partition();
            System.out.println("explicit partition: " + explicit);
            Sample.require(explicit == 3, "a record goes to its explicit partition");

            // The key hash is the same as Kafka's (murmur2), so keys keep their partitions after a migration.
            ProducerRecord keyed = ProducerRecord.of(TOPIC, Bytes.utf8("customer-7"), Bytes.utf8("order"));
            int first = producer.sendSync(keyed).partition();
            int second = producer.sendSync(keyed).partition();
            System.out.println("by key hash: " + first + ", and again " + second);
            Sample.require(first == second, "records with the same key go to the same partition");

            // Records without a key go to one partition until they fill a batch, and then to the next.
            Set<Integer> used = new TreeSet<>();
            for (int i = 0; i < PARTITIONS; i++) {
                used.add(
                        producer.sendSync(recordWithoutKey("x".repeat(600_000))).partition());
            }
            System.out.println("without a key: " + used);
            Sample.require(used.size() == PARTITIONS, "records without a key are spread across all partitions");
        }

        ProducerHooks byLength = ProducerHooks.NONE.withPartitioner((record, partitions) -> {
            Bytes value = record.value();
            return value == null ? 0 : value.size() % partitions;
        });
        try (Producer producer = client.newProducer(ProducerSettings.DEFAULT.withHooks(byLength))) {
            int chosen = producer.sendSync(recordWithoutKey("12345")).partition();
            System.out.println("custom partitioner: " + chosen);
            Sample.require(chosen == 5 % PARTITIONS, "the custom partitioner is used");
        }
    }

    private static ProducerRecord recordWithoutKey(String value) {
        return ProducerRecord.of(TOPIC, Bytes.utf8(value));
    }
}
