package io.millrace.broker.listener.kafka.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.broker.TestBroker;
import io.millrace.testing.Await;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
@Tag("full")
class ManyTopicsTest {

    private static final List<String> NAMES =
            IntStream.range(0, 1_100).mapToObj(number -> "many-" + number).toList();

    /** The deletion arrives while the restarted broker is still opening its replicas. */
    @Test
    void topicsOfOneRequestSurviveARestartAndAreDeletedWithTheirFiles(@TempDir Path directory) throws Exception {
        Map<String, String> filesAtOnce = Map.of("millrace.passivation.eager-partitions", "2000");
        try (TestBroker broker = TestBroker.start(directory, filesAtOnce);
                Admin admin = Admin.create(settings(broker))) {
            admin.createTopics(NAMES.stream()
                            .map(name -> new NewTopic(name, 1, (short) 1))
                            .toList())
                    .all()
                    .get();
            assertThat(write(broker)).isZero();
            Await.untilAsserted(() -> assertThat(replicas(broker)).hasSizeGreaterThan(NAMES.size()));
        }
        try (TestBroker broker = TestBroker.start(directory, Map.of());
                Admin admin = Admin.create(settings(broker))) {
            assertThat(write(broker)).isEqualTo(1);

            admin.deleteTopics(NAMES).all().get();

            assertThat(admin.listTopics().names().get()).isEmpty();
            Await.untilAsserted(() -> assertThat(replicas(broker)).noneMatch(name -> name.startsWith("many-")));
        }
    }

    private static String[] replicas(TestBroker broker) {
        return broker.settings().dataDir().resolve("replicas").toFile().list();
    }

    /** Writes to the oldest topic, and returns the offset. */
    private static long write(TestBroker broker) throws Exception {
        try (var producer = new KafkaProducer<>(settings(broker), new StringSerializer(), new StringSerializer())) {
            return producer.send(new ProducerRecord<>(NAMES.get(0), "value"))
                    .get()
                    .offset();
        }
    }

    private static Map<String, Object> settings(TestBroker broker) {
        return Map.of("bootstrap.servers", "127.0.0.1:" + broker.clientPort());
    }
}
