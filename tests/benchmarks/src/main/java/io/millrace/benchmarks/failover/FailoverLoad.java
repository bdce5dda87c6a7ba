package io.millrace.benchmarks.failover;

import io.millrace.benchmarks.failover.WaitTimeline.Outage;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.NewTopic;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.protocol.Bytes;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** A light load from one kind of client. Each operation is repeated on its own thread, and retried after an error. */
final class FailoverLoad {
    static final List<Integer> PARTITIONS = IntStream.range(0, 6).boxed().toList();
    private static final Duration PAUSE = Duration.ofMillis(50);
    private static final byte[] VALUE = new byte[100];

    enum Operation {
        WRITE,
        READ,
        COMMIT,
        NEW_PRODUCER,
        CREATE_TOPIC
    }

    private final Map<WaitTimeline, Operation> timelines = new HashMap<>();
    private final List<WaitTimeline> reads =
            PARTITIONS.stream().map(partition -> timeline(Operation.READ)).toList();
    private final List<Thread> threads = new ArrayList<>();
    private final List<Runnable> cleanups = new ArrayList<>();
    private volatile CountDownLatch nextFault = new CountDownLatch(1);
    private volatile boolean idle;
    private volatile boolean stopped;

    static double now() {
        return System.nanoTime() / 1e9;
    }

    /** Starts Millrace's client. It also creates topics on the brokers {@code createOn}, unless that is empty. */
    void startMillrace(FailoverCluster cluster, String topic, String group, List<Integer> createOn) throws IOException {
        var records = PARTITIONS.stream()
                .map(partition -> ProducerRecord.of(topic, Bytes.wrap(VALUE)).withPartition(partition))
                .toList();
        // Separate clients, so that one operation does not detect the fault for another.
        var producer = open(cluster).newProducer(ProducerSettings.DEFAULT);
        var reader = open(cluster).newConsumer(ConsumerSettings.DEFAULT);
        var member = open(cluster).newConsumer(ConsumerSettings.DEFAULT.withGroup(group));
        reader.assign(reader.partitionsOf(topic));
        member.subscribe(topic);
        records.forEach(record -> repeat(Operation.WRITE, () -> producer.sendSync(record)));
        repeat(Operation.READ, () -> {
            reader.poll(PAUSE)
                    .forEach(record ->
                            reads.get(record.topicPartition().partition()).succeeded(now(), 0));
            return true;
        });
        repeat(Operation.COMMIT, () -> {
            member.poll(PAUSE);
            member.commitSync(Map.of(member.assignment().iterator().next(), new OffsetAndMetadata(0, "" + now())));
            return true;
        });
        repeat(Operation.NEW_PRODUCER, () -> {
            try (MillraceClient client = cluster.millraceClient()) {
                return client.newProducer(ProducerSettings.DEFAULT).sendSync(records.get(0));
            }
        });
        if (!createOn.isEmpty()) {
            var admin = open(cluster).admin();
            repeat(
                    Operation.CREATE_TOPIC,
                    () -> admin.createTopic(new NewTopic("" + UUID.randomUUID(), List.of(createOn))));
        }
    }

    private MillraceClient open(FailoverCluster cluster) throws IOException {
        MillraceClient client = cluster.millraceClient();
        cleanups.add(client::close);
        return client;
    }

