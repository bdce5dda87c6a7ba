package io.millrace.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.StatusRuntimeException;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.FetchedRecords;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.queue.QueueMessage;
import io.millrace.client.scheduler.HalfMessageProducer;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.testing.Await;
import io.millrace.testing.CommandWords;
import io.millrace.testkit.EmbeddedCluster;
import io.millrace.testkit.MillraceExtension;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests that every accepted record passes through all internal copies, and that no record blocks other topics. */
@Tag("slow")
@Timeout(120)
class ExtremeRecordsTest {
    private static final long SEED = Long.getLong("records.seed", 56);
    private static final Map<String, String> ANY_TIME =
            Map.of("retention.ms", "-1", "message.timestamp.after.max.ms", "" + Long.MAX_VALUE);

    /** Its request limit lets tests import records that the target refuses. */
    @RegisterExtension
    static final MillraceExtension SOURCE =
            new MillraceExtension(1, Map.of("millrace.max-request-size", "3 MiB", "millrace.cleanup-interval", "1s"));

    @RegisterExtension
    static final MillraceExtension TARGET = new MillraceExtension(1, Map.of("millrace.max-request-size", "2 MiB"));

    private final MillraceClient source = SOURCE.cluster().client();
    private final MillraceClient target = TARGET.cluster().client();
    private final ManagedChannel channel = ManagedChannelBuilder.forTarget(
                    SOURCE.cluster().bootstrap())
            .usePlaintext()
            .build();
    private final Path directory;

    ExtremeRecordsTest(@TempDir Path directory) {
        this.directory = directory;
    }

    @AfterEach
    void cleanUp() {
        channel.shutdownNow();
        clear(source);
        clear(target);
        source.close();
        target.close();
    }

    @Test
    @Tag("full")
    @Timeout(600)
    void recordIsRefusedOrPassesUnchangedThroughEveryCopy() {
        Stream.of("in", "routed", "delayed", "undecided")
                .forEach(topic -> source.admin().createTopic(topic, 1, 1, ANY_TIME));
        source.routes().create("copy", "in", "routed", "");
        List<StoredRecord> records = produceExtremeRecords();
        int count = records.size();
        List<String> pending = new ArrayList<>();
        try (var halves = source.scheduler()
                .halfMessageProducer(
                        "undecided",
                        "shop",
                        Duration.ofMillis(100),
                        (id, record) -> HalfMessageProducer.Decision.UNKNOWN)) {
            for (StoredRecord record : records) {
                schedule("delayed", record, Duration.ZERO);
                pending.add(schedule("delayed", record, Duration.ofDays(1)));
                halves.prepare(toSend("undecided", record));
            }
            Await.until(
                    "the half messages are dead letters",
                    () -> source.scheduler().list("undecided", 1).isEmpty());
        }
        assertSame("route", read(source, "routed", count), records);
        assertContent("scheduler", read(source, "delayed", count), 0, records);
        assertContent("queue", rejectAll("in", count), 0, records);
        assertContent("dead letters", rejectAll("in.dlq", count), 8, records);
        assertContent("their dead letters", read(source, "in.dlq.dlq", count), 16, records);
        source.queueAdmin().redriveDeadLetters("in", "in");
        assertContent("redrive", rejectAll("in", count), 0, records);
        assertContent("undecided", read(source, "undecided.dlq", count), 6, records);
        read(source, "in.dlq", 2L * count);

        cli(SOURCE, 0, "backup create --to " + directory);
        restore(0);
        assertCopied("in", "in.dlq", "in.dlq.dlq", "undecided.dlq");
        pending.forEach(id -> assertThat(target.scheduler()
                        .describe(id, true)
                        .equals(source.scheduler().describe(id, true)))
                .as(id)
                .isTrue());
        clear(target);
        cli(
                TARGET,
                0,
                "mirror --cutover --topics in|in.dlq.dlq --from "
                        + SOURCE.cluster().bootstrap());
        assertCopied("in", "in.dlq.dlq");
        assertCompactionKeepsTheLatest(records);
    }

