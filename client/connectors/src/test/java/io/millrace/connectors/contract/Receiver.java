package io.millrace.connectors.contract;

import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.ActorSystem;
import akka.stream.javadsl.Flow;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.TypedRecord;
import io.millrace.client.eventbus.EventBus;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.SendResult;
import io.millrace.client.producer.TransactionSettings;
import io.millrace.client.queue.QueueSettings;
import io.millrace.client.scheduler.HalfMessageProducer.Decision;
import io.millrace.client.serialization.Serdes;
import io.millrace.connectors.Committer;
import io.millrace.connectors.Consumers;
import io.millrace.connectors.Control;
import io.millrace.connectors.DrainingControl;
import io.millrace.connectors.SourceSettings;
import io.millrace.connectors.Subscription;
import io.millrace.connectors.Transactional;
import io.millrace.connectors.processing.Topology;
import io.millrace.protocol.Bytes;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/** The ways to receive messages, each used as its guide describes. A message is a number. */
enum Receiver {
    POLL,
    FOR_EACH,
    QUEUE,
    EVENT_BUS,
    EXACTLY_ONCE,
    HALF_MESSAGE_CHECKER,
    PLAIN_SOURCE,
    COMMITTABLE_SOURCE,
    PARTITIONED_SOURCE,
    QUEUE_SOURCE,
    TRANSACTIONAL_SOURCE,
    TOPOLOGY;

    record Event(int number) {}

    /** A subscription. {@code ended} fails with the error that the API reports to the application. */
    record Running(CompletableFuture<?> ended, Runnable closer) {}

    static final ExecutorService THREADS = Executors.newCachedThreadPool();
    static final Duration TRANSACTION_TIMEOUT = Duration.ofSeconds(6);

    private static final TransactionSettings TRANSACTIONS =
            TransactionSettings.DEFAULT.withTimeout(TRANSACTION_TIMEOUT);
    private static final Duration CHECK_INTERVAL = Duration.ofSeconds(3);
    private static final ActorSystem SYSTEM = ActorSystem.create("contract");

    /** Returns whether a message whose handler throws is retried. Otherwise the subscription ends with the error. */
    boolean retriesFailedMessages() {
        return this == QUEUE || this == EVENT_BUS || this == HALF_MESSAGE_CHECKER;
    }

    boolean savesProgress() {
        return this != PLAIN_SOURCE;
    }

    void send(MillraceClient client, String topic, List<Integer> numbers) {
        List<ProducerRecord> records = numbers.stream()
                .map(number ->
                        ProducerRecord.of(topic, Bytes.utf8(number.toString())).withPartition(number / 50 % 2))
                .toList();
        if (this == EVENT_BUS) {
            try (EventBus bus = EventBus.builder(client, "sender")
                    .route(Event.class, topic, Event::number)
                    .build()) {
                assertWritten(bus.publishBatch(numbers.stream().map(Event::new).toList()));
            }
        } else if (this == HALF_MESSAGE_CHECKER) {
            try (var producer = client.scheduler()
                    .halfMessageProducer(topic, topic, CHECK_INTERVAL, (id, record) -> Decision.UNKNOWN)) {
                records.parallelStream().forEach(producer::prepare);
            }
        } else {
            try (var producer = client.newProducer()) {
                assertWritten(producer.sendBatch(records));
            }
        }
    }

    private static void assertWritten(CompletableFuture<List<SendResult>> results) {
        assertThat(results.join()).hasOnlyElementsOfType(SendResult.Written.class);
    }

