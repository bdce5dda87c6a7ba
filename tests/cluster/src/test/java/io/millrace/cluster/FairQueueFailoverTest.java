package io.millrace.cluster;

import static io.millrace.cluster.OperatorCalls.transferLeader;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import com.fasterxml.jackson.databind.JsonNode;
import io.millrace.client.MillraceClient;
import io.millrace.testing.Await;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks priorities and fairness with Kafka's clients, behind a large backlog and through a failover. */
@Tag("full")
class FairQueueFailoverTest {
    /** The name of the topic and of the group. */
    private static final String JOBS = "jobs";

    private static final int PARTITIONS = 3;
    private static final int WINDOW = 150_000;
    private static final int BACKLOG = 300_000;
    private static final int SHARE = 2_500;
    private static final String NOISY = "noisy";

    /** The tenant of each message. The index is the message's id, which is also its record key. */
    private final List<String> tenants = new ArrayList<>();

    private final BitSet delivered = new BitSet();
    private final BitSet confirmed = new BitSet();

    @Test
    void urgentMessagesAndOtherTenantsOvertakeABacklog(@TempDir Path directory) throws Exception {
        try (var cluster = new ProcessCluster(directory, 3, id -> "millrace.leader-balance.enabled = off");
                MillraceClient client = cluster.client()) {
            cluster.startAll();
            createQueue(client);
            try (var producer = producer(cluster);
                    var consumer = consumer(cluster, 100)) {
                send(producer, NOISY, false, BACKLOG, 0, 1, 2);
                Await.until(
                        "the group has scanned the backlog",
                        () -> !poll(consumer).isEmpty() && isScanned(cluster));
                checkOvertaking(cluster, producer, consumer);

                // If each broker filled its requests, the noisy tenant would get over five times the share of a or b.
                send(producer, "a", false, 8 * SHARE, 0);
                send(producer, "b", false, 8 * SHARE, 0);
                send(producer, "c", false, 8 * SHARE, 1);
                Await.until("the group has scanned all tenants", () -> isScanned(cluster));
                checkEqualShares(consumer);

                cluster.kill(client.queueAdmin().describeGroup(JOBS).coordinator());
                awaitAllPartitions(producer, consumer);
                checkOvertaking(cluster, producer, consumer);
                checkEqualShares(consumer);
            }
            try (var consumer = consumer(cluster, 2_000)) {
                while (delivered.cardinality() < tenants.size()) {
                    take(consumer);
                }
                Await.until(
                        "all messages are finished",
                        () -> poll(consumer).isEmpty()
                                && client.queueAdmin().groupTotals(JOBS).backlog() == 0);
            }
            assertThat(confirmed.cardinality()).isGreaterThan(BACKLOG);
            assertThat(client.queueAdmin().describeGroup(JOBS).partitions())
                    .allMatch(partition -> partition.lost() == 0 && partition.deadLettered() == 0);
        }
    }

    private static void createQueue(MillraceClient client) {
        client.admin().createTopic(JOBS, PARTITIONS, 3);
        IntStream.range(0, PARTITIONS).forEach(i -> Await.untilAsserted(() -> transferLeader(client, JOBS, i, i + 1)));
        // The messages that were leased through the killed broker return when their leases expire.
        Map<String, String> settings = Map.of(
                "priority",
                "headers.urgent == \"1\" ? 9 : 0",
                "fairness.key",
                "json.tenant",
                "lease.ms",
                "10000",
                "max.retries",
                "100");
        Await.untilAsserted(() -> client.queueAdmin().alterGroup(JOBS, settings));
    }

    /** The urgent messages belong to the noisy tenant, so fairness does not help them. */
    private void checkOvertaking(
            ProcessCluster cluster, KafkaProducer<String, String> producer, KafkaShareConsumer<String, String> consumer)
            throws Exception {
        int first = tenants.size();
        send(producer, NOISY, true, 60, 0, 1, 2);
        send(producer, "quiet", false, 60, 0, 1, 2);
        Await.until("the group has scanned the new messages", () -> isScanned(cluster));
        int before = delivered.cardinality();
        awaitDelivered(consumer, first);

        assertThat(delivered.cardinality() - before).as("deliveries until then").isLessThan(10_000);
        assertThat(BACKLOG - delivered.get(0, BACKLOG).cardinality())
                .as("overtaken messages")
                .isGreaterThan(WINDOW);
    }

