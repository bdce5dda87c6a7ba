package io.millrace.cluster.standby;

import io.millrace.cluster.ProcessCluster;
import io.millrace.testing.Await;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Kafka's unmodified clients for one topic. They remember which records either cluster has acknowledged. */
final class Applications {
    static final String TOPIC = "orders";
    static final String GROUP = "billing";
    static final String QUEUE = "shipping";
    static final List<TopicPartition> PARTITIONS =
            IntStream.range(0, 3).mapToObj(i -> new TopicPartition(TOPIC, i)).toList();

    private static final Duration POLL = Duration.ofMillis(100);
    private static final int TIMEOUT_MILLIS = (int) Await.TIMEOUT.toMillis();

    /** A record and its position. Each value is produced only once. */
    record Order(int partition, long offset, String value) {}

    private final AtomicInteger numbers = new AtomicInteger();
    private final Set<Order> acknowledged = ConcurrentHashMap.newKeySet();

    /** A producer that writes in the background until its first failure. */
    final class Load implements AutoCloseable {
        private final KafkaProducer<String, String> producer;
        private final CompletableFuture<Exception> failure = new CompletableFuture<>();

        private Load(ProcessCluster cluster) {
            // Each round waits for its batches, so the linger time limits the rate.
            producer = producer(cluster, Map.of("linger.ms", 30));
            new Thread(this::run, "standby-load").start();
        }

        private void run() {
            try {
                while (true) {
                    send(producer, "load", 1, acknowledged);
                }
            } catch (Exception e) {
                failure.complete(e);
            }
        }

        Exception awaitFailure() {
            Await.until("the load fails", failure::isDone);
            return failure.join();
        }

        void requireRunning() {
            if (failure.isDone()) {
                throw new AssertionError("the load has failed", failure.join());
            }
        }

        @Override
        public void close() {
            producer.close(Duration.ZERO);
        }
    }

    Load startLoad(ProcessCluster cluster) {
        return new Load(cluster);
    }

    Set<Order> acknowledged() {
        return Set.copyOf(acknowledged);
    }

    /** Writes ten records to each partition. */
    Set<Order> write(ProcessCluster cluster, String label) throws Exception {
        Set<Order> written = ConcurrentHashMap.newKeySet();
        try (var producer = producer(cluster, Map.of())) {
            send(producer, label, 10, written);
        }
        acknowledged.addAll(written);
        return written;
    }

    /** Commits one transaction and aborts one. Returns the producer with a third one open. */
    KafkaProducer<String, String> transact(ProcessCluster cluster) throws Exception {
        var producer = producer(cluster, Map.of("transactional.id", "checkout", "transaction.timeout.ms", 900_000));
        producer.initTransactions();
        producer.beginTransaction();
        send(producer, "committed", 2, acknowledged);
        producer.commitTransaction();
        producer.beginTransaction();
        send(producer, "aborted", 2, ConcurrentHashMap.newKeySet());
        producer.abortTransaction();
        producer.beginTransaction();
        send(producer, "aborted", 2, ConcurrentHashMap.newKeySet());
        return producer;
    }

    /** Adds each acknowledged record to {@code written}, even if another one fails. */
    private void send(KafkaProducer<String, String> producer, String label, int perPartition, Set<Order> written)
            throws Exception {
        List<Future<RecordMetadata>> results = new ArrayList<>();
        for (int i = 0; i < perPartition * PARTITIONS.size(); i++) {
            String value = label + "-" + numbers.incrementAndGet();
            results.add(producer.send(
                    new ProducerRecord<>(TOPIC, i % PARTITIONS.size(), null, value), (at, failure) -> {
                        if (failure == null) {
                            written.add(new Order(at.partition(), at.offset(), value));
                        }
                    }));
        }
        for (Future<RecordMetadata> result : results) {
            result.get();
        }
    }

    /** Returns all committed records. */
    static Set<Order> read(ProcessCluster cluster) {
        return readAfter(cluster, Set.of());
    }

    /** Reads to the end, as a consumer that has already seen these records. An offset out of range is an error. */
    static Set<Order> readAfter(ProcessCluster cluster, Set<Order> seen) {
        try (var consumer = consumer(cluster, Map.of("auto.offset.reset", "none"))) {
            consumer.assign(PARTITIONS);
            for (TopicPartition partition : PARTITIONS) {
                consumer.seek(
                        partition,
                        seen.stream()
                                .filter(order -> order.partition() == partition.partition())
                                .mapToLong(order -> order.offset() + 1)
                                .max()
                                .orElse(0));
            }
            return readToEnd(consumer);
        }
    }

    /** Joins the group, reads to the end, and commits. */
    static Set<Order> readInGroup(ProcessCluster cluster) {
        try (var consumer = consumer(cluster, Map.of("group.id", GROUP, "auto.offset.reset", "earliest"))) {
            consumer.subscribe(List.of(TOPIC));
            Set<Order> read = readToEnd(consumer);
            consumer.commitSync();
            return read;
        }
    }

    private static Set<Order> readToEnd(KafkaConsumer<String, String> consumer) {
        Map<TopicPartition, Long> ends = consumer.endOffsets(PARTITIONS);
        Set<Order> read = new HashSet<>();
        Await.until("the consumer has reached " + ends, () -> {
            read.addAll(orders(consumer.poll(POLL)));
            return consumer.assignment().containsAll(PARTITIONS)
                    && ends.entrySet().stream().allMatch(end -> consumer.position(end.getKey()) >= end.getValue());
        });
        return read;
    }

    /** Accepts messages until it has seen the wanted ones. Adds confirmed acceptances to {@code finished}. */
    static Set<Order> work(ProcessCluster cluster, Collection<Order> wanted, Set<Order> finished) {
        Map<String, Object> settings = Map.of("bootstrap.servers", cluster.addresses(), "group.id", QUEUE);
        Set<Order> delivered = new HashSet<>();
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(TOPIC));
            Await.until(
                    "the queue has delivered the remaining messages",
                    () -> {
                        List<Order> orders = orders(consumer.poll(POLL));
                        delivered.addAll(orders);
                        consumer.commitSync()
                                .forEach((partition, failure) -> orders.stream()
                                        .filter(order ->
                                                failure.isEmpty() && order.partition() == partition.partition())
                                        .forEach(finished::add));
                        return wanted.stream()
                                .filter(order -> !delivered.contains(order))
                                .limit(10)
                                .toList();
                    },
                    List::isEmpty);
        }
        return delivered;
    }

    private static List<Order> orders(ConsumerRecords<String, String> records) {
        List<Order> orders = new ArrayList<>();
        records.forEach(record -> orders.add(new Order(record.partition(), record.offset(), record.value())));
        return orders;
    }

    private static KafkaProducer<String, String> producer(ProcessCluster cluster, Map<String, Object> more) {
        Map<String, Object> settings = new HashMap<>(more);
        settings.putAll(Map.of("bootstrap.servers", cluster.addresses(), "max.block.ms", TIMEOUT_MILLIS));
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    private static KafkaConsumer<String, String> consumer(ProcessCluster cluster, Map<String, Object> more) {
        Map<String, Object> settings = new HashMap<>(more);
        settings.putAll(Map.of("bootstrap.servers", cluster.addresses(), "default.api.timeout.ms", TIMEOUT_MILLIS));
        settings.putAll(
                Map.of("isolation.level", "read_committed", "enable.auto.commit", false, "fetch.max.wait.ms", 100));
        return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }
}
