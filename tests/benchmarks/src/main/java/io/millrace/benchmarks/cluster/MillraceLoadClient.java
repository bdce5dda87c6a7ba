package io.millrace.benchmarks.cluster;

import io.millrace.cli.load.LoadGenerator;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.eventbus.EventBus;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.client.queue.QueueMessage;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.Idempotence;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntConsumer;
import java.util.function.LongConsumer;

/**
 * The Millrace client. Its producer is idempotent and, like Kafka's, has as many batches in flight as idempotence
 * allows. That is as many bytes as with the default settings.
 */
public class MillraceLoadClient implements LoadClient {
    private final MillraceClient client;

    public MillraceLoadClient(String bootstrap) {
        this(MillraceClient.builder().bootstrap(bootstrap));
    }

    MillraceLoadClient(MillraceClient.Builder builder) {
        client = builder.timeout(Duration.ofSeconds(60)).build();
    }

    public MillraceClient client() {
        return client;
    }

    @Override
    public void createTopic(String topic, int partitions) {
        client.admin().createTopic(topic, partitions, 3);
    }

    @Override
    public void deleteTopic(String topic) {
        client.admin().deleteTopic(topic);
    }

    @Override
    public Sender sender(String topic, int partitions, List<byte[]> values, boolean linger) {
        Producer producer = client.newProducer(ProducerSettings.DEFAULT
                .withBatchBytesMax(BATCH_BYTES_MAX)
                .withMaxInFlight(Idempotence.RETAINED_BATCHES)
                .withBufferBytesMax(BUFFER_BYTES)
                .withLinger(Duration.ofMillis(linger ? LINGER_MILLIS : 0)));
        List<Bytes> bytes = values.stream().map(Bytes::wrap).toList();
        return new Sender() {
            @Override
            public void send(long number, LoadGenerator.Acknowledgement acknowledgement) {
                Bytes value = bytes.get((int) (number % bytes.size()));
                ProducerRecord record = ProducerRecord.of(topic, value);
                producer.send(
                        linger ? record : record.withPartition((int) (number % partitions)),
                        (position, failure) -> acknowledgement.completed(failure));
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
        Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT.withPollRecordsMax(POLL_RECORDS_MAX));
        consumer.assign(consumer.partitionsOf(topic));
        return new PollingThread(
                consumer,
                wait -> consumer.poll(wait)
                        .forEach(record -> handler.accept(
                                Objects.requireNonNull(record.value()).size())));
    }

    @Override
    public void createQueue(String topic, String group, int partitions) {
        client.queueAdmin().alterGroup(group, Map.of("auto.offset.reset", "earliest"));
    }

    @Override
    public void deleteQueue(String group) {
        try {
            client.queueAdmin().deleteGroup(group);
        } catch (MillraceException e) {
            // A consumer may have closed without leaving. A few remaining groups do no harm.
            if (e.errorCode() != ErrorCode.GROUP_NOT_EMPTY) {
                throw e;
            }
        }
    }

    @Override
    public Receiver receiveFromQueue(String topic, String group, int partition, IntConsumer handler) {
        QueueConsumer consumer = client.queue(group, topic);
        return new PollingThread(consumer, wait -> {
            List<QueueMessage> messages = consumer.receive(QueueScenario.MESSAGES_MAX, wait);
            messages.stream().map(QueueMessage::ack).toList().forEach(CompletableFuture::join);
            handler.accept(messages.size());
        });
    }

    /** An event whose JSON has about the size of the other systems' messages. */
    public record Event(int aggregate, long number, String text) {}

    @Override
    public Pipeline pipeline(String topic, int partitions, boolean isQueue, LongConsumer handler) {
        if (isQueue) {
            EventBus bus = EventBus.builder(client, topic)
                    .route(Event.class, topic, Event::aggregate)
                    .build();
            bus.subscribe(topic, Event.class, event -> handler.accept(event.number()))
                    .join();
            String text = "x".repeat(DeliveryScenario.MESSAGE_BYTES - 50);
            Publisher publisher = (key, number) -> {
                var _ = bus.publishAsync(new Event(key, number, text));
            };
            return new Pipeline(publisher, bus, () -> client.queueAdmin().deleteGroup(topic));
        }

        Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT);
        consumer.assign(consumer.partitionsOf(topic));
        Producer producer = client.newProducer(ProducerSettings.DEFAULT.withLinger(Duration.ZERO));
        return new Pipeline(
                (key, number) -> producer.send(
                        ProducerRecord.of(
                                topic, Bytes.utf8("key-" + key), Bytes.wrap(DeliveryScenario.valueOf(number))),
                        (position, failure) -> {}),
                producer,
                new PollingThread(
                        consumer,
                        wait -> consumer.poll(wait)
                                .forEach(record -> handler.accept(DeliveryScenario.numberOf(
                                        Objects.requireNonNull(record.value()).toByteArray())))));
    }

    @Override
    public void close() {
        client.close();
    }
}
