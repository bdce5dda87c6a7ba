package io.millrace.cluster.capacity;

import io.millrace.testing.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.message.InitProducerIdRequestData;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.ApiVersionsRequest;
import org.apache.kafka.common.requests.InitProducerIdRequest;
import org.apache.kafka.common.requests.InitProducerIdResponse;
import org.jspecify.annotations.Nullable;

/** Something of which an application can have many, such as connections. It grows in steps, on one server. */
abstract class Dimension implements AutoCloseable {
    private static final int WORKERS = 16;

    /** Creates a dimension on a server. */
    @FunctionalInterface
    interface Factory {
        Dimension on(Server server) throws Exception;
    }

    final Server server;
    private final int unitsPerItem;
    private final int itemsPerStep;
    private int items;

    private Dimension(Server server, int unitsPerItem, int itemsPerStep) {
        this.server = server;
        this.unitsPerItem = unitsPerItem;
        this.itemsPerStep = itemsPerStep;
    }

    /** Adds items, such as groups. It throws if the server refuses one, or has forgotten an earlier one. */
    abstract void add(int first, int count) throws Exception;

    /** Checks that the applications that were there first still work. */
    abstract void assertFirstApplicationWorks() throws Exception;

    /** Returns the units, such as offsets, of all steps that have succeeded. */
    final long count() {
        return (long) items * unitsPerItem;
    }

    final void step() throws Exception {
        add(items, itemsPerStep);
        items += itemsPerStep;
    }

    final void growTo(long units) throws Exception {
        while (count() < units) {
            step();
        }
    }

    @Override
    public void close() throws IOException {}

    private static AbstractRequest initProducer(@Nullable String transactionalId) {
        return new InitProducerIdRequest.Builder(new InitProducerIdRequestData()
                        .setTransactionalId(transactionalId)
                        .setTransactionTimeoutMs(60_000))
                .build((short) 4);
    }

    /** Connections that have sent one request, and are then idle. */
    static final class Connections extends Dimension {
        private static final AbstractRequest REQUEST = new ApiVersionsRequest.Builder().build((short) 3);

        private final List<Connection> open = new ArrayList<>();

        Connections(Server server) {
            super(server, 1, 250);
        }

        @Override
        void add(int first, int count) throws IOException {
            try {
                for (int i = 0; i < count; i++) {
                    Connection connection = server.connect();
                    open.add(connection);
                    connection.call(REQUEST);
                }
            } catch (IOException e) {
                // This process may be the one without file descriptors, and needs some to read the server's log.
                for (Connection connection : open.subList(first, open.size())) {
                    connection.close();
                }
                throw e;
            }
            open.get(0).call(REQUEST);
        }

        @Override
        void assertFirstApplicationWorks() throws IOException {
            for (Connection connection : open.subList(0, (int) count())) {
                connection.call(REQUEST);
            }
        }

        @Override
        public void close() throws IOException {
            for (Connection connection : open) {
                connection.close();
            }
        }
    }

    /** Idempotent producers times the partitions to which they have written. */
    static final class Producers extends Dimension {
        /** More than the five that Kafka remembers of each producer. */
        private static final int BATCHES = 6;

        private final Topic topic;
        private final long firstProducerId;
        private int firstProducerSequence;

        Producers(Server server, int partitions) throws Exception {
            super(server, partitions, 250);
            topic = server.createTopic("events", partitions);
            try (Connection connection = server.connect()) {
                firstProducerId = newProducerId(connection);
            }
            assertFirstApplicationWorks();
        }

        private static long newProducerId(Connection connection) {
            return ((InitProducerIdResponse) connection.callWithRetries(initProducer(null)))
                    .data()
                    .producerId();
        }

        @Override
        void add(int first, int count) throws Exception {
            Connection.forEach(server, WORKERS, count, (connection, item) -> {
                long producerId = newProducerId(connection);
                for (int sequence = 0; sequence < BATCHES; sequence++) {
                    connection.callWithRetries(topic.idempotentWrite(producerId, sequence));
                }
            });
            TopicPartition partition = new TopicPartition(topic.name(), 0);
            var state = server.admin().describeProducers(List.of(partition)).partitionResult(partition);
            if (state.get().activeProducers().size() <= first + count) {
                throw new IllegalStateException("it forgets idle producers");
            }
        }

