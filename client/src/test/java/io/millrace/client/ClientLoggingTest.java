package io.millrace.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.testing.Await;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Handler;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import java.util.logging.StreamHandler;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests that an operator can see in the log why a consumer gets no records, or not all of them. */
class ClientLoggingTest {
    private static final Logger ROOT = Logger.getLogger("io.millrace.client");

    private final ClientFixture fixture = new ClientFixture();
    private final List<String> lines = new CopyOnWriteArrayList<>();
    private final Handler recorder = new StreamHandler() {
        @Override
        public synchronized void publish(LogRecord record) {
            lines.add(record.getLevel() + " " + record.getMessage());
        }
    };
    private final Consumer consumer = fixture.client.newConsumer(ConsumerSettings.DEFAULT.withGroup("billing"));

    @BeforeEach
    void start() {
        ROOT.addHandler(recorder);
        fixture.cluster.createTopic("orders", 2);
    }

    @AfterEach
    void stop() {
        ROOT.removeHandler(recorder);
        fixture.close();
    }

    @Test
    void skippedRecordsAreCounted() {
        var record = ProducerRecord.of("orders", Bytes.utf8("x")).withPartition(0);
        fixture.client
                .newProducer()
                .sendBatch(Collections.nCopies(1_000, record))
                .join();
        fixture.cluster.truncatePrefix("orders", 0, 900);
        consumer.assign(consumer.partitionsOf("orders"));
        consumer.seek(new TopicPartition("orders", 0), 0);

        pollUntilLogged("WARNING Reset orders-0 from offset 0 to 900 .* skips 900 offsets.*");
    }

    @Test
    void misspeltTopicIsNamed() {
        consumer.subscribe(List.of("orders", "odrers"));

        pollUntilLogged("WARNING .* topic 'odrers', which does not exist.*");
    }

    @Test
    void assignmentsAndAnOverrunPollIntervalAreLogged() {
        consumer.subscribe("orders");
        pollUntilLogged("INFO Assigned .*orders-0.* in group billing");

        fixture.timers.advance(Duration.ofMinutes(6));
        // Another member ends the long poll of the heartbeat, which checks the interval.
        fixture.client
                .newConsumer(ConsumerSettings.DEFAULT.withGroup("billing"))
                .subscribe("orders");

        Await.until("the overrun is logged", () -> isLogged("WARNING Leaving group billing.*maxPollInterval.*"));
        pollUntilLogged("WARNING Lost .*orders-0.*");
    }

    @Test
    void outageIsLoggedWithoutFlooding() {
        consumer.partitionsOf("orders");
        fixture.cluster.close();

        assertThatThrownBy(() -> fixture.client.admin().describeTopic("orders")).hasMessageContaining("gave up after");

        assertThat(lines)
                .filteredOn(line -> line.startsWith("WARNING A broker is unavailable"))
                .hasSizeBetween(3, 6);
    }

    private void pollUntilLogged(String pattern) {
        Await.until("the log has " + pattern, () -> {
            consumer.poll(Duration.ofMillis(1));
            return isLogged(pattern);
        });
    }

    private boolean isLogged(String pattern) {
        return lines.stream().anyMatch(line -> line.matches(pattern));
    }
}
