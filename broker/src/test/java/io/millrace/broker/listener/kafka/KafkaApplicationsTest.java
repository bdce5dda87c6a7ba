package io.millrace.broker.listener.kafka;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.broker.TestBroker;
import io.millrace.shaded.kafka.common.message.ApiVersionsRequestData;
import io.millrace.shaded.kafka.common.message.ApiVersionsResponseData;
import io.millrace.shaded.kafka.common.message.ConsumerGroupHeartbeatRequestData;
import io.millrace.shaded.kafka.common.message.ConsumerGroupHeartbeatResponseData;
import io.millrace.testing.Await;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Ordinary but large uses of Kafka's Java clients, which a default Kafka accepts. */
@Tag("slow")
class KafkaApplicationsTest {
    private static final Duration POLL = Duration.ofMillis(10);
    private static final ConfigResource ALL_BROKERS = new ConfigResource(ConfigResource.Type.BROKER, "");

    private static TestBroker broker;
    private static Admin admin;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        broker = TestBroker.start(directory, Map.of());
        admin = Admin.create(properties());
    }

    @AfterAll
    static void stop() {
        admin.close(Duration.ZERO);
        broker.close();
    }

    @Test
    void thirtyClassicConsumersSubscribeToFourHundredTopicsEach() throws Exception {
        List<String> topics = names("classic", 400);
        create(topics.subList(0, 1));
        List<KafkaConsumer<String, String>> consumers = IntStream.range(0, 30)
                .mapToObj(i -> consumer("group.id", "classic"))
                .toList();
        try {
            consumers.forEach(consumer -> consumer.subscribe(topics));
            Await.until("all consumers are in one generation", () -> {
                consumers.forEach(consumer -> consumer.poll(POLL));
                var generations = consumers.stream()
                        .map(consumer -> consumer.groupMetadata().generationId())
                        .distinct()
                        .toList();
                return generations.size() == 1 && generations.get(0) > 0;
            });
            assertThat(admin.describeConsumerGroups(List.of("classic"))
                            .all()
                            .get()
                            .values())
                    .singleElement()
                    .satisfies(group -> assertThat(group.members()).hasSize(30));
        } finally {
            consumers.forEach(consumer -> consumer.close(CloseOptions.timeout(Duration.ZERO)));
        }
    }

    /** The Java client also sends such a list for a {@code java.util.regex.Pattern}. */
    @Test
    void consumerSubscribesToMoreThanAThousandTopics() throws Exception {
        List<String> topics = names("many", 1_100);
        create(topics.subList(1_099, 1_100));
        try (var consumer = consumer("group.id", "many", "group.protocol", "consumer")) {
            consumer.subscribe(topics);
            Await.until(
                    "the consumer has its partition",
                    () -> consumer.poll(POLL).isEmpty()
                            && !consumer.assignment().isEmpty());
        }
    }

    /** The dead letters of different source topics are written concurrently, and must not look like retries. */
    @Test
    void shareConsumerRejectsTheMessagesOfManyTopicsToOneDeadLetterTopic() throws Exception {
        List<String> topics = names("share", 101);
        create(topics);
        produce(topics, 1);
        var group = new ConfigResource(ConfigResource.Type.GROUP, "share");
        set(group, "share.auto.offset.reset", "earliest");
        set(group, "errors.deadletterqueue.topic.name", "dlq.all");
        Set<String> received = new HashSet<>();
        try (var consumer = shareConsumer("group.id", "share", "share.acknowledgement.mode", "explicit")) {
            consumer.subscribe(topics);
            Await.until("each topic's message is rejected", () -> {
                consumer.poll(POLL).forEach(record -> {
                    received.add(record.topic());
                    consumer.acknowledge(record, AcknowledgeType.REJECT);
                });
                consumer.commitSync();
                return received.size() == topics.size();
            });
        }

        // The dead letters have waited for their topic.
        admin.createTopics(List.of(new NewTopic("dlq.all", 1, (short) 1)
                        .configs(Map.of("errors.deadletterqueue.group.enable", "true"))))
                .all()
                .get();
        List<String> sources = new ArrayList<>();
        try (var consumer = consumer("auto.offset.reset", "earliest")) {
            consumer.assign(List.of(new TopicPartition("dlq.all", 0)));
            Await.until("all dead letters are written", () -> {
                consumer.poll(POLL)
                        .forEach(record -> sources.add(new String(
                                record.headers()
                                        .lastHeader("__dlq.errors.topic")
                                        .value(),
                                StandardCharsets.UTF_8)));
                return sources.size() >= topics.size();
            });
        }
        assertThat(sources).containsExactlyInAnyOrderElementsOf(topics);
    }

    @Test
    void shareConsumerWithASmallPollLimitGetsWholeBatches() throws Exception {
        create(List.of("batches"));
        produce(List.of("batches"), 50);
        set(new ConfigResource(ConfigResource.Type.GROUP, "batches"), "share.auto.offset.reset", "earliest");
        try (var consumer = shareConsumer("group.id", "batches", "max.poll.records", "2")) {
            consumer.subscribe(List.of("batches"));
            assertThat(Await.until(
                            "a poll has records", () -> consumer.poll(POLL).count(), count -> count > 0))
                    .isEqualTo(50);
        }
    }

    /** librdkafka uses the interval as the timeout of its heartbeats. */
    @ParameterizedTest
    @CsvSource({"apache-kafka-java, 1000", "librdkafka, 5000", "confluent-kafka-python, 5000"})
    void onlyClientsWithTheirOwnTimeoutGetTheShortHeartbeatInterval(String software, int millis) throws Exception {
        try (KafkaTestClient client = new KafkaTestClient(broker.clientPort())) {
            client.call(
                    new ApiVersionsRequestData().setClientSoftwareName(software).setClientSoftwareVersion("1"),
                    3,
                    ApiVersionsResponseData.class);
            var join = new ConsumerGroupHeartbeatRequestData()
                    .setGroupId(software)
                    .setMemberId("m")
                    .setRebalanceTimeoutMs(1_000)
                    .setSubscribedTopicNames(List.of("none"))
                    .setTopicPartitions(List.of());
            assertThat(Await.until(
                                    "the member joins",
                                    () -> client.call(join, 1, ConsumerGroupHeartbeatResponseData.class),
                                    it -> it.errorCode() == 0)
                            .heartbeatIntervalMs())
                    .isEqualTo(millis);
        }
    }

    @Test
    void toolsFindTheVersionAndTheQuorum() throws Exception {
        assertThat(admin.describeFeatures().featureMetadata().get().finalizedFeatures())
                .containsKey("metadata.version");
        var quorum = admin.describeMetadataQuorum().quorumInfo().get();
        assertThat(quorum.voters()).singleElement().satisfies(voter -> {
            assertThat(voter.replicaId()).isEqualTo(quorum.leaderId());
            assertThat(voter.logEndOffset()).isPositive().isGreaterThanOrEqualTo(quorum.highWatermark());
        });
    }

    @Test
    void defaultThatConflictsWithATopicIsRefused() throws Exception {
        admin.createTopics(
                        List.of(new NewTopic("lagging", 1, (short) 1).configs(Map.of("min.compaction.lag.ms", "5000"))))
                .all()
                .get();
        assertThatThrownBy(() -> set(ALL_BROKERS, "log.cleaner.max.compaction.lag.ms", "1000"))
                .hasMessageContaining("conflicts with topic lagging");
        assertThatThrownBy(
                        () -> set(new ConfigResource(ConfigResource.Type.BROKER, "1"), "log.cleanup.policy", "compact"))
                .hasMessageContaining("for all brokers");
    }

    /** Returns names of 47 characters. */
    private static List<String> names(String prefix, int count) {
        return IntStream.range(0, count)
                .mapToObj(i -> prefix + ("-%0" + (46 - prefix.length()) + "d").formatted(i))
                .toList();
    }

    private static void create(List<String> topics) throws Exception {
        admin.createTopics(topics.stream()
                        .map(name -> new NewTopic(name, 1, (short) 1))
                        .toList())
                .all()
                .get();
    }

    private static void set(ConfigResource resource, String name, String value) throws Exception {
        var operation = new AlterConfigOp(new ConfigEntry(name, value), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(resource, List.of(operation)))
                .all()
                .get();
    }

    /** Writes one batch to each topic. */
    private static void produce(List<String> topics, int records) {
        try (var producer =
                new KafkaProducer<>(properties("linger.ms", "60000"), new StringSerializer(), new StringSerializer())) {
            for (String topic : topics) {
                IntStream.range(0, records).forEach(i -> {
                    var _ = producer.send(new ProducerRecord<>(topic, "v" + i));
                });
            }
        }
    }

    private static KafkaConsumer<String, String> consumer(String... settings) {
        return new KafkaConsumer<>(properties(settings), new StringDeserializer(), new StringDeserializer());
    }

    private static KafkaShareConsumer<String, String> shareConsumer(String... settings) {
        return new KafkaShareConsumer<>(properties(settings), new StringDeserializer(), new StringDeserializer());
    }

    private static Map<String, Object> properties(String... settings) {
        Map<String, Object> all = new HashMap<>(Map.of("bootstrap.servers", "127.0.0.1:" + broker.clientPort()));
        for (int i = 0; i < settings.length; i += 2) {
            all.put(settings[i], settings[i + 1]);
        }
        return all;
    }
}
