package io.millrace.benchmarks.cluster;

import io.millrace.cli.load.LoadGenerator;
import io.nats.client.Connection;
import io.nats.client.Dispatcher;
import io.nats.client.JetStream;
import io.nats.client.JetStreamSubscription;
import io.nats.client.Message;
import io.nats.client.MessageConsumer;
import io.nats.client.Nats;
import io.nats.client.Options;
import io.nats.client.PullSubscribeOptions;
import io.nats.client.PushSubscribeOptions;
import io.nats.client.api.AckPolicy;
import io.nats.client.api.ConsumerConfiguration;
import io.nats.client.api.StorageType;
import io.nats.client.api.StreamConfiguration;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.function.LongConsumer;
import java.util.stream.IntStream;

/**
 * The NATS JetStream client. JetStream has no partitions, so each partition is a separate stream. With NATS 2.14 or
 * later, a sender that may linger uses batch publishing.
 */
public final class NatsLoadClient implements LoadClient {
    /** The maximum number of unacknowledged records. */
    private static final int PENDING_MAX = 4_096;

    private final Connection connection;

    public NatsLoadClient(String bootstrap) throws Exception {
        connection = Nats.connect(Options.builder()
                .servers(bootstrap.split(",", -1))
                .connectionTimeout(Duration.ofSeconds(30))
                .requestCleanupInterval(Duration.ofSeconds(60)) // the timeout of an asynchronous publish
                .maxReconnects(-1)
                .build());
    }

    public Connection connection() {
        return connection;
    }

    @Override
    public void createTopic(String topic, int partitions) throws Exception {
        for (int partition = 0; partition < partitions; partition++) {
            connection
                    .jetStreamManagement()
                    .addStream(StreamConfiguration.builder()
                            .name(stream(topic, partition))
                            .subjects(stream(topic, partition))
                            .storageType(StorageType.File)
                            .replicas(3)
                            .allowBatched(hasBatchPublishing())
                            .build());
        }
    }

    private boolean hasBatchPublishing() {
        return connection.getServerInfo().isSameOrNewerThanVersion("2.14.0");
    }

    @Override
    public void deleteTopic(String topic) throws Exception {
        for (String name : connection.jetStreamManagement().getStreamNames()) {
            if (name.startsWith(topic + "-")) {
                connection.jetStreamManagement().deleteStream(name);
            }
        }
    }

    /** Returns the name and the subject of a partition's stream. */
    public static String stream(String topic, int partition) {
        return topic + "-" + partition;
    }

    @Override
    public Sender sender(String topic, int partitions, List<byte[]> values, boolean linger) throws Exception {
        JetStream stream = connection.jetStream();
        List<String> subjects = IntStream.range(0, partitions)
                .mapToObj(partition -> stream(topic, partition))
                .toList();
        if (linger && hasBatchPublishing()) {
            return new NatsBatchSender(connection, subjects, values);
        }
        Semaphore permits = new Semaphore(PENDING_MAX);
        return new Sender() {
            @Override
            @SuppressWarnings("FutureReturnValueIgnored") // the callback reports the result
            public void send(long number, LoadGenerator.Acknowledgement acknowledgement) {
                permits.acquireUninterruptibly();
                stream.publishAsync(subjects.get((int) (number % subjects.size())), values.get((int)
                                (number % values.size())))
                        .whenComplete((ack, failure) -> {
                            permits.release();
                            acknowledgement.completed(failure);
                        });
            }

            @Override
            public void flush() {
                permits.acquireUninterruptibly(PENDING_MAX);
                permits.release(PENDING_MAX);
            }

            @Override
            public void close() {
                flush();
            }
        };
    }

    /**
     * Uses an ordered consumer for each stream. The server pushes messages, and the client requests missing ones again.
     */
    @Override
    public Receiver receive(String topic, int partitions, IntConsumer handler) throws Exception {
        return receiveValues(topic, partitions, value -> handler.accept(value.length));
    }

    private Receiver receiveValues(String topic, int partitions, Consumer<byte[]> handler) throws Exception {
        JetStream streams = connection.jetStream();
        Dispatcher dispatcher = connection.createDispatcher();
        // By default, the client drops messages beyond 64 MB. The server's flow control already bounds each stream.
        dispatcher.setPendingLimits(0, 0);
        PushSubscribeOptions ordered =
                PushSubscribeOptions.builder().ordered(true).build();
        for (int partition = 0; partition < partitions; partition++) {
            streams.subscribe(
                    stream(topic, partition), dispatcher, message -> handler.accept(message.getData()), false, ordered);
        }
        return () -> connection.closeDispatcher(dispatcher);
    }

    /** Creates a durable pull consumer for each stream. It has the stream's three replicas. */
    @Override
    public void createQueue(String topic, String group, int partitions) throws Exception {
        ConsumerConfiguration consumer = ConsumerConfiguration.builder()
                .durable(group)
                .ackPolicy(AckPolicy.Explicit)
                .maxAckPending(PENDING_MAX)
                .build();
        for (int partition = 0; partition < partitions; partition++) {
            connection.jetStreamManagement().addOrUpdateConsumer(stream(topic, partition), consumer);
        }
    }

    /** Waits only for the last acknowledgement of a batch, because the server processes them in order. */
    @Override
    public Receiver receiveFromQueue(String topic, String group, int partition, IntConsumer handler) throws Exception {
        JetStreamSubscription subscription =
                connection.jetStream().subscribe(null, PullSubscribeOptions.bind(stream(topic, partition), group));
        return new PollingThread(subscription::unsubscribe, wait -> {
            // A full batch returns at once. A short wait would expire pull requests under load.
            List<Message> messages = subscription.fetch(QueueScenario.MESSAGES_MAX, Duration.ofSeconds(1));
            if (!messages.isEmpty()) {
                messages.subList(0, messages.size() - 1).forEach(Message::ack);
                messages.get(messages.size() - 1).ackSync(Duration.ofSeconds(30));
            }
            handler.accept(messages.size());
        });
    }

    @Override
    public Pipeline pipeline(String topic, int partitions, boolean isQueue, LongConsumer handler) throws Exception {
        JetStream streams = connection.jetStream();
        Publisher publisher = (key, number) -> {
            var _ = streams.publishAsync(stream(topic, key % partitions), DeliveryScenario.valueOf(number));
        };
        Consumer<byte[]> values = value -> handler.accept(DeliveryScenario.numberOf(value));
        if (!isQueue) {
            return new Pipeline(publisher, () -> {}, receiveValues(topic, partitions, values));
        }

        createQueue(topic, topic, partitions);
        List<MessageConsumer> consumers = new ArrayList<>();
        for (int partition = 0; partition < partitions; partition++) {
            consumers.add(connection
                    .getConsumerContext(stream(topic, partition), topic)
                    .consume(message -> {
                        values.accept(message.getData());
                        message.ack();
                    }));
        }
        return new Pipeline(publisher, () -> {}, () -> {
            for (MessageConsumer consumer : consumers) {
                consumer.close();
            }
        });
    }

    @Override
    public void close() {
        try {
            connection.close();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