    /** Subscribes to topics, in the group that has the name of the first. A checker has only that topic. */
    @SuppressWarnings("NullAway") // It loses the annotation of a topology's key when it infers a function's type.
    Running start(MillraceClient client, List<String> names, Duration shutdownTimeout, IntConsumer handler) {
        String topic = names.get(0);
        var group = ConsumerSettings.DEFAULT.withGroup(topic);
        var queue = QueueSettings.DEFAULT.withShutdownTimeout(shutdownTimeout).withPrefetch(20);
        var source =
                SourceSettings.create(client, Serdes.string(), Serdes.string()).withConsumer(group);
        var topics = Subscription.topics(names.toArray(String[]::new));
        var output = ProducerRecord.of("output", Bytes.utf8(topic));
        String transactionalId = UUID.randomUUID().toString();
        return switch (this) {
            case POLL -> poll(client.newConsumer(group.withPollRecordsMax(10)), names, shutdownTimeout, handler);
            case FOR_EACH -> {
                Consumer consumer = client.newConsumer(group);
                consumer.subscribe(names);
                yield new Running(
                        async(() -> consumer.forEach(record -> handler.accept(number(record.value())))),
                        consumer::close);
            }
            case QUEUE -> {
                var consumer = client.queue(topic, names, queue);
                yield new Running(
                        consumer.processAsync(message ->
                                handler.accept(number(message.record().value()))),
                        consumer::close);
            }
            case EVENT_BUS -> {
                var ended = new CompletableFuture<>();
                EventBus bus = EventBus.builder(client, topic)
                        .queueSettings(queue)
                        .onFailure((failed, error) -> ended.completeExceptionally(error))
                        .build();
                for (String name : names) {
                    var _ = bus.subscribe(name, Event.class, event -> handler.accept(event.number()));
                }
                yield new Running(ended, bus::close);
            }
            case EXACTLY_ONCE -> {
                var processor = client.transactionalProcessor(transactionalId, group, names, TRANSACTIONS);
                yield new Running(
                        async(() -> processor.run((records, transaction) -> records.forEach(record -> {
                            handler.accept(number(record.value()));
                            var _ = transaction.send(output);
                        }))),
                        processor::close);
            }
            case HALF_MESSAGE_CHECKER -> {
                var producer = client.scheduler().halfMessageProducer(topic, topic, CHECK_INTERVAL, (id, record) -> {
                    handler.accept(number(record.value()));
                    return Decision.COMMIT;
                });
                yield new Running(new CompletableFuture<>(), producer::close);
            }
            case PLAIN_SOURCE ->
                run(
                        Consumers.plainSource(source, topics).mapAsync(1, record -> handle(handler, record, record)),
                        Sink.ignore(),
                        shutdownTimeout);
            case COMMITTABLE_SOURCE ->
                run(
                        Consumers.committableSource(source, topics)
                                .mapAsync(1, message -> handle(handler, message.record(), message.committableOffset())),
                        Committer.sink(),
                        shutdownTimeout);
            case PARTITIONED_SOURCE ->
                run(
                        Consumers.committablePartitionedSource(source, topics)
                                .flatMapMerge(8, partition -> partition.second())
                                .mapAsync(1, message -> handle(handler, message.record(), message.committableOffset())),
                        Committer.sink(),
                        shutdownTimeout);
            case QUEUE_SOURCE ->
                run(
                        Consumers.queueSource(source, queue, names.toArray(String[]::new))
                                .mapAsync(1, message -> handle(handler, message.record(), message)),
                        Committer.ackSink(),
                        shutdownTimeout);
            case TOPOLOGY -> {
                Topology topology = new Topology(topic);
                for (String name : names) {
                    topology.stream(name, Serdes.bytes(), Serdes.bytes())
                            .filter((key, value) -> {
                                handler.accept(number(Bytes.wrap(value)));
                                return true;
                            })
                            .to("output", Serdes.bytes());
                }
                yield run(
                        topology.source(client, new Transactional(SYSTEM, transactionalId, TRANSACTIONS), group),
                        Sink.ignore(),
                        shutdownTimeout);
            }
            case TRANSACTIONAL_SOURCE -> {
                var flow = Flow.<TypedRecord<String, String>>create()
                        .mapAsync(1, record -> handle(handler, record, output));
                yield run(
                        new Transactional(SYSTEM, transactionalId, TRANSACTIONS).flow(source, names, flow),
                        Sink.ignore(),
                        shutdownTimeout);
            }
        };
    }

    private static Running poll(Consumer consumer, List<String> names, Duration shutdownTimeout, IntConsumer handler) {
        AtomicBoolean running = new AtomicBoolean(true);
        consumer.subscribe(names);
        CompletableFuture<?> loop = async(() -> {
            while (running.get()) {
                for (var record : consumer.poll(Duration.ofMillis(200))) {
                    handler.accept(number(record.value()));
                }
            }
        });
        return new Running(loop, () -> {
            running.set(false);
            awaitAtMost(shutdownTimeout, loop);
            consumer.close();
        });
    }

    private static <T> Running run(
            Source<T, Control> source, Sink<T, CompletionStage<Done>> sink, Duration shutdownTimeout) {
        DrainingControl<Done> stream = source.toMat(sink, DrainingControl::new).run(SYSTEM);
        return new Running(stream.streamCompletion().toCompletableFuture(), () -> {
            awaitAtMost(shutdownTimeout, stream.drainAndShutdown());
            stream.control().shutdown().toCompletableFuture().join();
        });
    }

    private static void awaitAtMost(Duration timeout, CompletionStage<?> stage) {
        stage.handle((result, failure) -> true)
                .toCompletableFuture()
                .completeOnTimeout(false, timeout.toMillis(), TimeUnit.MILLISECONDS)
                .join();
    }

    private static <T> CompletionStage<T> handle(IntConsumer handler, TypedRecord<?, ?> record, T result) {
        return async(() -> handler.accept(number(record.raw().value()))).thenApply(done -> result);
    }

    private static CompletableFuture<?> async(Runnable task) {
        return CompletableFuture.runAsync(task, THREADS);
    }

    private static int number(@Nullable Bytes value) {
        return Integer.parseInt(Objects.requireNonNull(value).toUtf8());
    }
}
