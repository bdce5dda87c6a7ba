package io.millrace.cli.training;

import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.security.scram.ScramLoginModule;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The Kafka protocol's part of the training: an idempotent producer, and a consumer group that follows it. */
final class KafkaWorkload {
    private static final int BURSTS = 300;
    private static final int BURST_RECORDS = 10;
    private static final String VALUE = "x".repeat(250);
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    private KafkaWorkload() {}

    static void run(TrainingLayout layout, String topic) throws Exception {
        Map<String, Object> producing = settings(layout, Map.of("linger.ms", 0));
        Map<String, Object> consuming = settings(layout, Map.of("group.id", "kafka", "auto.offset.reset", "earliest"));
        try (var producer = new KafkaProducer<>(producing, new StringSerializer(), new StringSerializer());
                var consumer = new KafkaConsumer<>(consuming, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            Rounds.run(1, BURSTS, number -> {
                for (int i = 0; i < BURST_RECORDS; i++) {
                    var _ = producer.send(new ProducerRecord<>(topic, "key-" + number + i, VALUE));
                }
                for (int missing = BURST_RECORDS; missing > 0; ) {
                    int received = consumer.poll(TIMEOUT).count();
                    if (received == 0) {
                        throw new TimeoutException("Kafka's consumer has received no record");
                    }
                    missing -= received;
                }
                consumer.commitAsync();
            });
        }
    }

    private static Map<String, Object> settings(TrainingLayout layout, Map<String, Object> own) throws IOException {
        Map<String, Object> all = new HashMap<>(own);
        all.put("bootstrap.servers", layout.bootstrap());
        all.put("security.protocol", "SASL_SSL");
        all.put("ssl.truststore.type", "PEM");
        all.put("ssl.truststore.location", layout.caFile().toString());
        all.put("sasl.mechanism", "SCRAM-SHA-512");
        all.put(
                "sasl.jaas.config",
                "%s required username=\"%s\" password=\"%s\";"
                        .formatted(ScramLoginModule.class.getName(), TrainingLayout.USER, layout.password()));
        return all;
    }
}
