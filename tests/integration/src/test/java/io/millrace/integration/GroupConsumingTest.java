package io.millrace.integration;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.GroupSettings;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.consumer.WorkerSettings;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.testing.Await;
import io.millrace.testkit.EmbeddedCluster;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests group consumers with worker threads against real brokers. */
@Tag("slow")
class GroupConsumingTest {
    private static final String TOPIC = "orders";
    private static final int PARTITIONS = 6;

    /** A group member and its running {@code forEach} loop. */
    private record Member(Consumer consumer, CompletableFuture<Void> running) {
        void leave() {
            consumer.close();
            running.join();
        }
    }

    /** The offsets of each partition, in the order in which any member handled them. */
    private final Map<TopicPartition, ConcurrentLinkedQueue<Long>> handled = new ConcurrentHashMap<>();

    /** Separate from the common pool, which the brokers need. */
    private final ExecutorService threads = Executors.newCachedThreadPool();

    private final Set<String> values = ConcurrentHashMap.newKeySet();

    @AfterEach
    void stopThreads() {
        threads.shutdownNow();
    }

    private Member join(MillraceClient client) {
        Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT.withGroup(
                GroupSettings.of("workers").withAutoCommitInterval(Duration.ofMillis(100))));
        consumer.subscribe(List.of(TOPIC));
        return new Member(
                consumer,
                CompletableFuture.runAsync(
                        () -> consumer.forEach(WorkerSettings.DEFAULT.withWorkers(2), record -> {
                            handled.computeIfAbsent(record.topicPartition(), p -> new ConcurrentLinkedQueue<>())
                                    .add(record.offset());
                            values.add(Objects.requireNonNull(record.value()).toUtf8());
                        }),
                        threads));
    }

    private static void produce(Producer producer, int from, int to) {
        IntStream.range(from, to).forEach(i -> {
            var _ = producer.send(
                    ProducerRecord.of(TOPIC, null, Bytes.utf8("v" + i)).withPartition(i % PARTITIONS));
        });
        producer.flush();
    }

    @Test
    void recordsAreHandledOnceAndInOrderWhileMembersJoinAndLeave() {
        try (EmbeddedCluster cluster = EmbeddedCluster.start();
                MillraceClient client = cluster.client();
                Producer producer = client.newProducer()) {
            client.admin().createTopic(TOPIC, PARTITIONS, Admin.REPLICATION_FACTOR_DEFAULT);
            List<Member> members = new ArrayList<>();
            int written = 0;
            for (int round = 0; round < 6; round++) {
                members.add(join(client));
                if (round % 2 == 1) {
                    members.remove(0).leave();
                }
                produce(producer, written, written + 600);
                written += 600;
            }
            int all = written;
            Await.until("all records are handled", () -> values.size() == all);
            members.forEach(Member::leave);
            assertThat(handled).hasSize(PARTITIONS);
            // Graceful rebalances cause no duplicates and no reordering.
            handled.values()
                    .forEach(offsets -> assertThat(offsets)
                            .containsExactlyElementsOf(LongStream.range(0, all / PARTITIONS)
                                    .boxed()
                                    .toList()));
        }
    }

    @Test
    @Tag("full")
    void everyRecordIsHandledDespiteBrokerRestarts() {
        try (EmbeddedCluster cluster = EmbeddedCluster.start(3);
                MillraceClient client = cluster.client();
                Producer producer = client.newProducer()) {
            client.admin().createTopic(TOPIC, PARTITIONS, Admin.REPLICATION_FACTOR_DEFAULT);
            List<Member> members = new ArrayList<>(List.of(join(client), join(client)));
            int written = 0;
            for (int broker = 1; broker <= 3; broker++) {
                produce(producer, written, written + 600);
                cluster.stopBroker(broker);
                produce(producer, written + 600, written + 1_200);
                written += 1_200;
                int all = written;
                Await.until("all records are handled", () -> values.size() == all);
                cluster.startBroker(broker);
            }
            members.forEach(Member::leave);
            int each = written / PARTITIONS;
            handled.values().forEach(offsets -> assertThat(offsets).contains(0L, each - 1L));
            try (Consumer observer = client.newConsumer(ConsumerSettings.DEFAULT.withGroup("workers"))) {
                assertThat(observer.committed(observer.partitionsOf(TOPIC)).values())
                        .hasSize(PARTITIONS)
                        .containsOnly(new OffsetAndMetadata(each));
            }
        }
    }
}