    private List<StoredRecord> produceExtremeRecords() {
        Random random = new Random(SEED);
        List<StoredRecord> accepted = new ArrayList<>();
        for (int i = 0; i < 3 * ExtremeRecord.HEADER_KINDS; i++) {
            ExtremeRecord record = ExtremeRecord.generate(random, i / 3, i % 3 == 0);
            try {
                accepted.add(record.at(produce("in", 0, record.batch(random.nextBoolean()))));
            } catch (StatusRuntimeException e) {
                assertThat(e).hasMessageContainingAll("INVALID_ARGUMENT", "header");
            }
        }
        assertThat(accepted.size()).isEqualTo(18);
        return accepted;
    }

    /** An import puts several records into each batch, which compaction must then encode again. */
    private void assertCompactionKeepsTheLatest(List<StoredRecord> all) {
        List<StoredRecord> records =
                all.stream().filter(it -> it.timestampMillis() < Long.MAX_VALUE).toList();
        source.admin()
                .createTopic(
                        "compacted",
                        1,
                        1,
                        Map.of("cleanup.policy", "compact", "segment.ms", "1", "min.cleanable.dirty.ratio", "0"));
        source.importer("compacted", 0).append(0, records, all.size());
        List<StoredRecord> latest = records.stream()
                .filter(it -> it.key() != null
                        && records.stream()
                                .noneMatch(
                                        later -> later.offset() > it.offset() && Objects.equals(it.key(), later.key())))
                .toList();
        Await.until(
                "the log is compacted",
                () -> read(source, "compacted", all.size()).size() <= latest.size());
        assertSame("compaction", read(source, "compacted", all.size()), latest);
    }

    @Test
    void plainAndScheduledRecordsHaveTheSameHeaderLimit() {
        source.admin().createTopic("plain", 1, 1);
        var request = ProduceRequest.newBuilder().setTopic("plain");
        request.getRecordsBuilder()
                .addRecordsBuilder()
                .addAllHeaders(Collections.nCopies(10_001, io.millrace.protocol.v1.Header.getDefaultInstance()));
        var record = new StoredRecord(0, 0, null, null, Collections.nCopies(10_001, new Header("", null)));

        assertThatThrownBy(() -> MessageServiceGrpc.newBlockingStub(channel).produce(request.build()))
                .hasMessageContaining("10001 headers");
        assertThatThrownBy(() -> schedule("plain", record, Duration.ZERO)).hasMessageContaining("10001 headers");
    }

    @Test
    void oneRequestOrResponseDecompressesABoundedAmount() {
        source.admin().createTopic("zeros", 10, 1, ANY_TIME);
        RecordBatchBuilder builder = new RecordBatchBuilder(16 << 20);
        byte[] zeros = new byte[1_000_000];
        IntStream.range(0, 16)
                .forEach(i -> assertThat(builder.tryAppend(1L << 40, null, Bytes.wrap(zeros), List.of()))
                        .isTrue());
        byte[] batch = builder.build(Compression.ZSTD).toByteArray();

        for (int i = 0; i < 5; i++) {
            produce("zeros", 0, batch);
        }

        FetchedRecords fetched = source.reader("zeros", 0).fetch(0).join();
        assertThat(fetched.nextOffset()).isEqualTo(fetched.records().size()).isBetween(1L, 40L);
        try (var consumer = source.newConsumer(ConsumerSettings.DEFAULT)) {
            consumer.assign(List.of(new TopicPartition("zeros", 0)));
            consumer.seek(new TopicPartition("zeros", 0), 0);
            assertThat(consumer.poll(Duration.ofMinutes(1)).size()).isBetween(1, 40);
        }
        var fetch = FetchRequest.newBuilder();
        for (int i = 1; i < 10; i++) {
            produce("zeros", i, batch);
            fetch.addPartitionsBuilder().setTopic("zeros").setPartition(i).setMaxBytes(1);
        }
        assertThat(
                        MessageServiceGrpc.newBlockingStub(channel)
                                .fetch(fetch.setMaxBytes(3 << 20).build())
                                .getPartitionsList()
                                .stream()
                                .mapToInt(it -> it.getRecordsCount())
                                .sum())
                .isEqualTo(1);

        Map<String, Object> settings = Map.of(
                "bootstrap.servers",
                SOURCE.cluster().bootstrap(),
                "compression.type",
                "zstd",
                "batch.size",
                17 << 20,
                "buffer.memory",
                256 << 20,
                "max.request.size",
                Integer.MAX_VALUE,
                "linger.ms",
                60_000);
        try (var kafka = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            var sent = IntStream.range(0, 160)
                    .mapToObj(i -> kafka.send(
                            new org.apache.kafka.clients.producer.ProducerRecord<>("zeros", i % 10, null, zeros)))
                    .toList();
            kafka.flush();
            assertThat(sent).allSatisfy(it -> assertThat(it).succeedsWithin(Duration.ZERO));
            assertThat(kafka.metrics().values())
                    .filteredOn(it -> it.metricName().name().equals("record-retry-total"))
                    .anyMatch(it -> (double) it.metricValue() > 0);
        }
    }

