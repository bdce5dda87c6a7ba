package io.millrace.client.eventbus;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.eventbus.EventDispatcher.Binding;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryRules;
import io.millrace.client.internal.producer.DefaultProducer;
import io.millrace.client.internal.util.ClientThreads;
import io.millrace.client.internal.util.CloseDeadline;
import io.millrace.client.internal.util.Durations;
import io.millrace.client.producer.BatchCompression;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.client.producer.SendResult;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.client.queue.QueueSettings;
import io.millrace.client.serialization.JsonSerde;
import java.lang.reflect.Modifier;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A publisher and subscriber of typed events, which are stored as CloudEvents with JSON data. Thread-safe.
 *
 * <pre>{@code
 * EventBus bus = EventBus.builder(client, "shipping").route(OrderEvent.class, "orders", OrderEvent::orderId).build();
 * bus.subscribe("orders", OrderPaid.class, paid -> ship(paid.orderId())).join();
 * bus.publish(new OrderPaid("o-17", Instant.now()));
 * }</pre>
 *
 * <p>Each service receives every event at least once, and its instances share the work. Within a topic, the events of
 * one aggregate are handled in order, and different aggregates in parallel. While all workers are busy, further events
 * stay on the brokers.
 */
public final class EventBus implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(EventBus.class);

    /** The default settings of each topic's consumer: 8 workers, and a prefetch of 256 events. */
    public static final QueueSettings DEFAULT_QUEUE_SETTINGS =
            QueueSettings.DEFAULT.withWorkers(8).withPrefetch(256);

    private static final Duration RETRY_DELAY = Duration.ofSeconds(1);

    private record Route(Class<?> type, String topic, Function<Object, String> aggregateId) {}

    private record Subscription(EventDispatcher dispatcher, CompletableFuture<Void> live) {}

    private final MillraceClient client;
    private final String service;
    private final List<Route> routes;
    private final Map<Class<?>, String> typeNames;
    private final ObjectMapper mapper;
    private final QueueSettings queueSettings;
    private final Duration subscribeGrace;
    private final BiConsumer<String, MillraceException> onFailure;
    private final EventCodec codec;
    private final Producer producer;
    private final EventDispatcher.Counters counters = new EventDispatcher.Counters();
    private final LongAdder published = new LongAdder();
    private final LongAdder publishFailed = new LongAdder();

    /** Guards the fields below. The maps are indexed by topic. */
    private final Object lock = new Object();

    private final Map<String, Subscription> subscriptions = new HashMap<>();
    private final Map<String, QueueConsumer> consumers = new HashMap<>();
    private final CompletableFuture<Boolean> closed = new CompletableFuture<>();

    private EventBus(Builder builder) {
        client = builder.client;
        service = builder.service;
        routes = List.copyOf(builder.routes);
        typeNames = Map.copyOf(builder.typeNames);
        mapper = builder.mapper;
        queueSettings = builder.queueSettings;
        subscribeGrace = builder.subscribeGrace;
        onFailure = builder.onFailure;
        codec = new EventCodec(JsonSerde.of(mapper, Object.class), service);
        producer = client.newProducer(builder.producerSettings);
    }

    /**
     * Starts building a bus.
     *
     * @param client the client, which must stay open until the bus is closed
     * @param service the application's name, which is its share group and the source of its events
     * @return a builder with the default settings
     * @throws IllegalArgumentException if the name is empty
     */
    public static Builder builder(MillraceClient client, String service) {
        if (service.isEmpty()) {
            throw new IllegalArgumentException("The service name must not be empty");
        }
        return new Builder(client, service);
    }

    /**
     * Publishes an event like {@link #publishAsync}, and waits until it is written.
     *
     * @param event the event
     * @return the event's partition and offset
     * @throws MillraceException with the errors of {@link Producer#sendSync}
     */
    public RecordMetadata publish(Object event) {
        try {
            RecordMetadata metadata = producer.sendSync(encode(event));
            countWrite(true);
            return metadata;
        } catch (MillraceException e) {
            countWrite(false);
            throw e;
        }
    }

    /**
     * Publishes an event to the topic of its {@linkplain Builder#route route}. Blocks and fails like
     * {@link Producer#send(ProducerRecord)}.
     *
     * @param event the event
     * @return a future of the event's partition and offset
     * @throws IllegalArgumentException if the event has no route or no aggregate id
     * @throws io.millrace.client.serialization.SerializationException if the event cannot be written as JSON
     */
    public CompletableFuture<RecordMetadata> publishAsync(Object event) {
        CompletableFuture<RecordMetadata> result = producer.send(encode(event));
        var unused = result.whenComplete((metadata, failure) -> countWrite(failure == null));
        return result;
    }

    /**
     * Publishes events in order, like {@link #publishAsync}. If this method throws, no event was sent. The write is not
     * atomic, so check each result.
     *
     * @param events the events, which may have different types and topics
     * @return one result per event, in the same order; the future never completes exceptionally
     */
    public CompletableFuture<List<SendResult>> publishBatch(List<?> events) {
        return producer.sendBatch(events.stream().map(this::encode).toList()).thenApply(results -> {
            results.forEach(result -> countWrite(result instanceof SendResult.Written));
            return results;
        });
    }

    /**
     * Adds a handler, without blocking. The first handler of a topic sets {@code ordering=key} on the share group if
     * necessary, and joins the group. Every type on the topic needs a handler; see {@link Builder#subscribeGrace}.
     *
     * @param <T> the event type
     * @param topic an existing topic
     * @param type a concrete class, or a sealed type to receive all of its subtypes
     * @param handler the handler
     * @return a future that completes when the subscription is live, so not during an outage or while the topic does
     *     not exist. If it fails with a {@link MillraceException}, the topic's handlers are removed and can be
     *     subscribed again
     * @throws IllegalArgumentException if a type is abstract but not sealed, or two types have the same name
     * @throws IllegalStateException if the type already has a handler on this topic
     */
    public <T> CompletableFuture<Void> subscribe(String topic, Class<T> type, EventHandler<? super T> handler) {
        return subscribeEnvelopes(topic, type, envelope -> handler.handle(envelope.event()));
    }

    /**
     * Adds a handler that also receives each event's id and other attributes; see {@link #subscribe}.
     *
     * @param <T> the event type
     * @param topic an existing topic
     * @param type a concrete class, or a sealed type to receive all of its subtypes
     * @param handler the handler
     * @return a future that completes when the subscription is live
     */
    public <T> CompletableFuture<Void> subscribeEnvelopes(
            String topic, Class<T> type, EventHandler<Envelope<T>> handler) {
        Map<String, Binding<?>> bindings = new HashMap<>();
        for (Class<?> concrete : concreteTypes(type)) {
            Binding<T> binding = new Binding<>(JsonSerde.of(mapper, concrete.asSubclass(type)), handler);
            if (bindings.put(typeName(concrete), binding) != null) {
                throw new IllegalArgumentException(
                        "Two event types have the name '" + typeName(concrete) + "'. Rename one with Builder.typeName");
            }
        }
        synchronized (lock) {
            if (closed.isDone()) {
                return CompletableFuture.failedFuture(closedError());
            }
            Subscription subscription = subscriptions.computeIfAbsent(topic, this::startSubscription);
            subscription.dispatcher().add(bindings, subscribeGrace);
            return subscription.live().copy();
        }
    }

    /**
     * Returns the bus's counters.
     *
     * @return the totals since the bus was created
     */
    public EventBusStats stats() {
        synchronized (lock) {
            return new EventBusStats(
                    published.sum(),
                    publishFailed.sum(),
                    counters.handled.sum(),
                    counters.handlerFailed.sum(),
                    counters.handlerNanos.sum(),
                    counters.malformed.sum(),
                    counters.unhandled.sum(),
                    consumers.size());
        }
    }

    /** Closes the bus like {@link #close(Duration)}, within the {@code shutdownTimeout} of its queue settings. */
    @Override
    public void close() {
        close(queueSettings.shutdownTimeout());
    }

    /**
     * Waits for running handlers like {@link QueueConsumer#close}, and then for published events. The client stays
     * open.
     *
     * @param timeout the maximum time to wait for both; events that are not written by then fail with CLOSED
     */
    public void close(Duration timeout) {
        CloseDeadline deadline = CloseDeadline.after(timeout);
        List<QueueConsumer> open;
        synchronized (lock) {
            closed.complete(true);
            open = List.copyOf(consumers.values());
            for (QueueConsumer consumer : open) {
                var unused = consumer.closeAsync(timeout);
            }
            subscriptions
                    .values()
                    .forEach(subscription -> subscription.dispatcher().setGrace(Duration.ZERO));
        }
        open.forEach(consumer -> consumer.close(deadline.remaining()));
        ((DefaultProducer) producer).close(deadline); // Last, because handlers may publish.
    }

    private void countWrite(boolean written) {
        (written ? published : publishFailed).increment();
    }

    private ProducerRecord encode(Object event) {
        for (Route route : routes) {
            if (route.type().isInstance(event)) {
                String type = typeName(event.getClass());
                String aggregateId = route.aggregateId().apply(event);
                if (aggregateId.isEmpty()) {
                    throw new IllegalArgumentException(
                            "Cannot publish " + type + ": its aggregate id is null or empty");
                }
                return codec.encode(route.topic(), type, aggregateId, event);
            }
        }
        throw new IllegalArgumentException(
                "Cannot publish " + event.getClass().getName() + ": it has no topic. Set one with Builder.route");
    }

    private String typeName(Class<?> type) {
        String name = typeNames.getOrDefault(type, type.getSimpleName());
        if (name.isEmpty()) {
            throw new IllegalArgumentException("The event type " + type.getName() + " has no name. Use a named class");
        }
        return name;
    }

    private static Set<Class<?>> concreteTypes(Class<?> type) {
        Set<Class<?>> types = new HashSet<>();
        if (!Modifier.isAbstract(type.getModifiers())) {
            types.add(type);
        }
        if (type.isSealed()) {
            Stream.of(type.getPermittedSubclasses()).forEach(subtype -> types.addAll(concreteTypes(subtype)));
        }
        if (types.isEmpty()) {
            throw new IllegalArgumentException(
                    "Cannot list the subtypes of " + type.getName() + ". Make it sealed, or subscribe to each subtype");
        }
        return types;
    }

    private Subscription startSubscription(String topic) {
        Subscription subscription = new Subscription(new EventDispatcher(counters), new CompletableFuture<>());
        ClientThreads.named("millrace-event-bus")
                .newThread(() -> join(topic, subscription))
                .start();
        return subscription;
    }

    /** Blocks until the subscription is live or has failed. */
    private void join(String topic, Subscription subscription) {
        try {
            awaitKeyOrder();
            QueueConsumer consumer;
            synchronized (lock) {
                if (closed.isDone()) {
                    throw closedError();
                }
                consumer = client.queue(service, List.of(topic), queueSettings);
                consumers.put(topic, consumer);
            }
            Futures.await(consumer.ready());
            subscription.dispatcher().setGrace(subscribeGrace); // A slow join must not use up the grace period.
            Futures.onComplete(consumer.processAsync(subscription.dispatcher()), done -> remove(topic), failure -> {
                LOG.error("The subscription of '{}' to topic '{}' has stopped", service, topic, failure);
                remove(topic);
                onFailure.accept(topic, failure);
            });
            subscription.live().complete(null);
        } catch (RuntimeException e) {

            remove(topic);
            subscription.live().completeExceptionally(e);
            MillraceException failure = Futures.unwrap(e);
            if (failure.errorCode() != ErrorCode.CLOSED) {
                LOG.error("Cannot subscribe '{}' to topic '{}': {}", service, topic, e.getMessage());
                onFailure.accept(topic, failure);
            }
        }
    }

    private void remove(String topic) {
        synchronized (lock) {
            subscriptions.remove(topic);
            consumers.remove(topic);
        }
    }

    /** Repeats {@link #ensureKeyOrder} during an outage. Each attempt takes the client's timeout. */
    private void awaitKeyOrder() {
        do {
            try {
                ensureKeyOrder();
                return;
            } catch (MillraceException e) {
                if (!RetryRules.isOutage(e)) {
                    throw e;
                }
                LOG.warn("Cannot subscribe '{}' yet, retrying: {}", service, e.getMessage());
            }
        } while (!Futures.awaitDone(closed, RETRY_DELAY));
        throw closedError();
    }

    private void ensureKeyOrder() {
        try {
            if (!isKeyOrdered()) {
                client.queueAdmin().alterGroup(service, Map.of("ordering", "key"));
            }
        } catch (MillraceException e) {
            if (e.errorCode() != ErrorCode.NOT_AUTHORIZED) {
                throw e;
            }
            String message = "Cannot make share group '" + service + "' key-ordered: " + e.getMessage()
                    + ". Grant the permission, or have an administrator run: millrace queue configure " + service
                    + " --config ordering=key";
            throw new MillraceException(e.errorCode(), message, e.metadata(), false, null, e);
        }
    }

    private boolean isKeyOrdered() {
        try {
            return "key"
                    .equals(client.queueAdmin()
                            .describeGroup(service)
                            .settings()
                            .get("ordering"));
        } catch (MillraceException e) {
            if (e.errorCode() != ErrorCode.UNKNOWN_GROUP) {
                throw e;
            }
            return false;
        }
    }

    private static MillraceException closedError() {
        return new MillraceException(ErrorCode.CLOSED, "the event bus is closed", Map.of());
    }

    /** A builder of event buses. Not thread-safe. */
    public static final class Builder {
        private final MillraceClient client;
        private final String service;
        private final List<Route> routes = new ArrayList<>();
        private final Map<Class<?>, String> typeNames = new HashMap<>();
        private QueueSettings queueSettings = DEFAULT_QUEUE_SETTINGS;
        private ProducerSettings producerSettings = ProducerSettings.DEFAULT.withCompression(BatchCompression.AUTO);
        private Duration subscribeGrace = Duration.ofSeconds(30);
        private BiConsumer<String, MillraceException> onFailure = (topic, failure) -> {};
        private ObjectMapper mapper = JsonSerde.newDefaultMapper();

        private Builder(MillraceClient client, String service) {
            this.client = client;
            this.service = service;
        }

        /**
         * Sets where events are published. The first route that matches an event applies. Subscribing needs no route.
         *
         * @param <T> the event type
         * @param type the class of the events, or any supertype
         * @param topic the topic
         * @param aggregateId returns an event's aggregate id, whose {@code toString()} becomes the record's key
         * @return this builder
         */
        public <T> Builder route(Class<T> type, String topic, Function<? super T, ?> aggregateId) {
            routes.add(new Route(type, topic, event -> Objects.toString(aggregateId.apply(type.cast(event)), "")));
            return this;
        }

        /**
         * Sets the CloudEvents type of a class, for publishing and subscribing. The default is the class's simple name.
         *
         * @param type a concrete class
         * @param name for example {@code com.example.order.paid}
         * @return this builder
         */
        public Builder typeName(Class<?> type, String name) {
            typeNames.put(type, name);
            return this;
        }

        /**
         * Sets the JSON mapper. The default is {@link JsonSerde#newDefaultMapper}.
         *
         * @param newMapper the mapper
         * @return this builder
         */
        public Builder mapper(ObjectMapper newMapper) {
            mapper = newMapper;
            return this;
        }

        /**
         * Sets the workers, prefetch and timeouts of each topic. The default is {@link EventBus#DEFAULT_QUEUE_SETTINGS}.
         *
         * @param settings the settings
         * @return this builder
         */
        public Builder queueSettings(QueueSettings settings) {
            queueSettings = settings;
            return this;
        }

        /**
         * Sets the producer's settings. The default is {@link ProducerSettings#DEFAULT} with {@link BatchCompression#AUTO}.
         *
         * @param settings the settings
         * @return this builder
         */
        public Builder producerSettings(ProducerSettings settings) {
            producerSettings = settings;
            return this;
        }

        /**
         * Sets how long after a topic's latest subscription an event waits for a handler of its type. A waiting event
         * occupies a worker. Afterwards, an event without a handler is retried and becomes a dead letter.
         *
         * @param grace the duration, or zero for no wait; the default is 30 seconds
         * @return this builder
         */
        public Builder subscribeGrace(Duration grace) {
            subscribeGrace = Durations.bounded(grace);
            return this;
        }

        /**
         * Sets a listener for subscriptions that stop or cannot start, after a permanent error such as NOT_AUTHORIZED.
         * The bus logs the error and removes the topic's handlers first.
         *
         * @param listener receives the topic and the error
         * @return this builder
         */
        public Builder onFailure(BiConsumer<String, MillraceException> listener) {
            onFailure = listener;
            return this;
        }

        /**
         * Creates the bus.
         *
         * @return the bus, which the caller must close
         */
        public EventBus build() {
            return new EventBus(this);
        }
    }
}
