package io.millrace.cluster.soak.application;

import io.millrace.client.MillraceClient;
import io.millrace.client.admin.NewTopic;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.TransactionalProducer;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.client.queue.QueueMessage;
import io.millrace.protocol.Bytes;
import java.time.Duration;
import java.util.Objects;
import java.util.function.Consumer;

/** An application that uses Millrace's Java client. By default, it has a plain producer and a consumer group. */
abstract class NativeApplication implements Application {
    final Tenant tenant;

    NativeApplication(Tenant tenant) {
        this.tenant = tenant;
    }

    /** A sender that owns a client. Closing the client also closes its producers. */
    private abstract class ClientSender implements Sender {
        final MillraceClient client = tenant.connect();

        @Override
        public void close() {
            client.close();
        }
    }

    /** A receiver that owns a client. Closing the client also closes its consumers. */
    private abstract class ClientReceiver implements Receiver {
        final MillraceClient client = tenant.connect();

        @Override
        public void close() {
            client.close();
        }
    }

    @Override
    public void create(MillraceClient operator) {
        createTopic(operator, tenant.topic());
    }

    @Override
    public Sender openSender() {
        return new ClientSender() {
            private final Producer producer = client.newProducer();

            @Override
            public void send(int number, String message) {
                write(client, producer, number, recordOf(number, message));
            }
        };
    }

    void write(MillraceClient client, Producer producer, int number, ProducerRecord record) {
        producer.sendSync(record);
    }

    String inputTopic() {
        return tenant.topic();
    }

    @Override
    public Receiver openReceiver() {
        return new ClientReceiver() {
            private final io.millrace.client.consumer.Consumer consumer =
                    client.newConsumer(ConsumerSettings.DEFAULT.withGroup(tenant.name()));

            {
                consumer.subscribe(tenant.topic());
            }

            @Override
            public void poll(Consumer<String> handler) {
                consumer.poll(POLL_TIMEOUT).forEach(record -> handler.accept(textOf(record)));
            }
        };
    }

    @Override
    public void delete(MillraceClient operator) {
        if (tenant.ownsTopic()) {
            deleteTopic(operator, tenant.topic());
        }
    }

    ProducerRecord recordOf(int number, String message) {
        return ProducerRecord.of(inputTopic(), Bytes.utf8(Application.keyOf(number)), Bytes.utf8(message));
    }

    private static String textOf(ConsumerRecord record) {
        return Objects.requireNonNull(record.value()).toUtf8();
    }

    private static void createTopic(MillraceClient operator, String name) {
        operator.admin().createTopicIfAbsent(new NewTopic(name, PARTITIONS, REPLICAS).withConfigs(TOPIC_SETTINGS));
    }

    private static void deleteTopic(MillraceClient operator, String name) {
        Tenant.unlessAlreadyDone(() -> operator.admin().deleteTopic(name));
    }

    /** A producer and a consumer group. */
    static final class ConsumerGroup extends NativeApplication {
        ConsumerGroup(Tenant tenant) {
            super(tenant);
        }
    }

    /** A work queue. Some of its messages are delayed, some are retried, and some become dead letters. */
    static final class Queue extends NativeApplication {
        Queue(Tenant tenant) {
            super(tenant);
        }

        @Override
        void write(MillraceClient client, Producer producer, int number, ProducerRecord record) {
            if (number % 5 == 0) {
                client.scheduler().schedule(record, Duration.ofSeconds(1)).join();
            } else {
                producer.sendSync(record);
            }
        }

        @Override
        public Receiver openReceiver() {
            return new ClientReceiver() {
                private final QueueConsumer queue = client.queue(tenant.name(), tenant.topic());
                private int deliveries;

                @Override
                public void poll(Consumer<String> handler) {
                    for (QueueMessage message : queue.receive(100, POLL_TIMEOUT)) {
                        if (++deliveries % 10 == 5 && message.deliveryCount() == 1) {
                            var _ = message.release();
                        } else {
                            handler.accept(textOf(message.record()));
                            var _ = deliveries % 50 == 0 ? message.reject("a planned failure") : message.ack();
                        }
                    }
                }
            };
        }

        @Override
        public void delete(MillraceClient operator) {
            Tenant.unlessAlreadyDone(() -> operator.queueAdmin().deleteGroup(tenant.name()));
            super.delete(operator);
            if (tenant.ownsTopic()) {
                deleteTopic(operator, tenant.topic() + ".dlq");
            }
        }
    }

    /** A producer whose records reach the consumer's topic through a route. */
    static final class Route extends NativeApplication {
        Route(Tenant tenant) {
            super(tenant);
        }

        @Override
        String inputTopic() {
            return tenant.topic() + ".input";
        }

        @Override
        public void create(MillraceClient operator) {
            super.create(operator);
            createTopic(operator, inputTopic());
            String filter = "key != '" + tenant.name() + "'"; // Each tenant has a different expression.
            Tenant.unlessAlreadyDone(
                    () -> operator.routes().create(tenant.name(), inputTopic(), tenant.topic(), filter, true));
        }

        @Override
        public void delete(MillraceClient operator) {
            Tenant.unlessAlreadyDone(() -> operator.routes().delete(tenant.name()));
            deleteTopic(operator, inputTopic());
            super.delete(operator);
        }
    }

    /** A transactional producer, which also aborts transactions. */
    static final class Transactions extends NativeApplication {
        Transactions(Tenant tenant) {
            super(tenant);
        }

        @Override
        public Sender openSender() {
            return new ClientSender() {
                private final TransactionalProducer producer = client.transactionalProducer(tenant.name());
                private boolean isInitialized;

                @Override
                public void send(int number, String message) {
                    if (!isInitialized) {
                        producer.initTransactions();
                        isInitialized = true;
                    }
                    if (number % 10 == 5) {
                        producer.beginTransaction();
                        producer.sendSync(recordOf(number, ABORTED));
                        producer.abortTransaction();
                    }
                    producer.inTransaction(transaction -> transaction.sendSync(recordOf(number, message)));
                }
            };
        }
    }
}
