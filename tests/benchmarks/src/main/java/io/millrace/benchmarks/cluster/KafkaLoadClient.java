package io.millrace.benchmarks.cluster;

import io.millrace.cli.load.LoadGenerator;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.function.LongConsumer;
import java.util.stream.IntStream;
import org.apache.kafka.clients.CommonClientConfigs;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.GroupNotEmptyException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** The Kafka client, with {@code acks=all} and idempotence. */
final class KafkaLoadClient implements LoadClient {
    private final String bootstrap;
    private final boolean flushed;
    private final Admin admin;

    /**
     * Creates a client.
     *
     * @param flushed whether each append is flushed to disk before it is acknowledged
     */
    KafkaLoadClient(String bootstrap, boolean flushed) {
        this.bootstrap = bootstrap;
        this.flushed = flushed;
        this.admin = Admin.create(Map.of(CommonClientConfigs.BOOTSTRAP_SERVERS_CONFIG, bootstrap));
    }

    @Override
    public void createTopic(String topic, int partitions) throws Exception {
        Map<String, String> configuration = new HashMap<>();
        configuration.put("min.insync.replicas", "2");
        configuration.put("file.delete.delay.ms", "0");
        if (flushed) {
            configuration.put("flush.messages", "1");
        }
        admin.createTopics(List.of(new NewTopic(topic, partitions, (short) 3).configs(configuration)))
                .all()
                .get();
        awaitLeaders(topic, partitions);
    }

    /**
     * Waits until each partition accepts a record. A broker that is just becoming leader rejects the first of several
     * batches in flight and accepts the second. It then rejects the first (OutOfOrderSequenceException) until that
     * expires two minutes later. Observed with Kafka 4.2.2.
     */
    private void awaitLeaders(String topic, int partitions) throws Exception {
        try (KafkaProducer<byte[], byte[]> producer = producer(0, Map.of())) {
            List<Future<?>> sends = new ArrayList<>();
            for (int partition = 0; partition < partitions; partition++) {
                sends.add(producer.send(new ProducerRecord<>(topic, partition, null, new byte[0])));
            }
            for (Future<?> send : sends) {
                send.get();
            }
        }
    }

    @Override
    public void deleteTopic(String topic) throws Exception {
        admin.deleteTopics(List.of(topic)).all().get();
    }

    /** Returns the only setting that a client needs. */
    Map<String, Object> defaultSettings() {
        return Map.of(CommonClientConfigs.BOOTSTRAP_SERVERS_CONFIG, bootstrap);
    }

    KafkaProducer<byte[], byte[]> transactionalProducer(String transactionalId) {
        return producer(LINGER_MILLIS, Map.of(ProducerConfig.TRANSACTIONAL_ID_CONFIG, transactionalId));
    }

    /**
     * Starts flushing each append to Kafka's transaction state log, if this client flushes its topics. The log
     * exists once a transactional producer has been initialized.
     */
    void flushTransactionLog() throws Exception {
        if (flushed) {
            var log = new ConfigResource(ConfigResource.Type.TOPIC, "__transaction_state");
            var change = new AlterConfigOp(new ConfigEntry("flush.messages", "1"), AlterConfigOp.OpType.SET);
            admin.incrementalAlterConfigs(Map.of(log, List.of(change))).all().get();
        }
    }

    /** Creates a producer with {@code more} settings in addition to the common ones. */
    private KafkaProducer<byte[], byte[]> producer(int lingerMillis, Map<String, Object> more) {
        Map<String, Object> settings = new HashMap<>(Map.of(
                ProducerConfig.BOOTSTRAP_SERVERS_CONFIG,
                bootstrap,
                ProducerConfig.ACKS_CONFIG,
                "all",
                ProducerConfig.ENABLE_IDEMPOTENCE_CONFIG,
                true,
                ProducerConfig.LINGER_MS_CONFIG,
                lingerMillis,
                ProducerConfig.BATCH_SIZE_CONFIG,
                BATCH_BYTES_MAX,
                ProducerConfig.BUFFER_MEMORY_CONFIG,
                (long) BUFFER_BYTES));
        settings.putAll(more);
        return new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
    }

    @Override
    public Sender sender(String topic, int partitions, List<byte[]> values, boolean linger) {
        return sender(topic, partitions, values, linger, Map.of());
    }

