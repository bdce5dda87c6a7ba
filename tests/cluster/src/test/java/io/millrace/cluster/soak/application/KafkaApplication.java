package io.millrace.cluster.soak.application;

import io.millrace.client.MillraceClient;
import io.millrace.cluster.workload.LoadUser;
import java.io.IOException;
import java.io.StringReader;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** An application that uses Kafka's Java clients. By default, it has a plain producer and a consumer group. */
abstract class KafkaApplication implements Application {
    final Tenant tenant;

    KafkaApplication(Tenant tenant) {
        this.tenant = tenant;
    }

    Map<String, String> topicSettings() {
        return TOPIC_SETTINGS;
    }

    /** Returns the value of {@code group.protocol}. */
    String groupProtocol() {
        return "consumer";
    }

    @Override
    public void create(MillraceClient operator) throws Exception {
        try (Admin admin = Admin.create(settings(Map.of()))) {
            NewTopic topic = new NewTopic(tenant.topic(), PARTITIONS, REPLICAS).configs(topicSettings());
            admin.createTopics(List.of(topic)).all().get();
        } catch (ExecutionException e) {
            if (!(e.getCause() instanceof TopicExistsException)) {
                throw e;
            }
        }
    }

    @Override
    public Sender openSender() {
        KafkaProducer<String, String> producer = newProducer(Map.of());
        return new Sender() {
            @Override
            public void send(int number, String message) throws Exception {
                producer.send(recordOf(number, message)).get();
            }

            @Override
            public void close() {
                producer.close();
            }
        };
    }

    @Override
    public Receiver openReceiver() {
        KafkaConsumer<String, String> consumer = newConsumer(Map.of());
        return new Receiver() {
            @Override
            public void poll(Consumer<String> handler) {
                consumer.poll(POLL_TIMEOUT).forEach(record -> handler.accept(record.value()));
            }

            @Override
            public void close() {
                consumer.close();
            }
        };
    }

    @Override
    public void delete(MillraceClient operator) {
        if (tenant.ownsTopic()) {
            Tenant.unlessAlreadyDone(() -> operator.admin().deleteTopic(tenant.topic()));
        }
    }

    ProducerRecord<String, String> recordOf(int number, String message) {
        return new ProducerRecord<>(tenant.topic(), Application.keyOf(number), message);
    }

    KafkaProducer<String, String> newProducer(Map<String, String> more) {
        return new KafkaProducer<>(settings(more), new StringSerializer(), new StringSerializer());
    }

    KafkaConsumer<String, String> newConsumer(Map<String, String> more) {
        Properties settings = settings(more);
        settings.putAll(
                Map.of("group.id", tenant.name(), "group.protocol", groupProtocol(), "auto.offset.reset", "earliest"));
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(tenant.topic()));
        return consumer;
    }

    Properties settings(Map<String, String> more) {
        Properties settings = new Properties();
        try {
            settings.load(new StringReader(
                    LoadUser.kafkaProperties(tenant.cluster().security().caFile(), tenant.name(), Tenant.PASSWORD)));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        settings.put("bootstrap.servers", String.join(",", tenant.cluster().addresses()));
        settings.putAll(more);
        return settings;
    }

    /** A consumer group with the classic protocol. */
    static final class ClassicGroup extends KafkaApplication {
        ClassicGroup(Tenant tenant) {
            super(tenant);
        }

        @Override
        String groupProtocol() {
            return "classic";
        }
    }

    /** A compacted topic, and a consumer group with the protocol of KIP-848. */
    static final class Compaction extends KafkaApplication {
        Compaction(Tenant tenant) {
            super(tenant);
        }

        @Override
        Map<String, String> topicSettings() {
            Map<String, String> settings = new HashMap<>(TOPIC_SETTINGS);
            settings.put("cleanup.policy", "compact");
            settings.put("min.compaction.lag.ms", "120000"); // The consumer must see each record.
            return settings;
        }
    }

    /** A share consumer (KIP-932). */
    static final class ShareGroup extends KafkaApplication {
        ShareGroup(Tenant tenant) {
            super(tenant);
        }

        @Override
        public void create(MillraceClient operator) throws Exception {
            super.create(operator);
            operator.queueAdmin()
                    .alterGroup(tenant.name(), Map.of("defaults", "kafka", "auto.offset.reset", "earliest"));
        }

        @Override
        public Receiver openReceiver() {
            var consumer = new KafkaShareConsumer<>(
                    settings(Map.of("group.id", tenant.name())), new StringDeserializer(), new StringDeserializer());
            consumer.subscribe(List.of(tenant.topic()));
            return new Receiver() {
                @Override
                public void poll(Consumer<String> handler) {
                    consumer.poll(POLL_TIMEOUT).forEach(record -> handler.accept(record.value()));
                }

                @Override
                public void close() {
                    consumer.close();
                }
            };
        }

        @Override
        public void delete(MillraceClient operator) {
            Tenant.unlessAlreadyDone(() -> operator.queueAdmin().deleteGroup(tenant.name()));
            super.delete(operator);
        }
    }

    /** A transactional producer, which also aborts transactions, and a consumer that reads committed records. */
    static final class Transactions extends KafkaApplication {
        Transactions(Tenant tenant) {
            super(tenant);
        }

        /** A transactional producer that is initialized on its first use, so that the caller can always close it. */
        private final class LazyProducer {
            private final KafkaProducer<String, String> producer;
            private boolean isInitialized;

            LazyProducer(String transactionalId) {
                producer = newProducer(Map.of("transactional.id", transactionalId));
            }

            KafkaProducer<String, String> begin() {
                if (!isInitialized) {
                    producer.initTransactions();
                    isInitialized = true;
                }
                producer.beginTransaction();
                return producer;
            }

            void close() {
                producer.close();
            }
        }

        @Override
        public Sender openSender() {
            LazyProducer transactions = new LazyProducer(tenant.name());
            return new Sender() {
                @Override
                public void send(int number, String message) throws Exception {
                    if (number % 10 == 5) {
                        KafkaProducer<String, String> aborted = transactions.begin();
                        aborted.send(recordOf(number, ABORTED)).get();
                        aborted.abortTransaction();
                    }
                    KafkaProducer<String, String> committed = transactions.begin();
                    committed.send(recordOf(number, message)).get();
                    committed.commitTransaction();
                }

                @Override
                public void close() {
                    transactions.close();
                }
            };
        }

        /**
         * Only the permanent tenant commits its offsets in transactions, because a group coordinator remembers each
         * such producer for a day, whatever the settings are.
         */
        @Override
        public Receiver openReceiver() {
            KafkaConsumer<String, String> consumer = newConsumer(Map.of(
                    "isolation.level", "read_committed", "enable.auto.commit", String.valueOf(!tenant.isPermanent())));
            LazyProducer transactions = new LazyProducer(tenant.name() + ".offsets");
            return new Receiver() {
                @Override
                public void poll(Consumer<String> handler) {
                    ConsumerRecords<String, String> records = consumer.poll(POLL_TIMEOUT);
                    records.forEach(record -> handler.accept(record.value()));
                    if (tenant.isPermanent() && !records.isEmpty()) {
                        KafkaProducer<String, String> producer = transactions.begin();
                        producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                        producer.commitTransaction();
                    }
                }

                @Override
                public void close() {
                    try (consumer) {
                        transactions.close();
                    }
                }
            };
        }
    }
}
