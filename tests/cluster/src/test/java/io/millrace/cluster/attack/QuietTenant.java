package io.millrace.cluster.attack;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.TransactionalProducer;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.client.queue.QueueMessage;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.testing.Await;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * The applications that the user {@code bob} starts while another tenant fills the limits. Unlike the {@link
 * Bystander}, each of them needs new state of every kind. Their clients have the default timeouts.
 */
final class QuietTenant {
    private static final List<String> VALUES = List.of("idempotent", "transactional", "scheduled");
    private static final Duration POLL = Duration.ofMillis(100);

    private final Supplier<MillraceClient> clients;
    private final int replicas;

    /** The name of each application's topic, groups and transactional id. */
    private final List<String> names = new ArrayList<>();

    QuietTenant(Supplier<MillraceClient> clients, int replicas) {
        this.clients = clients;
        this.replicas = replicas;
    }

    /** Uses a new connection, topic, producer, transaction, scheduled message, consumer group and share group. */
    void startApplication() {
        String name = "bob.application" + names.size();
        try (MillraceClient bob = clients.get()) {
            bob.admin().createTopic(name, 1, replicas);
            try (Producer producer = bob.newProducer()) {
                producer.sendSync(record(name, 0));
            }
            try (TransactionalProducer producer = bob.transactionalProducer(name)) {
                producer.initTransactions();
                producer.inTransaction(transaction -> transaction.sendSync(record(name, 1)));
            }
            bob.scheduler().schedule(record(name, 2), Duration.ofMillis(1)).join();
            try (Consumer consumer = bob.newConsumer(ConsumerSettings.DEFAULT.withGroup(name))) {
                consumer.subscribe(name);
                assertReadsAllValues(consumer);
                consumer.commitSync();
            }
            try (QueueConsumer queue = bob.queue(name + ".queue", name)) {
                List<QueueMessage> received = queue.receive(1, Await.TIMEOUT);
                assertThat(received).as("the messages of bob's new share group").hasSize(1);
                received.get(0).ack().join();
            }
        }
        names.add(name);
    }

    /** Checks the records and the committed offsets of all applications. */
    void assertDataIsIntact() {
        try (MillraceClient bob = clients.get()) {
            for (String name : names) {
                List<TopicPartition> partition = List.of(new TopicPartition(name, 0));
                try (Consumer consumer = bob.newConsumer(ConsumerSettings.DEFAULT.withGroup(name))) {
                    assertThat(consumer.committed(partition)).as(name).hasSize(1);
                }
                try (Consumer consumer = bob.newConsumer()) {
                    consumer.assign(partition);
                    assertReadsAllValues(consumer);
                }
            }
        }
    }

    private static void assertReadsAllValues(Consumer consumer) {
        List<Bytes> values = new ArrayList<>();
        Await.until("the quiet tenant has read its records", () -> {
            consumer.poll(POLL).forEach(record -> values.add(record.value()));
            return values.size() >= VALUES.size();
        });
        assertThat(values).map(Bytes::toUtf8).isEqualTo(VALUES);
    }

    private static ProducerRecord record(String topic, int value) {
        return ProducerRecord.of(topic, Bytes.utf8(VALUES.get(value)));
    }
}
