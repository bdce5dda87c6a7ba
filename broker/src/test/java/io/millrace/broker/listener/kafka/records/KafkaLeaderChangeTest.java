package io.millrace.broker.listener.kafka.records;

import static io.millrace.broker.listener.kafka.records.RecordRequests.at;
import static io.millrace.broker.listener.kafka.records.RecordRequests.batch;
import static io.millrace.broker.listener.kafka.records.RecordRequests.batches;
import static io.millrace.broker.listener.kafka.records.RecordRequests.createTopic;
import static io.millrace.broker.listener.kafka.records.RecordRequests.describe;
import static io.millrace.broker.listener.kafka.records.RecordRequests.endOfEpoch;
import static io.millrace.broker.listener.kafka.records.RecordRequests.fetch;
import static io.millrace.broker.listener.kafka.records.RecordRequests.first;
import static io.millrace.broker.listener.kafka.records.RecordRequests.listOffset;
import static io.millrace.broker.listener.kafka.records.RecordRequests.partitions;
import static io.millrace.broker.listener.kafka.records.RecordRequests.produce;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.broker.TestBroker;
import io.millrace.broker.listener.kafka.KafkaTestClient;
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
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests what Kafka clients see when leaders change, with three brokers in this JVM. */
@Tag("slow")
@Timeout(180)
class KafkaLeaderChangeTest {
    private static final List<TestBroker> BROKERS = new ArrayList<>();

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        List<Integer> ports = TestBroker.freePorts(12);
        for (int i = 0; i < 3; i++) {
            Map<String, String> settings = new HashMap<>(Map.of(
                    "millrace.broker-id", Integer.toString(i + 1),
                    "millrace.cluster.port", ports.get(i).toString(),
                    "millrace.http.port", ports.get(3 + i).toString(),
                    "millrace.client.port", ports.get(6 + i).toString(),
                    "millrace.cluster.replication-port", ports.get(9 + i).toString()));
            settings.put(
                    "millrace.cluster.seeds",
                    ports.subList(3, 6).stream()
                            .map(port -> "127.0.0.1:" + port)
                            .collect(Collectors.joining(",")));
            settings.put("millrace.cluster.metadata-voters", "1,2,3");
            BROKERS.add(TestBroker.startUnready(TestBroker.settings(directory.resolve("broker-" + i), settings)));
        }
        for (TestBroker broker : BROKERS) {
            broker.broker().whenReady().toCompletableFuture().get(120, TimeUnit.SECONDS);
        }
        try (KafkaTestClient client = connect(1)) {
            while (client.call(new MetadataRequestData(), 13, MetadataResponseData.class)
                            .brokers()
                            .size()
                    < 3) {
                Thread.onSpinWait();
            }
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

    /** Waits until all brokers name the same leader in an epoch after this one. */
    private static MetadataResponsePartition awaitLeader(String topic, int afterEpoch) throws IOException {
        try (KafkaTestClient one = connect(1);
                KafkaTestClient two = connect(2);
                KafkaTestClient three = connect(3)) {
            while (true) {
                List<MetadataResponsePartition> seen = describe(one, topic).partitions();
                if (!seen.isEmpty()
                        && seen.get(0).leaderEpoch() > afterEpoch
                        && seen.equals(describe(two, topic).partitions())
                        && seen.equals(describe(three, topic).partitions())) {
                    return seen.get(0);
                }
            }
        }
    }

    private static MetadataResponsePartition transfer(String topic, MetadataResponsePartition from) throws IOException {
        var unused = AdminServiceGrpc.newBlockingStub(BROKERS.get(0).channel())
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
            var waiting = old.send(poll, 17);

            MetadataResponsePartition after = transfer(topic, before);

            assertThat(Errors.forCode(partitions(old.receive(waiting, FetchResponseData.class))
                            .get(0)
                            .errorCode()))
                    .isIn(Errors.NOT_LEADER_OR_FOLLOWER, Errors.FENCED_LEADER_EPOCH);
            int port = BROKERS.get(after.leaderId() - 1).clientPort();
            FetchResponseData fenced = old.call(poll, 17, FetchResponseData.class);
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
            assertThat(endOfEpoch(leader, topic, oldEpoch, oldEpoch).errorCode())
                    .isEqualTo(Errors.FENCED_LEADER_EPOCH.code());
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
}