        @Override
        void assertFirstApplicationWorks() throws IOException {
            try (Connection connection = server.connect()) {
                connection.callWithRetries(topic.idempotentWrite(firstProducerId, firstProducerSequence++));
            }
        }
    }

    /** The committed offsets of groups without members. */
    static final class Offsets extends Dimension {
        private final Topic topic;
        private final String metadata;

        Offsets(Server server, int partitions, int metadataLength) throws Exception {
            super(server, partitions, 50);
            this.topic = server.createTopic("offsets-" + metadataLength, partitions);
            this.metadata = "m".repeat(metadataLength);
        }

        private String group(int number) {
            return topic.name() + "-group-" + number;
        }

        @Override
        void add(int first, int count) throws Exception {
            Connection.forEach(server, 4, count, (connection, item) -> {
                // Kafka creates its topic for offsets when a client looks for a coordinator.
                if (first == 0) {
                    server.admin().listConsumerGroupOffsets(group(item)).all().get();
                }
                connection.callWithRetries(topic.commit(group(first + item), metadata));
            });
        }

        @Override
        void assertFirstApplicationWorks() {
            List<String> protocols = List.of("classic", "consumer");
            for (int i = 0; i < protocols.size(); i++) {
                var settings = server.clientSettings("group.id", group(i), "group.protocol", protocols.get(i));
                try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings)) {
                    consumer.subscribe(List.of(topic.name()));
                    // Without the committed offsets, the consumer would start at the end.
                    Await.until(
                            "the consumer has restarted",
                            () -> !consumer.poll(Duration.ofMillis(100)).isEmpty());
                    consumer.commitSync();
                }
            }
        }
    }

    /** Transactional ids that are used once, as Flink creates one for each checkpoint. */
    static final class TransactionalIds extends Dimension {
        private final Topic topic;
        private final KafkaProducer<String, String> firstProducer;

        TransactionalIds(Server server) throws Exception {
            super(server, 1, 5_000);
            topic = server.createTopic("transactions", 1);
            firstProducer = new KafkaProducer<>(server.clientSettings("transactional.id", "first"));
            firstProducer.initTransactions();
            assertFirstApplicationWorks();
        }

        private static String idOf(int checkpoint) {
            return "kafka-sink-0-" + checkpoint;
        }

        @Override
        void add(int first, int count) throws Exception {
            Connection.forEach(
                    server,
                    4 * WORKERS,
                    count,
                    (connection, item) -> connection.callWithRetries(initProducer(idOf(first + item))));
            assertFirstApplicationWorks(); // At the limit, the ids that have been idle for longest are evicted.
            // This fails if one of the oldest ids has been evicted.
            server.admin()
                    .describeTransactions(IntStream.range(0, 100)
                            .mapToObj(TransactionalIds::idOf)
                            .toList())
                    .all()
                    .get();
        }

        @Override
        void assertFirstApplicationWorks() {
            firstProducer.beginTransaction();
            var _ = firstProducer.send(new ProducerRecord<>(topic.name(), "value"));
            firstProducer.commitTransaction();
        }

        @Override
        public void close() {
            firstProducer.close(Duration.ZERO);
        }
    }

    /** Partitions with one record each. */
    static final class Partitions extends Dimension {
        private static final int PER_TOPIC = 500;

        private final List<Topic> topics = new ArrayList<>();

        Partitions(Server server) {
            super(server, PER_TOPIC, 1);
        }

        @Override
        void add(int first, int count) throws Exception {
            for (int i = first; i < first + count; i++) {
                topics.add(server.createTopic("topic-" + i, PER_TOPIC));
            }
        }

        @Override
        void assertFirstApplicationWorks() throws IOException {
            try (Connection connection = server.connect()) {
                connection.callWithRetries(topics.get(0).plainWrite(1));
            }
        }
    }
}