    Sender sender(String topic, int partitions, List<byte[]> values, boolean linger, Map<String, Object> settings) {
        KafkaProducer<byte[], byte[]> producer = producer(linger ? LINGER_MILLIS : 0, settings);
        return new Sender() {
            @Override
            @SuppressWarnings("FutureReturnValueIgnored") // the callback gets the same result
            public void send(long number, LoadGenerator.Acknowledgement acknowledgement) {
                byte[] value = values.get((int) (number % values.size()));
                Integer partition = linger ? null : (int) (number % partitions);
                producer.send(
                        new ProducerRecord<>(topic, partition, null, value),
                        (metadata, failure) -> acknowledgement.completed(failure));
            }

            @Override
            public void flush() {
                producer.flush();
            }

            @Override
            public void close() {
                producer.close();
            }
        };
    }

    @Override
    public Receiver receive(String topic, int partitions, IntConsumer handler) {
        return receiveValues(topic, partitions, value -> handler.accept(value.length));
    }

    private Receiver receiveValues(String topic, int partitions, Consumer<byte[]> handler) {
        KafkaConsumer<byte[], byte[]> consumer = consumer();
        List<TopicPartition> all = IntStream.range(0, partitions)
                .mapToObj(partition -> new TopicPartition(topic, partition))
                .toList();
        consumer.assign(all);
        consumer.seekToBeginning(all);
        return new PollingThread(
                consumer, wait -> consumer.poll(wait).forEach(record -> handler.accept(record.value())));
    }

    private KafkaConsumer<byte[], byte[]> consumer() {
        Map<String, Object> settings = new HashMap<>();
        settings.put(ConsumerConfig.BOOTSTRAP_SERVERS_CONFIG, bootstrap);
        settings.put(ConsumerConfig.MAX_POLL_RECORDS_CONFIG, POLL_RECORDS_MAX);
        return new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    @Override
    public void createQueue(String topic, String group, int partitions) throws Exception {
        var change =
                new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), List.of(change)))
                .all()
                .get();
    }

    @Override
    public void deleteQueue(String group) throws Exception {
        try {
            admin.deleteShareGroups(List.of(group)).all().get();
        } catch (ExecutionException e) {
            // A consumer may have closed without leaving. A few remaining groups do no harm.
            if (!(e.getCause() instanceof GroupNotEmptyException)) {
                throw e;
            }
        }
    }

    @Override
    public Pipeline pipeline(String topic, int partitions, boolean isQueue, LongConsumer handler) throws Exception {
        Consumer<byte[]> values = value -> handler.accept(DeliveryScenario.numberOf(value));
        Receiver receiver;
        if (isQueue) {
            createQueue(topic, topic, partitions);
            var consumer = shareConsumer(topic, topic);
            // Each poll acknowledges the records of the previous one.
            receiver = new PollingThread(
                    consumer, wait -> consumer.poll(wait).forEach(record -> values.accept(record.value())));
        } else {
            receiver = receiveValues(topic, partitions, values);
        }
        var producer = producer(0, Map.of(ProducerConfig.BATCH_SIZE_CONFIG, 16 << 10));
        Publisher publisher = (key, number) -> {
            byte[] name = ("key-" + key).getBytes(StandardCharsets.UTF_8);
            var _ = producer.send(new ProducerRecord<>(topic, name, DeliveryScenario.valueOf(number)));
        };
        return new Pipeline(publisher, producer, receiver);
    }

    private KafkaShareConsumer<byte[], byte[]> shareConsumer(String topic, String group) {
        Map<String, Object> settings = Map.of(
                ConsumerConfig.BOOTSTRAP_SERVERS_CONFIG, bootstrap,
                ConsumerConfig.GROUP_ID_CONFIG, group,
                ConsumerConfig.MAX_POLL_RECORDS_CONFIG, QueueScenario.MESSAGES_MAX);
        var consumer = new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.subscribe(List.of(topic));
        return consumer;
    }

    @Override
    public Receiver receiveFromQueue(String topic, String group, int partition, IntConsumer handler) {
        var consumer = shareConsumer(topic, group);
        return new PollingThread(consumer, wait -> {
            int count = consumer.poll(wait).count();
            for (var failure : consumer.commitSync().values()) {
                if (failure.isPresent()) {
                    throw failure.get();
                }
            }
            handler.accept(count);
        });
    }

    @Override
    public void close() {
        admin.close();
    }
}
