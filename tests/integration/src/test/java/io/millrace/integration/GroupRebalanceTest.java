package io.millrace.integration;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.GroupSettings;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.testing.Await;
import io.millrace.testkit.EmbeddedCluster;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests polling consumers together with the brokers' group coordinators. */
@Timeout(180)
@Tag("slow")
class GroupRebalanceTest {
    private static final String TOPIC = "orders";
    private static final int PARTITIONS = 6;

    /** A member that polls until it is stopped, and then leaves the group gracefully. */
    private static final class Member implements Runnable {
        final CountDownLatch hasPartitions = new CountDownLatch(1);
        private final MillraceClient client;
        private final Map<TopicPartition, List<Long>> handled;
        private volatile boolean stopped;

        Member(MillraceClient client, Map<TopicPartition, List<Long>> handled) {
            this.client = client;
            this.handled = handled;
        }

        @Override
        public void run() {
            try (Consumer consumer =
                    client.newConsumer(ConsumerSettings.DEFAULT.withGroup(GroupSettings.of("readers")))) {
                consumer.subscribe(List.of(TOPIC));
                while (!stopped) {
                    for (ConsumerRecord record : consumer.poll(Duration.ofMillis(100))) {
                        handled.computeIfAbsent(
                                        record.topicPartition(), p -> Collections.synchronizedList(new ArrayList<>()))
                                .add(record.offset());
                    }
                    if (!consumer.assignment().isEmpty()) {
                        hasPartitions.countDown();
                    }
                }
            }
        }
    }

    @Test
    void recordsAreHandledOnceAndInOrderAcrossGracefulRebalances() throws Exception {
        Map<TopicPartition, List<Long>> handled = new ConcurrentHashMap<>();
        ExecutorService threads = Executors.newCachedThreadPool();
        try (EmbeddedCluster cluster = EmbeddedCluster.start(1);
                MillraceClient client = cluster.client()) {
            client.admin().createTopic(TOPIC, PARTITIONS, 1);
            Member first = new Member(client, handled);
            Member second = new Member(client, handled);
            Member third = new Member(client, handled);
            Future<?> firstEnds = threads.submit(first);
            first.hasPartitions.await();
            int sent = produce(client, 300);
            Future<?> secondEnds = threads.submit(second);
            second.hasPartitions.await();
            sent += produce(client, 300);
            Future<?> thirdEnds = threads.submit(third);
            third.hasPartitions.await();
            sent += produce(client, 300);
            first.stopped = true;
            firstEnds.get();
            sent += produce(client, 300);
            second.stopped = true;
            secondEnds.get();
            sent += produce(client, 300);
            long total = sent;
            Await.until("all records are handled", () -> count(handled) >= total);
            third.stopped = true;
            thirdEnds.get();

            assertThat(handled).hasSize(PARTITIONS);
            handled.forEach((partition, offsets) -> {
                for (int i = 0; i < offsets.size(); i++) {
                    assertThat(offsets.get(i)).as(partition.toString()).isEqualTo(i);
                }
            });
            assertThat(count(handled)).isEqualTo(sent);
            assertThat(client.admin().describeGroup("readers").partitions())
                    .hasSize(PARTITIONS)
                    .allMatch(partition -> partition.lag().orElseThrow() == 0);
        } finally {
            threads.shutdownNow();
        }
    }

    private static int count(Map<TopicPartition, List<Long>> handled) {
        return handled.values().stream().mapToInt(List::size).sum();
    }

    private static int produce(MillraceClient client, int count) {
        try (Producer producer = client.newProducer()) {
            for (int i = 0; i < count; i++) {
                var _ = producer.send(ProducerRecord.of(TOPIC, Bytes.utf8("k" + i), Bytes.utf8("v" + i)));
            }
        }
        return count;
    }
}
