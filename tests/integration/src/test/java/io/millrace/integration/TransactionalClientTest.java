package io.millrace.integration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.GroupSettings;
import io.millrace.client.consumer.IsolationLevel;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.TransactionSettings;
import io.millrace.client.producer.TransactionalProcessor;
import io.millrace.client.producer.TransactionalProducer;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.testkit.EmbeddedCluster;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the Java client's transactions against a real broker. */
@Tag("slow")
@Timeout(120)
class TransactionalClientTest {
    private static final EmbeddedCluster CLUSTER = EmbeddedCluster.start(1, Map.of());
    private static final Duration POLL = Duration.ofMillis(10);

    private final MillraceClient client = CLUSTER.client();
    private final ExecutorService threads = Executors.newCachedThreadPool();

    @AfterEach
    void closeClient() {
        threads.shutdownNow();
        client.close();
    }

    @AfterAll
    static void stopCluster() {
        CLUSTER.close();
    }

    private static void send(Producer producer, String topic, int partition, String value) {
        producer.sendSync(ProducerRecord.of(topic, Bytes.utf8(value)).withPartition(partition));
    }

    private static String valueOf(ConsumerRecord record) {
        return Objects.requireNonNull(record.value()).toUtf8();
    }

    /** Reads partition 0 until its lag is 0. */
    private List<String> read(String topic, IsolationLevel level) {
        TopicPartition partition = new TopicPartition(topic, 0);
        List<String> values = new ArrayList<>();
        try (Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT.withIsolationLevel(level))) {
            consumer.assign(List.of(partition));
            while (consumer.lag(partition).orElse(1) > 0) {
                consumer.poll(POLL).forEach(record -> values.add(valueOf(record)));
            }
        }
        return values;
    }

    @Test
    void openAndFencedTransactionsAreInvisible() {
        client.admin().createTopic("fenced", 1, 1);
        TransactionalProducer zombie = client.transactionalProducer("fenced");
        zombie.inTransaction(transaction -> send(transaction, "fenced", 0, "first"));
        zombie.beginTransaction();
        send(zombie, "fenced", 0, "open");
        assertThat(read("fenced", IsolationLevel.READ_COMMITTED)).containsExactly("first");
        assertThat(read("fenced", IsolationLevel.READ_UNCOMMITTED)).containsExactly("first", "open");

        client.transactionalProducer("fenced").inTransaction(transaction -> send(transaction, "fenced", 0, "last"));
        assertThatThrownBy(zombie::commitTransaction)
                .isInstanceOfSatisfying(
                        MillraceException.class, e -> assertThat(e.errorCode()).isEqualTo(ErrorCode.PRODUCER_FENCED));
        assertThat(read("fenced", IsolationLevel.READ_COMMITTED)).containsExactly("first", "last");
    }

    @Test
    void producerContinuesAfterATimeout() {
        client.admin().createTopic("slow", 1, 1);
        TransactionalProducer producer =
                client.transactionalProducer("slow", TransactionSettings.DEFAULT.withTimeout(Duration.ofMillis(200)));
        assertThatThrownBy(() -> producer.inTransaction(transaction -> {
                    while (true) {
                        send(transaction, "slow", 0, "late");
                    }
                }))
                .isInstanceOfSatisfying(
                        MillraceException.class,
                        e -> assertThat(e.errorCode()).isEqualTo(ErrorCode.TRANSACTION_ABORTED))
                .hasNoSuppressedExceptions();
        for (boolean committed = false; !committed; ) {
            try {
                producer.inTransaction(transaction -> send(transaction, "slow", 0, "next"));
                committed = true;
            } catch (MillraceException e) { // On a slow machine, this transaction times out too.
                assertThat(e.errorCode()).isIn(ErrorCode.TRANSACTION_ABORTED, ErrorCode.TRANSACTION_ABORTABLE);
            }
        }
        assertThat(read("slow", IsolationLevel.READ_COMMITTED)).containsExactly("next");
    }

    @Test
    void processorsCopyEachRecordOnceAcrossARebalance() {
        client.admin().createTopic("in", 2, 1);
        client.admin().createTopic("out", 1, 1);
        List<String> values = IntStream.range(0, 20).mapToObj(i -> "v" + i).toList();
        TransactionalProducer source = client.transactionalProducer("source");
        source.inTransaction(
                transaction -> IntStream.range(0, 20).forEach(i -> send(transaction, "in", i % 2, values.get(i))));
        source.beginTransaction();
        send(source, "in", 0, "aborted");
        source.abortTransaction();
        ConsumerSettings settings = ConsumerSettings.DEFAULT.withPollRecordsMax(3);
        GroupSettings group = GroupSettings.of("copy");

        // The first processor stalls in a transaction until it has lost its partitions to the second.
        CompletableFuture<ConsumerRecord> stalled = new CompletableFuture<>();
        CompletableFuture<Boolean> takenOver = new CompletableFuture<>();
        AtomicInteger handled = new AtomicInteger();
        TransactionalProcessor.Handler copy = (records, transaction) -> records.forEach(record -> {
            handled.incrementAndGet();
            send(transaction, "out", 0, valueOf(record));
        });
        TransactionalProcessor first = client.transactionalProcessor(
                "copy-1", settings.withGroup(group.withMaxPollInterval(Duration.ofSeconds(1))), List.of("in"));
        TransactionalProcessor second =
                client.transactionalProcessor("copy-2", settings.withGroup(group), List.of("in"));
        CompletableFuture<Void> firstRun = CompletableFuture.runAsync(
                () -> first.run((records, transaction) -> {
                    copy.process(records, transaction);
                    stalled.complete(records.get(0));
                    takenOver.join();
                }),
                threads);
        CompletableFuture.anyOf(stalled, firstRun).join();
        CompletableFuture<Void> secondRun = CompletableFuture.runAsync(
                () -> second.run((records, transaction) -> {
                    copy.process(records, transaction);
                    if (records.stream().anyMatch(record -> valueOf(record).equals(valueOf(stalled.join())))) {
                        takenOver.complete(true);
                    }
                }),
                threads);

        // The offsets pass the markers and the aborted record.
        Consumer observer = client.newConsumer(settings.withGroup(group));
        Map<TopicPartition, OffsetAndMetadata> end = Map.of(
                new TopicPartition("in", 0),
                new OffsetAndMetadata(13),
                new TopicPartition("in", 1),
                new OffsetAndMetadata(11));
        while (!observer.committed(end.keySet()).equals(end) && !firstRun.isDone() && !secondRun.isDone()) {
            observer.poll(POLL);
        }
        takenOver.complete(true);
        first.close();
        second.close();
        CompletableFuture.allOf(firstRun, secondRun).join();
        assertThat(read("out", IsolationLevel.READ_COMMITTED)).containsExactlyInAnyOrderElementsOf(values);
        assertThat(handled).hasValueGreaterThan(values.size());
    }
}