    /** Version 1.0.0 accepted these records, and saved each malformed byte of a header key as U+FFFD. */
    @Test
    void backupWithRecordsThatAreNowRefusedIsRestored() {
        StoredRecord many = new StoredRecord(1, 1, null, null, Collections.nCopies(200_000, new Header("", null)));
        create("old", withHeader(0, "\ufffd".repeat(900_000)), many);
        cli(SOURCE, 0, "backup create --to " + directory);

        assertThat(restore(0)).contains("offset 0 of old-0");
        assertSame("restore", read(target, "old", 2), List.of(withHeader(0, "?".repeat(900_000)), many));
    }

    @Test
    void restoreContinuesAfterAFailedTopicAndResumesWithoutDuplicates() {
        create("bad", withHeader(0, "a"), withHeader(1, "x".repeat(2_500_000)), withHeader(2, "c"));
        create("good", withHeader(0, "a"));
        commit(source, "bad", 2);
        commit(source, "good", 0);
        String cancelled = schedule("good", withHeader(0, ""), Duration.ofDays(1));
        source.routes().create("held", "good", "bad", "");
        cli(SOURCE, 0, "backup create --to " + directory);

        assertThat(restore(1)).contains("topic bad: ", "offset 1 of bad-0", "too large");
        assertCopied("good");
        assertThat(committed()).containsExactly(0L);
        assertThat(target.routes().list()).isEmpty();
        commit(target, "good", 1);
        target.scheduler().cancel(cancelled);

        target.importer("bad", 0).append(1, List.of(new StoredRecord(1, 1, null, Bytes.EMPTY, List.of())), 2);
        assertThat(restore(1)).contains("bad-0 differs from the backup");
        target.admin().deleteTopic("bad");
        assertThat(restore(1)).contains("too large");
        target.importer("bad", 0).append(1, List.of(withHeader(1, "shortened")), 2);
        restore(0);

        assertThat(read(target, "bad", 3))
                .containsExactly(withHeader(0, "a"), withHeader(1, "shortened"), withHeader(2, "c"));
        assertCopied("good");
        assertThat(committed()).containsExactlyInAnyOrder(1L, 2L);
        assertThat(target.scheduler().list("good", 9)).isEmpty();
        assertThat(target.routes().list()).hasSize(1);
        assertThat(target.admin().listTopics(false)).hasSize(2);
    }

    @Test
    void mirrorCopiesTheOtherPartitionsAndRefusesTheCutover() {
        create("refused", withHeader(0, "x".repeat(2_500_000)));
        source.admin().createTopic("long", 1, 1, ANY_TIME);
        source.importer("long", 0)
                .append(
                        0,
                        IntStream.range(0, 120_000)
                                .mapToObj(i -> withHeader(i, "h"))
                                .toList(),
                        120_000);

        assertThat(cli(TARGET, 1, "mirror --cutover --from " + SOURCE.cluster().bootstrap()))
                .contains("cannot copy refused-0");
        assertCopied("long");
    }

    private static StoredRecord withHeader(long offset, String key) {
        return new StoredRecord(offset, 1, null, Bytes.utf8("v" + offset), List.of(new Header(key, null)));
    }

    private void create(String topic, StoredRecord... records) {
        source.admin().createTopic(topic, 1, 1, ANY_TIME);
        source.importer(topic, 0).append(0, List.of(records), records.length);
    }

    private long produce(String topic, int partition, byte[] batch) {
        return MessageServiceGrpc.newBlockingStub(channel)
                .produce(ProduceRequest.newBuilder()
                        .setTopic(topic)
                        .setPartition(partition)
                        .setRecordBatches(ByteString.copyFrom(batch))
                        .build())
                .getBaseOffset();
    }