    /** Starts the same operations with Kafka's client. */
    void startKafka(FailoverCluster cluster, String topic, String group, List<Integer> createOn) throws IOException {
        var records = PARTITIONS.stream()
                .map(partition ->
                        new org.apache.kafka.clients.producer.ProducerRecord<>(topic, partition, VALUE, VALUE))
                .toList();
        var settings = cluster.kafkaSettings();
        var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
        var reader = kafkaConsumer(settings);
        settings.put("group.id", group);
        var member = kafkaConsumer(settings);
        cleanups.add(() -> producer.close(Duration.ZERO));
        cleanups.add(() -> List.of(reader, member).forEach(each -> each.close(CloseOptions.timeout(Duration.ZERO))));
        reader.assign(PARTITIONS.stream()
                .map(partition -> new TopicPartition(topic, partition))
                .toList());
        member.subscribe(List.of(topic));
        records.forEach(
                record -> repeat(Operation.WRITE, () -> producer.send(record).get()));
        repeat(Operation.READ, () -> {
            reader.poll(PAUSE).forEach(record -> reads.get(record.partition()).succeeded(now(), 0));
            return true;
        });
        repeat(Operation.COMMIT, () -> {
            member.poll(PAUSE);
            var offset = new org.apache.kafka.clients.consumer.OffsetAndMetadata(0, "" + now());
            member.commitSync(Map.of(member.assignment().iterator().next(), offset));
            return true;
        });
        repeat(Operation.NEW_PRODUCER, () -> {
            var created = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
            try {
                return created.send(records.get(0)).get();
            } finally {
                created.close(Duration.ZERO);
            }
        });
        if (!createOn.isEmpty()) {
            // An existing Admin stays with a frozen controller for 60 s or more, which would hide the failover.
            var adminSettings = cluster.kafkaSettings();
            adminSettings.putAll(
                    Map.of("bootstrap.servers", cluster.address(createOn.get(0)), "default.api.timeout.ms", 1_500));
            repeat(Operation.CREATE_TOPIC, () -> {
                var created = new org.apache.kafka.clients.admin.NewTopic("" + UUID.randomUUID(), Map.of(0, createOn));
                Admin admin = Admin.create(adminSettings);
                try {
                    return admin.createTopics(List.of(created)).all().get();
                } finally {
                    admin.close(Duration.ZERO);
                }
            });
        }
    }

    static KafkaConsumer<byte[], byte[]> kafkaConsumer(Map<String, Object> settings) {
        return new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    private WaitTimeline timeline(Operation operation) {
        WaitTimeline timeline = new WaitTimeline();
        timelines.put(timeline, operation);
        return timeline;
    }

    private void repeat(Operation operation, Callable<?> attempt) {
        WaitTimeline timeline = timeline(operation);
        boolean costly = operation == Operation.NEW_PRODUCER || operation == Operation.CREATE_TOPIC;
        long pauseNanos = (costly ? Duration.ofSeconds(1) : PAUSE).toNanos();
        Thread thread = new Thread(() -> {
            while (!stopped) {
                try {
                    CountDownLatch wakeUp = nextFault;
                    if (!idle) {
                        attempt.call();
                        timeline.succeeded(now(), wakeUp.getCount() == 0 ? 0 : pauseNanos / 1e9);
                    }
                    var _ = wakeUp.await(pauseNanos, TimeUnit.NANOSECONDS);
                } catch (Exception e) {
                    LockSupport.parkNanos(PAUSE.toNanos());
                }
            }
        });
        threads.add(thread);
        thread.start();
    }

    void pause() {
        idle = true;
    }

    /** Starts the measurement, and ends the pause of every operation. */
    void measureFrom(double time) {
        timelines.keySet().forEach(timeline -> timeline.reset(time));
        idle = false;
        CountDownLatch wakeUp = nextFault;
        nextFault = new CountDownLatch(1);
        wakeUp.countDown();
    }

    boolean worksSince(double time) {
        return timelines.keySet().stream().allMatch(timeline -> timeline.hasSucceededSince(time));
    }

    Map<Operation, Outage> outages() {
        Map<Operation, Outage> outages = new EnumMap<>(Operation.class);
        timelines.forEach((timeline, operation) -> outages.merge(operation, timeline.outage(now()), Outage::worst));
        return outages;
    }

    void stop() throws InterruptedException {
        stopped = true;
        threads.forEach(Thread::interrupt);
        for (Thread thread : threads) {
            thread.join();
        }
        cleanups.forEach(Runnable::run);
    }
}
