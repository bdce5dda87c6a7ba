package io.millrace.broker.listener.kafka.records;

import static io.millrace.broker.listener.kafka.records.RecordRequests.at;
import static io.millrace.broker.listener.kafka.records.RecordRequests.batch;
import static io.millrace.broker.listener.kafka.records.RecordRequests.batches;
import static io.millrace.broker.listener.kafka.records.RecordRequests.createTopic;
import static io.millrace.broker.listener.kafka.records.RecordRequests.describe;
import static io.millrace.broker.listener.kafka.records.RecordRequests.endOfEpoch;
import static io.millrace.broker.listener.kafka.records.RecordRequests.fetch;
import static io.millrace.broker.listener.kafka.records.RecordRequests.first;
import static io.millrace.broker.listener.kafka.records.RecordRequests.inSession;
import static io.millrace.broker.listener.kafka.records.RecordRequests.listOffset;
import static io.millrace.broker.listener.kafka.records.RecordRequests.partitions;
import static io.millrace.broker.listener.kafka.records.RecordRequests.produce;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.broker.TestBroker;
import io.millrace.broker.listener.kafka.KafkaTestClient;
import io.millrace.node.config.BrokerSettings;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.TransferLeaderRequest;
import io.millrace.shaded.kafka.common.message.FetchRequestData;
import io.millrace.shaded.kafka.common.message.FetchResponseData;
import io.millrace.shaded.kafka.common.message.MetadataRequestData;
import io.millrace.shaded.kafka.common.message.MetadataResponseData;
import io.millrace.shaded.kafka.common.message.MetadataResponseData.MetadataResponsePartition;
import io.millrace.shaded.kafka.common.message.OffsetForLeaderEpochResponseData;
import io.millrace.shaded.kafka.common.message.ProduceResponseData;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.testing.Await;
import io.millrace.testing.ClusterLayout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests what Kafka clients see when leaders and followers change, with three brokers in this JVM. */
@Tag("slow")
@Timeout(180)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class KafkaLeaderChangeTest {
    private static final List<TestBroker> BROKERS = new ArrayList<>();

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        ClusterLayout layout = new ClusterLayout(3);
        for (int id : layout.ids()) {
            Path data = directory.resolve("broker-" + id);
            Map<String, String> settings = layout.settings(id, data);
            settings.put("millrace.raft.quiesce-after", "1s");
            settings.put("millrace.rack", "rack-" + id);
            BROKERS.add(TestBroker.startUnready(TestBroker.settings(data, settings)));
        }
        for (TestBroker broker : BROKERS) {
            broker.broker().whenReady().toCompletableFuture().get(120, TimeUnit.SECONDS);
        }
        try (KafkaTestClient client = connect(1)) {
            Await.until(
                    "all brokers have registered",
                    () -> client.call(new MetadataRequestData(), 13, MetadataResponseData.class)
                                    .brokers()
                                    .size()
                            == 3);
        }
    }

    @AfterAll
    static void stop() {
        BROKERS.stream()
                .map(broker -> CompletableFuture.runAsync(broker::close, task -> new Thread(task).start()))
                .toList()
                .forEach(CompletableFuture::join);
    }

    private static KafkaTestClient connect(int brokerId) throws IOException {
        return new KafkaTestClient(BROKERS.get(brokerId - 1).clientPort());
    }

    /** Waits until all brokers name the same leader in an epoch after this one, and all replicas are in sync. */
    private static MetadataResponsePartition awaitLeader(String topic, int afterEpoch) throws IOException {
        try (KafkaTestClient one = connect(1);
                KafkaTestClient two = connect(2);
                KafkaTestClient three = connect(3)) {
            return Await.untilReturned(() -> {
                List<MetadataResponsePartition> seen = describe(one, topic).partitions();
                assertThat(seen.get(0).leaderEpoch()).isGreaterThan(afterEpoch);
                assertThat(seen.get(0).isrNodes()).hasSameSizeAs(seen.get(0).replicaNodes());
                assertThat(describe(two, topic).partitions()).isEqualTo(seen);
                assertThat(describe(three, topic).partitions()).isEqualTo(seen);
                return seen.get(0);
            });
        }
    }

    private static MetadataResponsePartition transfer(String topic, MetadataResponsePartition from) throws IOException {
        var _ = AdminServiceGrpc.newBlockingStub(BROKERS.get(0).channel())
                .transferLeader(TransferLeaderRequest.newBuilder()
                        .setTopic(topic)
                        .setBrokerId(from.leaderId() % 3 + 1)
                        .build());
        return awaitLeader(topic, from.leaderEpoch());
    }

    /** Also pitfall 9: the epochs agree in all responses. */
    @Test
    void deposedLeaderEndsLongPollsAndNamesItsSuccessor() throws IOException {
        String topic = createTopic(BROKERS.get(0), 1, 3, Map.of());
        MetadataResponsePartition before = awaitLeader(topic, 0);
        try (KafkaTestClient old = connect(before.leaderId())) {
            assertThat(first(old.call(produce(topic, 0, batch("a")), 12, ProduceResponseData.class))
                            .baseOffset())
                    .isZero();
            FetchRequestData poll = fetch(topic, at(0, 1).setCurrentLeaderEpoch(before.leaderEpoch()))
                    .setMaxWaitMs(600_000);
            poll.topics().get(0).setTopicId(describe(old, topic).topicId());
            int session = old.call(poll.duplicate().setMaxWaitMs(0).setSessionEpoch(0), 17, FetchResponseData.class)
                    .sessionId();
            var waiting = old.send(inSession(session, 1, fetch(topic)), 17);

            MetadataResponsePartition after = transfer(topic, before);

            assertThat(Errors.forCode(partitions(old.receive(waiting, FetchResponseData.class))
                            .get(0)
                            .errorCode()))
                    .isIn(Errors.NOT_LEADER_OR_FOLLOWER, Errors.FENCED_LEADER_EPOCH);
            int port = BROKERS.get(after.leaderId() - 1).clientPort();
            FetchResponseData fenced = old.call(poll, 17, FetchResponseData.class);
            assertThat(partitions(fenced).get(0).errorCode()).isEqualTo(Errors.FENCED_LEADER_EPOCH.code());
            assertThat(partitions(fenced).get(0).currentLeader().leaderEpoch()).isEqualTo(after.leaderEpoch());
            assertThat(fenced.nodeEndpoints().find(after.leaderId()).port()).isEqualTo(port);
            ProduceResponseData refused = old.call(produce(topic, 0, batch("b")), 12, ProduceResponseData.class);
            assertThat(first(refused).errorCode()).isEqualTo(Errors.NOT_LEADER_OR_FOLLOWER.code());
            assertThat(first(refused).currentLeader().leaderId()).isEqualTo(after.leaderId());
            assertThat(refused.nodeEndpoints().find(after.leaderId()).port()).isEqualTo(port);
            assertThat(first(old.call(produce(topic, 0, batch("b")), 3, ProduceResponseData.class))
                            .errorCode())
                    .isEqualTo(Errors.NOT_LEADER_OR_FOLLOWER.code());
            assertThat(listOffset(old, topic, -1, 11).errorCode()).isEqualTo(Errors.NOT_LEADER_OR_FOLLOWER.code());
            assertEpochsAgree(topic, before.leaderEpoch(), after);
        }
    }

    private static void assertEpochsAgree(String topic, int oldEpoch, MetadataResponsePartition now)
            throws IOException {
        try (KafkaTestClient leader = connect(now.leaderId())) {
            assertThat(endOfEpoch(leader, topic, oldEpoch, now.leaderEpoch()))
                    .isEqualTo(new OffsetForLeaderEpochResponseData.EpochEndOffset()
                            .setLeaderEpoch(oldEpoch)
                            .setEndOffset(1));
            assertThat(endOfEpoch(leader, topic, oldEpoch, oldEpoch).endOffset())
                    .isOne();
            assertThat(first(leader.call(produce(topic, 0, batch("c")), 12, ProduceResponseData.class))
                            .baseOffset())
                    .isOne();
            assertThat(batches(partitions(leader.call(fetch(topic, at(0, 0)), 12, FetchResponseData.class))
                            .get(0)))
                    .extracting(RecordBatch::partitionLeaderEpoch)
                    .containsExactly(oldEpoch, now.leaderEpoch());
            assertThat(listOffset(leader, topic, -2, 11).leaderEpoch()).isEqualTo(oldEpoch);
            assertThat(listOffset(leader, topic, -1, 11).leaderEpoch()).isEqualTo(now.leaderEpoch());
        }
    }

    @Test
    void pipelinedRecordsSurviveLeaderChangesExactlyOnceAndInOrder() throws Exception {
        String topic = createTopic(BROKERS.get(0), 1, 3, Map.of());
        MetadataResponsePartition leader = awaitLeader(topic, 0);
        Properties properties = KafkaTestClient.properties(BROKERS.get(0).clientPort());
        properties.putAll(
                Map.of("batch.size", "200", "linger.ms", "0", "auto.offset.reset", "none", "fetch.max.wait.ms", "50"));
        List<Future<RecordMetadata>> sent = new ArrayList<>();
        List<String> received = new ArrayList<>();
        try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
                var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(new TopicPartition(topic, 0)));
            consumer.seek(new TopicPartition(topic, 0), 0);
            for (int round = 0; round < 3; round++) {
                for (int i = 0; i < 1_000; i++) {
                    sent.add(producer.send(new ProducerRecord<>(topic, Integer.toString(sent.size()))));
                }
                leader = transfer(topic, leader);
                while (received.size() < sent.size()) {
                    consumer.poll(Duration.ofSeconds(1)).forEach(record -> received.add(record.value()));
                }
            }
        }
        assertThat(received)
                .isEqualTo(IntStream.range(0, sent.size())
                        .mapToObj(Integer::toString)
                        .toList());
        for (int i = 0; i < sent.size(); i++) {
            assertThat(sent.get(i).get().offset()).isEqualTo(i);
        }
    }

    @Test
    void followerInTheClientsRackServesFetches() throws Exception {
        String topic = createTopic(BROKERS.get(0), 1, 3, Map.of());
        int leaderId = awaitLeader(topic, 0).leaderId();
        int followerId = leaderId % 3 + 1;
        try (KafkaTestClient leader = connect(leaderId);
                KafkaTestClient follower = connect(followerId)) {
            FetchRequestData poll =
                    fetch(topic, at(0, 0)).setRackId("rack-" + followerId).setMaxWaitMs(600_000);
            var waiting = follower.send(poll, 11);
            leader.call(produce(topic, 0, batch("a")), 12, ProduceResponseData.class);
            assertThat(batches(partitions(follower.receive(waiting, FetchResponseData.class))
                            .get(0)))
                    .hasSize(1);
            assertThat(read(follower, poll, 10).errorCode()).isEqualTo(Errors.NOT_LEADER_OR_FOLLOWER.code());

            assertThat(read(leader, poll, 11))
                    .matches(result -> result.preferredReadReplica() == followerId
                            && batches(result).isEmpty());
            for (String rack : List.of("", "unknown", "rack-" + leaderId)) {
                assertThat(read(leader, poll.setRackId(rack), 11))
                        .matches(result -> result.preferredReadReplica() == -1
                                && batches(result).size() == 1);
            }
            for (KafkaTestClient client : List.of(leader, follower)) {
                assertThat(read(client, fetch(topic, at(0, 2)).setRackId("rack-" + followerId), 11)
                                .errorCode())
                        .isEqualTo(Errors.OFFSET_OUT_OF_RANGE.code());
            }
            for (int end = 2; end < 50; end++) { // The follower learns of each commit after the producer does.
                leader.call(produce(topic, 0, batch("a")), 12, ProduceResponseData.class);
                assertThat(read(follower, fetch(topic, at(0, end)), 11).errorCode())
                        .isZero();
            }
        }
    }

    @Test
    void followerAcceptsAnOlderEpochOnlyFromItsOwnRack() throws Exception {
        String topic = createTopic(BROKERS.get(0), 1, 3, Map.of());
        MetadataResponsePartition before = awaitLeader(topic, 0);
        int leaderId = transfer(topic, before).leaderId();
        int followerId = leaderId % 3 + 1;
        FetchRequestData stale = fetch(topic, at(0, 0).setCurrentLeaderEpoch(before.leaderEpoch()))
                .setMaxWaitMs(0);
        try (KafkaTestClient follower = connect(followerId)) {
            assertThat(read(follower, stale.setRackId("rack-" + followerId), 11).errorCode())
                    .isZero();
            assertThat(read(follower, stale.setRackId("rack-" + leaderId), 11).errorCode())
                    .isEqualTo(Errors.FENCED_LEADER_EPOCH.code());
        }
    }

    @Test
    void consumerReadsFromItsRackUntilTheFollowerFallsBehind() throws Exception {
        String idle = createTopic(BROKERS.get(0), 6, 3, Map.of());
        try (KafkaTestClient client = connect(1)) {
            assertThat(describe(client, idle).partitions())
                    .allMatch(one -> one.leaderId() < 0 || one.isrNodes().size() == 3);
        }
        String topic = createTopic(BROKERS.get(0), 1, 3, Map.of());
        int leader = awaitLeader(topic, 0).leaderId();
        int follower = leader % 3 + 1;
        Properties properties =
                KafkaTestClient.properties(BROKERS.get(leader - 1).clientPort());
        properties.putAll(Map.of(
                "client.rack",
                "rack-" + follower,
                "isolation.level",
                "read_committed",
                "transactional.id",
                topic,
                "auto.offset.reset",
                "none",
                "fetch.max.wait.ms",
                "50"));
        try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
                var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            producer.initTransactions();
            consumer.assign(List.of(new TopicPartition(topic, 0)));
            consumer.seek(new TopicPartition(topic, 0), 0);
            double bytesBefore = followerFetchBytes(follower);
            assertReadsOnlyCommitted(topic, producer, consumer);
            assertThat(followerFetchBytes(follower)).isGreaterThan(bytesBefore);

            restartWithBrokenReplica(follower, topic);
            assertReadsOnlyCommitted(topic, producer, consumer);
        }

        for (int broker = 1; broker <= 3; broker++) {
            try (KafkaTestClient client = connect(broker)) {
                // This includes quiesced partitions and those of the transaction coordinator.
                Await.untilAsserted(
                        () -> assertThat(underReplicatedTopics(client)).containsExactly(topic));
                assertThat(describe(client, topic).partitions().get(0).isrNodes())
                        .doesNotContain(follower);
            }
        }
        try (KafkaTestClient client = connect(follower)) {
            assertThat(read(client, fetch(topic, at(0, 0)), 11).errorCode())
                    .isEqualTo(Errors.NOT_LEADER_OR_FOLLOWER.code());
        }
    }

    /** Runs last, because it leaves a broker stopped. One of two replicas is not a majority. */
    @Test
    @Order(Integer.MAX_VALUE)
    void acksZeroAndOneNeedAMajority() throws IOException {
        String topic = createTopic(BROKERS.get(0), 1, 2, Map.of());
        MetadataResponsePartition partition = awaitLeader(topic, 0);
        int leaderId = partition.leaderId();
        try (KafkaTestClient reader = connect(leaderId);
                KafkaTestClient acksZero = connect(leaderId);
                KafkaTestClient acksOne = connect(leaderId)) {
            // At this version, only a leader serves the fetch. It ends with the first commit, or with the leadership.
            var poll = reader.send(fetch(topic, at(0, 0)).setMaxWaitMs(600_000), 10);
            partition.replicaNodes().stream()
                    .filter(id -> id != leaderId)
                    .forEach(id -> BROKERS.get(id - 1).close());

            acksZero.send(produce(topic, 0, batch("zero")).setAcks((short) 0), 12);
            var response =
                    acksOne.call(produce(topic, 0, batch("one")).setAcks((short) 1), 12, ProduceResponseData.class);

            assertThat(first(response).errorCode()).isNotZero();
            assertThat(acksZero.isClosedByBroker()).as("the write has failed").isTrue();
            assertThat(batches(partitions(reader.receive(poll, FetchResponseData.class))
                            .get(0)))
                    .isEmpty();
        }
    }

    private static void assertReadsOnlyCommitted(
            String topic, KafkaProducer<String, String> producer, KafkaConsumer<String, String> consumer)
            throws Exception {
        producer.beginTransaction();
        producer.send(new ProducerRecord<>(topic, "aborted")).get();
        producer.abortTransaction();
        producer.beginTransaction();
        producer.send(new ProducerRecord<>(topic, "committed")).get();
        producer.commitTransaction();
        List<String> received = new ArrayList<>();
        while (received.isEmpty()) {
            consumer.poll(Duration.ofSeconds(1)).forEach(record -> received.add(record.value()));
        }
        assertThat(received).containsExactly("committed");
    }

    /** Puts a file where the replica's directory was, so that the broker runs but the replica cannot catch up. */
    private static void restartWithBrokenReplica(int brokerId, String topic) throws Exception {
        BrokerSettings settings = BROKERS.get(brokerId - 1).settings();
        BROKERS.get(brokerId - 1).close();
        try (Stream<Path> files = Files.walk(settings.dataDir())) {
            Path log = files.filter(file -> file.toString().contains(topic))
                    .findFirst()
                    .orElseThrow();
            Files.move(log, settings.dataDir().resolveSibling(topic));
            Files.createFile(log);
        }
        BROKERS.set(brokerId - 1, TestBroker.startUnready(settings));
        BROKERS.get(brokerId - 1).broker().whenReady().toCompletableFuture().get(120, TimeUnit.SECONDS);
    }

    private static double followerFetchBytes(int brokerId) throws Exception {
        return BROKERS.get(brokerId - 1)
                .http("/metrics")
                .body()
                .lines()
                .filter(line -> line.startsWith("millrace_kafka_follower_fetch_bytes_total"))
                .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' '))))
                .sum();
    }

    private static FetchResponseData.PartitionData read(KafkaTestClient client, FetchRequestData request, int version)
            throws IOException {
        return partitions(client.call(request, version, FetchResponseData.class))
                .get(0);
    }

    private static List<String> underReplicatedTopics(KafkaTestClient client) throws IOException {
        return client.call(new MetadataRequestData().setTopics(null), 13, MetadataResponseData.class).topics().stream()
                .filter(topic -> topic.partitions().stream()
                        .anyMatch(one -> !one.isrNodes().equals(one.replicaNodes())))
                .map(MetadataResponseData.MetadataResponseTopic::name)
                .toList();
    }
}