    private static ProducerRecord toSend(String topic, StoredRecord record) {
        return new ProducerRecord(topic, 0, record.key(), record.value(), null, record.headers());
    }

    private String schedule(String topic, StoredRecord record, Duration delay) {
        return source.scheduler().schedule(toSend(topic, record), delay).join().id();
    }

    private List<StoredRecord> rejectAll(String topic, int count) {
        read(source, topic, count);
        List<StoredRecord> received = new ArrayList<>();
        try (var queue = source.queue(topic, topic)) {
            while (received.size() < count) {
                for (QueueMessage message : queue.receive(count, Duration.ofSeconds(1))) {
                    ConsumerRecord record = message.record();
                    received.add(new StoredRecord(0, 0, record.key(), record.value(), record.headers()));
                    message.reject("x" + "\ud83d\ude00".repeat(200)).join();
                }
            }
        }
        return received;
    }

    private static void commit(MillraceClient client, String topic, long offset) {
        try (var consumer = client.newConsumer(ConsumerSettings.DEFAULT.withGroup("readers"))) {
            consumer.commitSync(Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(offset, "")));
        }
    }

    private List<Long> committed() {
        return target.admin().describeGroup("readers").partitions().stream()
                .map(it -> it.committedOffset().orElseThrow())
                .toList();
    }

    /** Waits until the topic exists and has reached the offset. */
    static List<StoredRecord> read(MillraceClient client, String topic, long end) {
        Await.until(
                topic + " exists",
                () -> client.admin().listTopics(false).stream()
                        .anyMatch(it -> it.name().equals(topic)));
        List<StoredRecord> records = new ArrayList<>();
        for (long offset = 0; offset < end; ) {
            assertThat(Thread.interrupted()).as(topic).isFalse();
            FetchedRecords fetched = client.reader(topic, 0).fetch(offset).join();
            records.addAll(fetched.records());
            offset = fetched.nextOffset();
        }
        return records;
    }

    private void assertCopied(String... topics) {
        for (String topic : topics) {
            long end = source.importer(topic, 0).endOffset();
            assertThat(target.importer(topic, 0).endOffset()).isEqualTo(end);
            assertSame(topic, read(target, topic, end), read(source, topic, end));
        }
    }

    /** Prints no records, because they are too large. */
    private static void assertSame(String copy, Object actual, Object expected) {
        assertThat(actual.equals(expected))
                .as("%s with -Drecords.seed=%d", copy, SEED)
                .isTrue();
    }

    /** Ignores offsets, timestamps, the order of the records, and the headers that were appended. */
    private static void assertContent(
            String copy, List<StoredRecord> actual, int appended, List<StoredRecord> expected) {
        assertSame(copy, content(actual, appended), content(expected, 0));
    }

    private static Map<StoredRecord, Long> content(List<StoredRecord> records, int appended) {
        return records.stream()
                .collect(Collectors.groupingBy(
                        it -> new StoredRecord(
                                0,
                                0,
                                it.key(),
                                it.value(),
                                it.headers().subList(0, it.headers().size() - appended)),
                        Collectors.counting()));
    }

    private static void clear(MillraceClient client) {
        client.routes().list().forEach(route -> client.routes().delete(route.name()));
        client.admin().listTopics(false).forEach(topic -> client.admin().deleteTopic(topic.name()));
    }

    private String restore(int status) {
        return cli(TARGET, status, "backup restore --offset-gap 0 --from " + directory);
    }

    static String cli(MillraceExtension cluster, int status, String command) {
        return cli(cluster.cluster(), status, command);
    }

    static String cli(EmbeddedCluster cluster, int status, String command) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        Console console = new Console(
                InputStream.nullInputStream(),
                out,
                new PrintStream(out, true, StandardCharsets.UTF_8),
                Map.of(),
                false);
        int actual = MillraceCli.run(console, CommandWords.split(command + " -b " + cluster.bootstrap()));
        String output = out.toString(StandardCharsets.UTF_8);
        assertThat(actual).as("%s: %s", command, output).isEqualTo(status);
        return output;
    }
}
