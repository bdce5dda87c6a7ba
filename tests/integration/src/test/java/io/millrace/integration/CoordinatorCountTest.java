package io.millrace.integration;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.broker.Broker;
import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.TransactionalProducer;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.node.config.SettingsLoader;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.ListTransactionsRequest;
import io.millrace.protocol.v1.TransactionServiceGrpc;
import io.millrace.testing.Await;
import io.millrace.testing.ClusterLayout;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests three embedded brokers that never agree on {@code cluster.coordinators}. */
@Tag("slow")
@Tag("full")
class CoordinatorCountTest {
    private static final List<String> NAMES = List.of("a", "b", "c", "d", "e", "f");

    private final ClusterLayout layout = new ClusterLayout(3);
    private final List<Broker> brokers = new ArrayList<>();

    @AfterEach
    void close() {
        stopBrokers();
        layout.close();
    }

    @Test
    void countOfTheTopicOutlastsTheSettings(@TempDir Path directory) throws IOException {
        startBrokers(directory, 10, 11, 12);
        try (MillraceClient client = clientOf(1)) {
            for (String name : NAMES) {
                client.admin().createTopic(name, 1, 3);
                writeTransaction(client, name);
                client.scheduler().schedule(record(name), Duration.ofDays(1)).join();
                try (Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT.withGroup(name))) {
                    consumer.assign(List.of(new TopicPartition(name, 0)));
                    consumer.commitSync(Map.of(new TopicPartition(name, 0), new OffsetAndMetadata(1)));
                }
            }
        }
        stopBrokers();

        startBrokers(directory, 3, 4, 5);
        try (MillraceClient client = clientOf(2)) {
            NAMES.forEach(name -> checkState(client, name));
            assertThat(client.admin().listGroups()).hasSameSizeAs(NAMES);
            assertThat(client.call(
                                    TransactionServiceGrpc.getListTransactionsMethod(),
                                    ListTransactionsRequest.getDefaultInstance())
                            .getTransactionsList())
                    .hasSameSizeAs(NAMES);
            assertThat(client.queueAdmin().listGroups()).hasSameSizeAs(NAMES);

            assertThat(List.of(TopicName.GROUPS, TopicName.TRANSACTIONS, TopicName.SCHEDULER))
                    .allSatisfy(topic -> assertThat(count(client, topic)).isBetween(10, 12));
            assertThat(count(client, TopicName.SHARES)).isBetween(3, 5);
            assertThat(metrics())
                    .as("limits do not depend on the count")
                    .contains("\"share_tracked_messages\"} 200000");
        }
    }

    private static void checkState(MillraceClient client, String name) {
        try (Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT.withGroup(name))) {
            assertThat(consumer.committed(List.of(new TopicPartition(name, 0))).values())
                    .containsExactly(new OffsetAndMetadata(1));
        }
        assertThat(client.scheduler().list(name, 10)).hasSize(1);
        writeTransaction(client, name);
        client.scheduler().schedule(record(name), Duration.ofMillis(1)).join();
        try (QueueConsumer queue = client.queue("queue-" + name, name)) {
            // These are the records of both transactions, and the message that is due.
            for (int i = 0; i < 3; i++) {
                queue.receive(1, Duration.ofMinutes(1)).get(0).ack().join();
            }
        }
    }

    private static void writeTransaction(MillraceClient client, String name) {
        try (TransactionalProducer producer = client.transactionalProducer(name)) {
            producer.inTransaction(transaction -> transaction.send(record(name)).join());
        }
    }

    private static ProducerRecord record(String topic) {
        return ProducerRecord.of(topic, Bytes.utf8("value"));
    }

    private static int count(MillraceClient client, String topic) {
        return client.admin().describeTopic(topic).partitions().size();
    }

    /** Returns the limits that the brokers report as metrics. */
    private String metrics() throws IOException {
        StringBuilder limits = new StringBuilder();
        for (int id : layout.ids()) {
            URI uri = URI.create("http://" + ClusterLayout.HOST + ":" + layout.httpPort(id) + "/metrics");
            try (InputStream page = uri.toURL().openStream()) {
                new String(page.readAllBytes(), UTF_8)
                        .lines()
                        .filter(line -> line.startsWith("millrace_capacity_limit"))
                        .forEach(limits::append);
            }
        }
        return limits.toString();
    }

    private MillraceClient clientOf(int id) {
        return MillraceClient.builder()
                .bootstrap(ClusterLayout.HOST + ":" + layout.clientPort(id))
                .build();
    }

    private void startBrokers(Path directory, int... coordinators) {
        for (int id : layout.ids()) {
            Map<String, String> settings = new HashMap<>(layout.settings(id, directory.resolve("broker-" + id)));
            settings.put("millrace.cluster.bootstrap-delay", "0");
            settings.put("millrace.cluster.coordinators", Integer.toString(coordinators[id - 1]));
            brokers.add(Broker.start(SettingsLoader.load(Optional.empty(), Map.of(), settings)));
        }
        Await.until(
                "all brokers are ready",
                () -> brokers.stream()
                        .allMatch(broker ->
                                broker.whenReady().toCompletableFuture().isDone()));
    }

    private void stopBrokers() {
        brokers.parallelStream().forEach(Broker::close);
        brokers.clear();
    }
}
