package io.millrace.samples.serialization;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.RecordDeserializationException;
import io.millrace.client.consumer.TypedConsumer;
import io.millrace.client.consumer.TypedRecord;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.TypedProducer;
import io.millrace.client.serialization.JsonSerde;
import io.millrace.client.serialization.Serde;
import io.millrace.client.serialization.Serdes;
import io.millrace.protocol.Bytes;
import io.millrace.samples.Sample;
import java.time.Duration;

/** A sample that writes and reads string keys with JSON values, and skips a record that is not valid JSON. */
public final class TypedSample {
    private static final String TOPIC = "sample-typed";

    record Order(String id, String item, int quantity) {}

    private TypedSample() {}

    public static void main(String[] args) {
        Sample.run(args, TypedSample::run);
    }

    private static void run(MillraceClient client) {
        Sample.createTopic(client, TOPIC, 1);
        Serde<Order> json = JsonSerde.of(Order.class);
        Order last = new Order("o-" + System.currentTimeMillis(), "pears", 5);

        try (TypedProducer<String, Order> producer = client.newProducer(Serdes.string(), json)) {
            producer.send(TOPIC, "o-1", new Order("o-1", "apples", 2)).join();
            producer.unwrap().sendSync(ProducerRecord.of(TOPIC, Bytes.utf8("this is not JSON")));
            producer.send(TOPIC, last.id(), last).join();
        }

        ConsumerSettings settings = ConsumerSettings.DEFAULT.withGroup("sample-typed");
        try (TypedConsumer<String, Order> consumer = client.newConsumer(settings, Serdes.string(), json)) {
            consumer.subscribe(TOPIC);
            boolean done = false;
            int skipped = 0;
            while (!done) {
                try {
                    for (TypedRecord<String, Order> record : consumer.poll(Duration.ofSeconds(1))) {
                        System.out.println(record.key() + ": " + record.value());
                        done |= last.equals(record.value());
                    }
                } catch (RecordDeserializationException e) {
                    // The consumer stays at this record until the application decides to skip it.
                    ConsumerRecord malformed = e.record();
                    System.out.println("Skipping offset " + malformed.offset() + " of " + malformed.topicPartition());
                    consumer.seek(malformed.topicPartition(), malformed.offset() + 1);
                    skipped++;
                }
            }
            Sample.require(skipped > 0, "the malformed record is reported");
        }
    }
}
