package io.millrace.cli;

import static io.millrace.integration.OperatorCalls.trace;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.ManagedChannelBuilder;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.IsolationLevel;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.queue.QueueMessage;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.SubscribeRequest;
import io.millrace.testing.Await;
import io.millrace.testkit.EmbeddedCluster;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.AdminClient;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Reads records that are only in a directory store, with every kind of reader. */
@Timeout(180)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("slow")
class TieredReadersTest {
    private static final Duration POLL = Duration.ofMillis(100);
    private static final long TIME = System.currentTimeMillis() - 60_000;
    private static final int WIDE = 9;
    private static final Map<String, String> TIERED = Map.of(
            "remote.storage.enable", "true",
            "remote.upload.interval.ms", "1000",
            "local.retention.bytes", "0",
            "segment.ms", "1");

    /** Each partition has "kept", a commit marker, "aborted" and an abort marker in the store, and "tail" on disk. */
    private static final long TAIL = 4;

    private static Path store;
    private static EmbeddedCluster cluster;
    private static MillraceClient client;

    /** Each fault has its own topic, because a cached block would hide it. */
    @BeforeAll
    static void start(@TempDir Path directory) {
        store = directory.resolve("store");
        cluster = EmbeddedCluster.start(
                1, Map.of("millrace.remote-storage.url", store.toUri().toString(), "millrace.cleanup-interval", "1s"));
        client = cluster.client();
        client.admin().createTopic("local", 1, 1);
        Map<String, Integer> topics = Map.of("intact", 1, "missing", 1, "outage", 1, "hanging", 1, "wide", WIDE);
        topics.forEach((topic, count) -> client.admin().createTopic(topic, count, 1, TIERED));
        BiFunction<String, Long, Stream<ProducerRecord>> toAll = (value, time) -> topics.keySet().stream()
                .flatMap(topic -> IntStream.range(0, topics.getOrDefault(topic, 0))
                        .mapToObj(i -> new ProducerRecord(topic, i, null, Bytes.utf8(value), time, List.of())));
        try (var producer = client.transactionalProducer("history")) {
            producer.initTransactions();
            producer.beginTransaction();
            toAll.apply("kept", TIME).map(producer::send).toList().forEach(CompletableFuture::join);
            producer.commitTransaction();
            producer.beginTransaction();
            toAll.apply("aborted", TIME + 120_000).map(producer::send).toList().forEach(CompletableFuture::join);
            producer.abortTransaction();
        }
        for (String topic : topics.keySet()) {
            Await.until(
                    "only the tail is on disk",
                    () -> remoteLogs(topic).allMatch(log -> log.localStartOffset() == TAIL));
            client.admin().alterTopic(topic, Map.of("remote.log.copy.disable", "true"), List.of());
        }
        try (var producer = client.newProducer()) {
            toAll.apply("tail", TIME + 1).map(producer::send).toList().forEach(CompletableFuture::join);
            producer.send(ProducerRecord.of("local", Bytes.utf8("local"))).join();
        }
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    @ParameterizedTest
    @EnumSource
    void consumersSeeOneLog(IsolationLevel isolation) {
        List<String> expected = isolation == IsolationLevel.READ_COMMITTED
                ? List.of("kept", "tail")
                : List.of("kept", "aborted", "tail");
        try (var kafka = kafka(isolation, "intact", "wide");
                var consumer = client.newConsumer(ConsumerSettings.DEFAULT.withIsolationLevel(isolation))) {
            List<String> all = take((1 + WIDE) * expected.size(), () -> poll(kafka));
            assertThat(expected).allMatch(value -> Collections.frequency(all, value) == 1 + WIDE);
            consumer.assign(List.of(new TopicPartition("intact", 0)));
            consumer.seek(new TopicPartition("intact", 0), 0);
            assertThat(take(expected.size(), () -> consumer.poll(POLL)))
                    .map(record -> Objects.requireNonNull(record.value()).toUtf8())
                    .isEqualTo(expected);
        }
    }

    @Test
    void topicListAlsoShowsTheSizeInTheStore() {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        Console terminal = new Console(
                InputStream.nullInputStream(), out, System.err, Map.of(), true, true, prompt -> Optional.empty());

        Await.untilAsserted(() -> {
            out.reset();
            assertThat(MillraceCli.run(terminal, "-b", cluster.bootstrap(), "topic", "list"))
                    .isZero();
            assertThat(out.toString(StandardCharsets.UTF_8))
                    .containsPattern("intact .* tiered")
                    .doesNotContainPattern("local .* tiered");
        });
    }

    @Test
    void grpcReadsRemoteRecordsFromAFewPartitionsAtATime() {
        var channel = ManagedChannelBuilder.forTarget(cluster.bootstrap())
                .usePlaintext()
                .build();
        try {
            var messages = MessageServiceGrpc.newBlockingStub(channel);
            var fetch = FetchRequest.newBuilder().setMaxWaitMillis(10_000);
            IntStream.range(0, WIDE)
                    .forEach(i -> fetch.addPartitionsBuilder().setTopic("wide").setPartition(i));
            assertThat(messages.fetch(fetch.build()).getPartitionsList())
                    .filteredOn(partition -> partition.getRecordsCount() > 0)
                    .hasSizeBetween(1, 4);
            var subscribe = SubscribeRequest.newBuilder();
            subscribe.addPartitionsBuilder().setTopic("intact").setTimestampMillis(TIME);
            var stream = messages.subscribe(subscribe.build());
            assertThat(take(2, () -> stream.next().getFetched().getRecordsList()))
                    .map(record -> record.getOffset())
                    .containsExactly(0L, TAIL);
        } finally {
            channel.shutdownNow();
        }
    }

    /** The group tracks about 10,000 messages of the noisy key. It must read the others again, from a lane. */
    @Test
    void shareGroupReadsALaneFromTheStore() {
        int count = 25_000;
        client.admin().createTopic("lanes", 1, 1, TIERED);
        client.queueAdmin().alterGroup("lanes", Map.of("fairness.key", "key", "fairness.max.leases", "1"));
        try (var producer = client.newProducer()) {
            producer.sendBatch(IntStream.rangeClosed(1, count)
                            .mapToObj(i -> ProducerRecord.of("lanes", Bytes.utf8(i < count ? "noisy" : "quiet"), null))
                            .toList())
                    .join();
        }
        Await.until("no record is on disk", () -> remoteLogs("lanes").allMatch(log -> log.localStartOffset() == count));

        try (var queue = client.queue("lanes", "lanes")) {
            List<Long> offsets = new ArrayList<>();
            take(2, () -> queue.receive(2, POLL))
                    .forEach(it -> offsets.add(it.record().offset()));
            assertThat(offsets).containsExactly(0L, count - 1L);

            client.queueAdmin().alterGroup("lanes", Map.of("fairness.max.leases", "0"));
            while (offsets.size() < count) {
                List<QueueMessage> messages = take(1, () -> queue.receive(900, POLL));
                messages.forEach(it -> offsets.add(it.record().offset()));
                messages.stream().map(QueueMessage::ack).toList().forEach(CompletableFuture::join);
            }
            assertThat(new HashSet<>(offsets)).hasSize(count).hasSameSizeAs(offsets);
        } finally {
            client.admin().deleteTopic("lanes"); // Another test counts the records of all topics.
        }
    }

    @Test
    void offsetLookupsSpanBothTiers() {
        List<OffsetSpec> specs = List.of(
                OffsetSpec.earliestLocal(),
                OffsetSpec.latestTiered(),
                OffsetSpec.earliestPendingUpload(),
                OffsetSpec.earliest(),
                OffsetSpec.forTimestamp(TIME),
                OffsetSpec.maxTimestamp());
        try (var admin = AdminClient.create(Map.of("bootstrap.servers", cluster.bootstrap()))) {
            assertThat(specs)
                    .map(spec -> offset(admin, "intact", spec))
                    .containsExactly(TAIL, TAIL - 1, TAIL, 0L, 0L, 2L);
            assertThat(specs).map(spec -> offset(admin, "local", spec)).containsExactly(0L, -1L, -1L, 0L, 0L, 0L);
        }
    }

    @Test
    @Order(Integer.MAX_VALUE) // The backup loads every topic into the cache.
    void toolsReadAndDescribeTheRemoteLog(@TempDir Path backup) {
        assertThat(trace(client, "intact", 0, 2).getSummary()).contains("aborted");
        assertThat(httpFetch("intact").statusCode()).isEqualTo(200);
        assertThat(cli("backup create --to " + backup)).contains("30 records");
        assertThat(cli("topic describe intact"))
                .contains("Tiered to file:")
                .containsPattern("COPIED\n0 +4 +4 +\\d+ +[1-9]");
        assertThat(cli("topic describe intact --json")).contains("\"remoteUrl\":\"file:", "\"localStartOffset\":4");
        assertThat(cli("topic describe local")).doesNotContain("Tiered");
        assertThat(List.of("bytes", "pending_bytes", "uploaded_bytes_total")).allMatch(name -> metric(name) > 0);
    }

    @Test
    void missingObjectIsAnErrorThatNamesIt(@TempDir Path aside) throws IOException {
        Path object = firstObject("missing");
        String name = object.getFileName().toString();
        Path copy = Files.move(object, aside.resolve(name));
        assertThatThrownBy(() -> client.reader("missing", 0).fetch(0).join())
                .cause()
                .hasMessageContaining(name)
                .matches(e -> ((MillraceException) e).errorCode() == ErrorCode.REMOTE_OBJECT_DAMAGED);
        assertThat(httpFetch("missing").body()).contains("REMOTE_OBJECT_DAMAGED", name);
        assertThat(get("/api/v1/health")).contains("REMOTE_OBJECT_DAMAGED", name);
        try (var kafka = kafka(IsolationLevel.READ_COMMITTED, "missing")) {
            assertThatThrownBy(() -> take(1, () -> poll(kafka))).hasMessageContaining("corrupt message");
            Files.move(copy, object);
            assertThat(take(2, () -> poll(kafka))).containsExactly("kept", "tail");
        }
        assertThat(get("/api/v1/health")).doesNotContain("missing-0");
    }

    @Test
    void readersWaitForTheEndOfAnOutage() throws IOException {
        client.admin().createTopic("routed", 1, 1);
        Path unmounted = Files.move(store, store.resolveSibling("unmounted"));
        Files.createDirectory(store); // the mount point
        try (var kafka = kafka(IsolationLevel.READ_COMMITTED, "outage", "local");
                var queue = client.queue("workers", "outage")) {
            try {
                cli("route create copy --from outage --to routed --from-beginning");
                assertThat(take(1, () -> poll(kafka))).containsExactly("local");
                assertThat(queue.receive(1, POLL)).isEmpty();
                Await.until(
                        "the route reports the outage",
                        () -> cli("route describe copy").contains("object store"));
                assertThat(httpFetch("outage").statusCode()).isEqualTo(503);
                assertThat(get("/api/v1/health")).contains("REMOTE_STORAGE_FAILING", "outage-0");
                assertThat(metric("read_failures_total")).isPositive();
                get("/ready");
            } finally {
                Files.move(unmounted, store, StandardCopyOption.ATOMIC_MOVE);
            }
            assertThat(take(2, () -> poll(kafka))).containsExactly("kept", "tail");
            List<QueueMessage> messages = take(2, () -> queue.receive(2, POLL));
            assertThat(messages).map(QueueMessage::deliveryCount).containsExactly(1, 1);
            messages.get(0).reject("bad").join();
        }
        for (String topic : List.of("routed", "outage.dlq")) {
            assertThat(ExtremeRecordsTest.read(client, topic, 1).get(0).value()).isEqualTo(Bytes.utf8("kept"));
        }
    }

    /** Opening a named pipe blocks until it has a writer. */
    @Test
    void hangingDownloadDelaysNoOtherPartition(@TempDir Path aside) throws Exception {
        Path object = firstObject("hanging");
        Path copy = Files.move(object, aside.resolve("copy"));
        assertThat(new ProcessBuilder("mkfifo", object.toString()).start().waitFor())
                .isZero();
        double failures = metric("read_failures_total");
        try (var kafka = kafka(IsolationLevel.READ_COMMITTED, "hanging", "local", "intact")) {
            assertThat(take(3, () -> poll(kafka))).containsExactlyInAnyOrder("local", "kept", "tail");
            assertThat(metric("read_failures_total")).as("timeouts").isEqualTo(failures);
        } finally {
            Path pipe = Files.move(object, aside.resolve("pipe"));
            Files.move(copy, object);
            new RandomAccessFile(pipe.toFile(), "rw").close();
        }
    }

    private static Stream<TopicDescription.RemoteLogDescription> remoteLogs(String topic) {
        return client.admin().describeTopic(topic).partitions().stream()
                .map(it -> it.remote().orElseThrow());
    }

    private static Path firstObject(String topic) throws IOException {
        Path directory = Path.of(
                URI.create(client.admin().describeTopic(topic).remoteUrl().orElseThrow()));
        try (Stream<Path> objects = Files.list(directory.resolve("0/data"))) {
            return objects.min(Path::compareTo).orElseThrow();
        }
    }

    /** Without a reset policy, the consumer throws on OFFSET_OUT_OF_RANGE. */
    private static KafkaConsumer<String, String> kafka(IsolationLevel isolation, String... topics) {
        Map<String, Object> settings = Map.of(
                "bootstrap.servers",
                cluster.bootstrap(),
                "isolation.level",
                isolation.name().toLowerCase(Locale.ROOT),
                "fetch.max.wait.ms",
                "50",
                "auto.offset.reset",
                "none");
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.assign(Stream.of(topics)
                .flatMap(topic -> consumer.partitionsFor(topic).stream())
                .map(it -> new org.apache.kafka.common.TopicPartition(it.topic(), it.partition()))
                .toList());
        consumer.seekToBeginning(consumer.assignment());
        return consumer;
    }

    private static List<String> poll(KafkaConsumer<String, String> consumer) {
        List<String> values = new ArrayList<>();
        consumer.poll(POLL).forEach(record -> values.add(record.value()));
        return values;
    }

    private static long offset(AdminClient admin, String topic, OffsetSpec spec) throws Exception {
        var partition = new org.apache.kafka.common.TopicPartition(topic, 0);
        return admin.listOffsets(Map.of(partition, spec))
                .partitionResult(partition)
                .get()
                .offset();
    }

    private static <T> List<T> take(int count, Supplier<Iterable<T>> poll) {
        List<T> taken = new ArrayList<>();
        Await.until("all records have arrived", () -> {
            poll.get().forEach(taken::add);
            return taken.size() >= count;
        });
        return taken;
    }

    private static String cli(String command) {
        return ExtremeRecordsTest.cli(cluster, 0, command);
    }

    private static double metric(String name) {
        String prefix = "millrace_remote_" + name + " ";
        return get("/metrics")
                .lines()
                .filter(line -> line.startsWith(prefix))
                .mapToDouble(line -> Double.parseDouble(line.substring(prefix.length())))
                .findFirst()
                .orElseThrow();
    }

    private static String get(String path) {
        HttpResponse<String> response =
                send(HttpRequest.newBuilder(cluster.http(1).resolve(path)));
        assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
        return response.body();
    }

    private static HttpResponse<String> httpFetch(String topic) {
        return send(HttpRequest.newBuilder(cluster.http(1).resolve("/api/v1/actions/fetch"))
                .header("Content-Type", "application/json")
                .POST(HttpRequest.BodyPublishers.ofString("{\"topic\":\"" + topic + "\"}")));
    }

    private static HttpResponse<String> send(HttpRequest.Builder request) {
        return HttpClient.newHttpClient()
                .sendAsync(request.version(HttpClient.Version.HTTP_1_1).build(), HttpResponse.BodyHandlers.ofString())
                .join();
    }
}