    private void checkEqualShares(KafkaShareConsumer<String, String> consumer) {
        Map<String, Integer> shares = new TreeMap<>();
        for (int end = delivered.cardinality() + 4 * SHARE; delivered.cardinality() < end; ) {
            take(consumer).forEach(record -> shares.merge(tenants.get(id(record)), 1, Integer::sum));
        }
        assertThat(List.of(NOISY, "a", "b", "c"))
                .allSatisfy(tenant -> assertThat(shares.get(tenant))
                        .as("%s in %s", tenant, shares)
                        .isCloseTo(SHARE, withinPercentage(30)));
    }

    /** Waits until the clients have found the new leaders, so that no count includes the failover itself. */
    private void awaitAllPartitions(KafkaProducer<String, String> producer, KafkaShareConsumer<String, String> consumer)
            throws Exception {
        int first = tenants.size();
        send(producer, "marker", false, PARTITIONS, 0, 1, 2);
        awaitDelivered(consumer, first);
    }

    private void awaitDelivered(KafkaShareConsumer<String, String> consumer, int firstId) {
        Await.until(
                "the new messages are delivered",
                () -> !poll(consumer).isEmpty() && delivered.nextClearBit(firstId) == tenants.size());
    }

    /** The levels count only what the group has scanned, and the partitions count the whole log. */
    private static boolean isScanned(ProcessCluster cluster) {
        return IntStream.rangeClosed(1, 3)
                .boxed()
                .flatMap(broker -> cluster.page(broker, "/api/v1/share-groups/" + JOBS).stream())
                .limit(1)
                .anyMatch(group -> backlog(group.path("levels")) == backlog(group.path("partitions")));
    }

    private static long backlog(JsonNode parts) {
        return parts.findValues("backlog").stream().mapToLong(JsonNode::asLong).sum();
    }

    private void send(
            KafkaProducer<String, String> producer, String tenant, boolean urgent, int count, int... partitions)
            throws Exception {
        List<Future<?>> results = new ArrayList<>();
        String value = "{\"tenant\":\"" + tenant + "\"}";
        for (int i = 0; i < count; i++) {
            var record = new ProducerRecord<>(JOBS, partitions[i % partitions.length], "" + tenants.size(), value);
            if (urgent) {
                record.headers().add("urgent", "1".getBytes(StandardCharsets.UTF_8));
            }
            tenants.add(tenant);
            results.add(producer.send(record));
        }
        for (Future<?> result : results) {
            result.get();
        }
    }

    private List<ConsumerRecord<String, String>> take(KafkaShareConsumer<String, String> consumer) {
        String what = "more than " + delivered.cardinality() + " of " + tenants.size() + " messages are delivered";
        return Await.until(what, () -> poll(consumer), records -> !records.isEmpty());
    }

    /** Receives and acknowledges messages, and fails if one of them was already finished. */
    private List<ConsumerRecord<String, String>> poll(KafkaShareConsumer<String, String> consumer) {
        List<ConsumerRecord<String, String>> records = new ArrayList<>();
        consumer.poll(Duration.ofMillis(100)).forEach(records::add);
        assertThat(records).as("deliveries after a confirmed acknowledgement").noneMatch(it -> confirmed.get(id(it)));
        records.forEach(record -> delivered.set(id(record)));
        consumer.commitSync()
                .forEach((partition, failure) -> records.stream()
                        .filter(record -> failure.isEmpty() && record.partition() == partition.partition())
                        .forEach(record -> confirmed.set(id(record))));
        return records;
    }

    private static int id(ConsumerRecord<String, String> record) {
        return Integer.parseInt(record.key());
    }

    private static KafkaProducer<String, String> producer(ProcessCluster cluster) {
        return new KafkaProducer<>(
                Map.of("bootstrap.servers", cluster.addresses()), new StringSerializer(), new StringSerializer());
    }

    private static KafkaShareConsumer<String, String> consumer(ProcessCluster cluster, int recordsMax) {
        Map<String, Object> settings =
                Map.of("bootstrap.servers", cluster.addresses(), "group.id", JOBS, "max.poll.records", recordsMax);
        var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(JOBS));
        return consumer;
    }
}
