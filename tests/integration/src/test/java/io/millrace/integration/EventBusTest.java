package io.millrace.integration;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import io.cloudevents.CloudEvent;
import io.cloudevents.core.builder.CloudEventBuilder;
import io.cloudevents.kafka.CloudEventDeserializer;
import io.cloudevents.kafka.CloudEventSerializer;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.Credentials;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.eventbus.Envelope;
import io.millrace.client.eventbus.EventBus;
import io.millrace.client.metrics.EventBusMetrics;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.queue.DeadLetter;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.client.queue.QueueSettings;
import io.millrace.client.scheduler.ScheduleReceipt;
import io.millrace.client.scheduler.ScheduledMessage;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import io.millrace.testing.Await;
import io.millrace.testkit.EmbeddedCluster;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The event bus against a secure broker. */
@Tag("slow")
@Timeout(120)
class EventBusTest {
    sealed interface OrderEvent {
        String order();
    }

    record Placed(String order, int step) implements OrderEvent {}

    record Paid(String order, Instant at) implements OrderEvent {}

    record Packed(String order, int step) {}

    /** The type ids in the JSON data are the same for both subtypes. */
    @JsonTypeInfo(use = JsonTypeInfo.Id.SIMPLE_NAME)
    sealed interface Cancellation {
        String id();
    }

    interface Order {
        record Cancelled(String id) implements Cancellation {}
    }

    interface Coupon {
        record Cancelled(String id) implements Cancellation {}
    }

    private static final String CANCELLED_JSON = "{\"@type\":\"Cancelled\",\"id\":\"stored\"}";
    private static final Paid PAID = new Paid("a", Instant.parse("2020-01-02T03:04:05Z"));
    private static final String PAID_JSON = "{\"order\":\"a\",\"at\":\"2020-01-02T03:04:05Z\"}";
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final AtomicInteger NAMES = new AtomicInteger();
    private static EmbeddedCluster cluster;
    private static MillraceClient client;

    /** The name of this test's topic, service and user. */
    private final String name = "test-" + NAMES.incrementAndGet();

    private final BlockingQueue<OrderEvent> handled = new LinkedBlockingQueue<>();

    @BeforeAll
    static void start() {
        cluster = EmbeddedCluster.startSecure(1, Map.of());
        client = cluster.client();
    }

    @AfterAll
    static void stop() {
        client.close();
        cluster.close();
    }

    @BeforeEach
    void createTopicAndGroup() {
        client.admin().createTopic(name, 1, 1);
        client.queueAdmin().alterGroup(name, Map.of("max.retries", "1", "retry.backoff.ms", "10"));
    }

    @Test
    void busyWorkersLeaveEventsOnTheBrokerAndKeepEachAggregatesOrder() throws Exception {
        List<OrderEvent> events = IntStream.range(0, 200)
                .<OrderEvent>mapToObj(i ->
                        i % 2 == 0 ? new Placed("o" + i / 10, i) : new Paid("o" + i / 10, Instant.ofEpochSecond(i)))
                .toList();
        List<OrderEvent> received = new ArrayList<>();
        CountDownLatch busy = new CountDownLatch(4);
        CountDownLatch proceed = new CountDownLatch(1);
        try (EventBus bus = builder()
                .queueSettings(QueueSettings.DEFAULT.withWorkers(4).withInFlightMax(4))
                .build()) {
            bus.subscribeEnvelopes(name, OrderEvent.class, envelope -> {
                        busy.countDown();
                        proceed.await();
                        if (envelope.event().equals(events.get(0)) && envelope.deliveryCount() == 1) {
                            throw new IOException("retry");
                        }
                        handled.add(envelope.event());
                    })
                    .join();
            bus.publishBatch(events).join();
            busy.await();
            assertThat(client.queueAdmin().describeGroup(name).members().get(0).leased())
                    .isEqualTo(4);
            proceed.countDown();
            while (received.size() < events.size()) {
                received.add(handled.take());
            }
        }
        assertThat(received.stream().collect(Collectors.groupingBy(OrderEvent::order)))
                .isEqualTo(events.stream().collect(Collectors.groupingBy(OrderEvent::order)));
    }

    @Test
    void eventWaitsForAHandlerThatIsSubscribedLater() throws Exception {
        client.queueAdmin().alterGroup(name, Map.of("max.retries", "0"));
        try (EventBus bus = builder().subscribeGrace(Duration.ofHours(1)).build()) {
            bus.publishBatch(List.of(new Placed("a", 1), PAID, new Paid("b", Instant.EPOCH)))
                    .join();
            bus.subscribe(name, Paid.class, handled::add).join();
            assertThat(handled.take().order()).isEqualTo("b");
            assertThatThrownBy(() ->
                            bus.subscribe(name, OrderEvent.class, handled::add).join())
                    .hasMessageContaining("'EventBusTest.Paid' already has a handler");
            bus.subscribe(name, Placed.class, handled::add).join();
            assertThat(List.of(handled.take(), handled.take())).containsExactly(new Placed("a", 1), PAID);
        }
    }

    @Test
    void eventsThatWaitForAHandlerDoNotHoldUpOtherAggregates() throws Exception {
        try (EventBus bus = builder()
                .subscribeGrace(Duration.ofHours(1))
                .queueSettings(QueueSettings.DEFAULT.withWorkers(1))
                .build()) {
            bus.publishBatch(List.of(new Placed("b", 1), new Placed("c", 1), PAID))
                    .join();
            bus.subscribe(name, Paid.class, handled::add).join();

            assertThat(handled.poll(30, TimeUnit.SECONDS)).isEqualTo(PAID);
        }
    }

    @Test
    void badEventsBecomeDeadLettersAndAreCounted() throws Exception {
        SimpleMeterRegistry registry = new SimpleMeterRegistry();
        EventBus bus = builder().subscribeGrace(Duration.ZERO).build();
        try (Producer producer = client.newProducer();
                EventBusMetrics metrics = new EventBusMetrics(bus, List.of())) {
            metrics.bindTo(registry);
            producer.sendSync(ProducerRecord.of(name, Bytes.utf8("a"), Bytes.utf8("{}")));
            producer.sendSync(sdkRecord("Placed", "{broken"));
            producer.sendSync(sdkRecord("Placed", "null"));
            producer.sendSync(sdkRecord("Placed", "{}").withHeader("ce_time", Bytes.utf8("noon")));
            bus.publish(PAID);
            bus.publishAsync(new Placed("a", 0)).join();
            bus.publishBatch(List.of(new Placed("a", 1))).join();
            bus.subscribe(name, Placed.class, placed -> {
                        if (placed.step() == 0) {
                            throw new IOException("out of stock");
                        }
                        handled.add(placed);
                    })
                    .join();

            assertThat(handled.take()).isEqualTo(new Placed("a", 1));
            assertDeadLetters(
                    "header ce_type",
                    "Cannot read JSON",
                    "no data",
                    "RFC 3339",
                    "event type 'EventBusTest.Paid'",
                    "out of stock");
            bus.close(); // Waits for the last handler to return.
            Map.of(
                            "events.published",
                            3.0,
                            "events.handled",
                            1.0,
                            "handler.failures",
                            2.0,
                            "events.malformed",
                            4.0,
                            "events.unhandled",
                            2.0)
                    .forEach((meter, count) -> assertThat(registry.get("millrace.eventbus." + meter)
                                    .functionCounter()
                                    .count())
                            .as(meter)
                            .isEqualTo(count));
        }
    }

    @Test
    void eventWithoutAHandlerFailsWithItsTypeAndTheRemedy() {
        try (EventBus bus = builder().subscribeGrace(Duration.ZERO).build()) {
            bus.subscribe(name, Placed.class, handled::add).join();
            bus.publish(PAID);
            assertDeadLetters("type 'EventBusTest.Paid'. The later events of its aggregate wait while it is retried."
                    + " Subscribe to it, or call ignoreUnknownTypes");
        }
    }

    @Test
    void hangingHandlerIsInterruptedAndItsEventBecomesADeadLetter() {
        try (EventBus bus = builder()
                .queueSettings(QueueSettings.DEFAULT.withProcessingTimeout(Duration.ofMillis(100)))
                .build()) {
            bus.subscribe(name, Paid.class, paid -> new CountDownLatch(1).await())
                    .join();
            bus.publish(PAID);
            assertDeadLetters("processingTimeout"); // The retry needs the only worker.
        }
    }

    @Test
    void eventThatCausesAnErrorBecomesADeadLetter() {
        try (EventBus bus = builder().build()) {
            bus.subscribe(name, Paid.class, paid -> {
                        throw new StackOverflowError();
                    })
                    .join();
            bus.publish(PAID);
            assertDeadLetters("StackOverflowError");
            assertThat(bus.stats().handlerFailed()).isEqualTo(2);
        }
    }

    @Test
    void stoppedSubscriptionIsReportedAndCanBeRestarted() throws Exception {
        Principal user = Principal.user(name);
        List<Acl> acls = List.of(
                Acl.allow(user, Operation.READ, Resource.topic(name)),
                Acl.allow(user, Operation.READ, Resource.group(name)));
        client.queueAdmin().alterGroup(name, Map.of("ordering", "key"));
        client.security().createUser(name, "a-test-password");
        client.security().createAcls(acls);
        cluster.awaitMetadata();
        CompletableFuture<MillraceException> failure = new CompletableFuture<>();
        try (MillraceClient reader = cluster.client(new Credentials.Password(name, "a-test-password"));
                EventBus publisher = builder().build();
                EventBus bus = EventBus.builder(reader, name)
                        .onFailure((topic, e) -> failure.complete(e))
                        .build()) {
            bus.subscribe(name, Paid.class, paid -> {}).join();
            client.security().deleteAcls(acls);
            assertThat(failure.get().errorCode()).isEqualTo(ErrorCode.NOT_AUTHORIZED);
            assertThat(bus.stats().topics()).isZero();

            client.security().createAcls(acls);
            cluster.awaitMetadata();
            publisher.publish(PAID);
            bus.subscribe(name, Paid.class, handled::add).join();
            assertThat(handled.take()).isEqualTo(PAID);
        }
    }

    @Test
    void cloudEventsSdkReadsAndWritesTheSameFormat() throws Exception {
        BlockingQueue<Envelope<Paid>> envelopes = new LinkedBlockingQueue<>();
        client.queueAdmin().alterGroup(name, Map.of("auto.offset.reset", "latest"));
        try (EventBus bus = builder().typeName(Paid.class, "com.example.paid").build();
                Producer producer = client.newProducer();
                QueueConsumer raw = client.queue(name + "-raw", name)) {
            bus.subscribeEnvelopes(name, Paid.class, envelopes::add).join();
            bus.publish(PAID);
            ConsumerRecord record = raw.receive(1, TIMEOUT).get(0).record();
            RecordHeaders headers = new RecordHeaders();
            record.headers()
                    .forEach(header -> headers.add(
                            header.key(), requireNonNull(header.value()).toByteArray()));
            CloudEvent event = new CloudEventDeserializer()
                    .deserialize(name, headers, requireNonNull(record.value()).toByteArray());
            assertThat(event.getType()).isEqualTo("com.example.paid");
            assertThat(event.getDataContentType()).isEqualTo("application/json");
            assertThat(Bytes.wrap(requireNonNull(event.getData()).toBytes()).toUtf8())
                    .isEqualTo(PAID_JSON);
            assertThat(envelopes.take())
                    .isEqualTo(new Envelope<>(
                            event.getId(),
                            "/" + name,
                            event.getType(),
                            event.getSubject(),
                            requireNonNull(event.getTime()).toInstant(),
                            1,
                            PAID));

            producer.sendSync(sdkRecord("com.example.paid", PAID_JSON));
            assertThat(envelopes.take())
                    .isEqualTo(new Envelope<>("7", "/sdk", "com.example.paid", "a", PAID.at(), 1, PAID));
        }
    }

    @Test
    void everyWayToPublishCarriesHeadersButCannotReplaceTheAttributes() throws Exception {
        BlockingQueue<Envelope<Paid>> envelopes = new LinkedBlockingQueue<>();
        Map<String, String> headers = Map.of("tenant", "bäckerei", "ce_id", "payment-1");
        try (EventBus bus = builder().build()) {
            bus.subscribeEnvelopes(name, Paid.class, envelopes::add).join();
            bus.publish(PAID, headers);
            bus.publishAsync(PAID, headers).join();
            bus.publishBatch(List.of(PAID), paid -> headers).join();
            bus.publishAfter(PAID, Duration.ZERO, headers);
            bus.publishAt(PAID, Instant.EPOCH, headers);

            for (int i = 0; i < 5; i++) {
                Envelope<Paid> envelope = envelopes.take();
                assertThat(envelope.id()).isEqualTo("payment-1");
                assertThat(envelope.headers()).isEqualTo(Map.of("tenant", "bäckerei"));
            }
            assertThatThrownBy(() -> bus.publish(PAID, Map.of("ce_type", "Other")))
                    .hasMessageContaining("ce_type, because the bus sets it");
            assertThatThrownBy(() -> bus.publish(PAID, Map.of("ce_id", ""))).hasMessageContaining("ce_id has 0 bytes");
        }
    }

    @Test
    void readerNeedsAGroupThatIsAlreadyKeyOrdered() {
        Principal user = Principal.user(name);
        client.security().createUser(name, "a-test-password");
        client.security()
                .createAcls(List.of(
                        Acl.allow(user, Operation.READ, Resource.topic(name)),
                        Acl.allow(user, Operation.READ, Resource.group(name))));
        cluster.awaitMetadata();
        try (MillraceClient reader = cluster.client(new Credentials.Password(name, "a-test-password"));
                EventBus bus = EventBus.builder(reader, name).build()) {
            assertThatThrownBy(
                            () -> bus.subscribe(name, Paid.class, handled::add).join())
                    .hasMessageContaining("ALTER_CONFIGS")
                    .hasMessageContaining("--config ordering=key");
            assertThatThrownBy(bus::awaitTermination).hasMessageContaining("ALTER_CONFIGS");
            client.queueAdmin().alterGroup(name, Map.of("ordering", "key"));
            assertThat(bus.subscribe(name, Paid.class, handled::add)).succeedsWithin(TIMEOUT);
            Thread.currentThread().interrupt();
            assertThatThrownBy(bus::awaitTermination).hasMessageContaining("interrupted");
            assertThat(Thread.interrupted()).isTrue();
        }
    }

    @Test
    void oneServiceSubscribesToSeveralTopics() throws Exception {
        String payments = client.admin().createTopic(name + "-payments", 1, 1).name();
        try (EventBus bus = EventBus.builder(client, name)
                .route(Paid.class, payments, Paid::order)
                .route(Placed.class, name, Placed::order)
                .build()) {
            CompletableFuture.allOf(
                            bus.subscribe(name, Placed.class, handled::add),
                            bus.subscribe(payments, Paid.class, handled::add))
                    .join();
            bus.publishBatch(List.of(new Placed("a", 1), PAID)).join();

            assertThat(List.of(handled.take(), handled.take())).containsExactlyInAnyOrder(new Placed("a", 1), PAID);
        }
    }

    @Test
    void anonymousEventIsRefused() {
        try (EventBus bus = builder().route(Object.class, name, event -> "a").build()) {
            assertThatThrownBy(() -> bus.publish(new Object() {})).hasMessageContaining("has no name");
        }
    }

    @Test
    void invalidCallsFailWithoutPublishing() {
        EventBus bus = builder().build();
        assertThatThrownBy(() -> bus.publishBatch(List.of(PAID, "text")).join()).hasMessageContaining("no topic");
        assertThatThrownBy(() -> bus.publish(new Placed("", 1))).hasMessageContaining("aggregate id");
        assertThatThrownBy(
                        () -> bus.subscribe(name, Runnable.class, Runnable::run).join())
                .hasMessageContaining("sealed");
        assertThat(bus.publish(PAID).offset()).isZero();
        bus.close();
        assertThatThrownBy(() -> bus.subscribe(name, Paid.class, handled::add).join())
                .hasMessageContaining("closed");
        assertThatThrownBy(() -> bus.publishAfter(PAID, Duration.ZERO)).hasMessageContaining("closed");
    }

    @Test
    void deduplicationDistinguishesEventTypesWithTheSameData() {
        String topic = name + "-deduplicated";
        client.admin().createTopic(topic, 1, 1, Map.of("deduplication.window.ms", "600000"));
        try (EventBus bus = EventBus.builder(client, name)
                .route(Placed.class, topic, Placed::order)
                .route(Packed.class, topic, Packed::order)
                .build()) {
            assertThat(bus.publish(new Placed("o", 1)).offset()).isZero();
            assertThat(bus.publish(new Packed("o", 1)).offset()).isOne();
            assertThat(bus.publish(new Placed("o", 1)).offset()).isZero();
        }
    }

    @Test
    void typesWithTheSameSimpleNameStayApartEvenWithDeduplication() throws Exception {
        String topic = name + "-deduplicated";
        client.admin().createTopic(topic, 1, 1, Map.of("deduplication.window.ms", "600000"));
        BlockingQueue<Cancellation> received = new LinkedBlockingQueue<>();
        List<Cancellation> events = List.of(new Coupon.Cancelled("a"), new Order.Cancelled("a"));
        try (EventBus bus =
                builder().route(Cancellation.class, topic, Cancellation::id).build()) {
            bus.subscribe(topic, Cancellation.class, received::add).join();
            bus.publishBatch(events).join();

            assertThat(List.of(received.take(), received.take())).isEqualTo(events);
        }
    }

    @Test
    void subscriberOfOneTypeReceivesItsStoredEventsButNotAnotherTypeOfTheSameName() throws Exception {
        BlockingQueue<Cancellation> received = new LinkedBlockingQueue<>();
        try (EventBus publisher = builder()
                        .route(Cancellation.class, name, Cancellation::id)
                        .build();
                EventBus bus = builder().subscribeGrace(Duration.ZERO).build();
                Producer producer = client.newProducer()) {
            publisher.publish(new Coupon.Cancelled("a"));
            producer.sendSync(sdkRecord("Cancelled", CANCELLED_JSON));
            bus.subscribe(name, Order.Cancelled.class, received::add).join();

            assertThat(received.take()).isEqualTo(new Order.Cancelled("stored"));
            assertDeadLetters("EventBusTest.Coupon.Cancelled");
        }
    }

    @Test
    void storedEventWithAnAmbiguousTypeBecomesADeadLetter() {
        try (EventBus bus = builder()
                        .route(Cancellation.class, name, Cancellation::id)
                        .build();
                Producer producer = client.newProducer()) {
            producer.sendSync(sdkRecord("Cancelled", CANCELLED_JSON));
            bus.subscribe(name, Order.Cancelled.class, cancelled -> {}).join();

            assertDeadLetters("'Cancelled' is ambiguous");
        }
    }

    @Test
    void twoClassesCannotHaveTheSameNameOnOneTopic() {
        assertThatThrownBy(builder().typeName(Placed.class, "Paid")::build).hasMessageContaining("typeName");
        try (EventBus bus = builder()
                .route(Record.class, name, event -> "a")
                .typeName(Packed.class, "Paid")
                .build()) {
            assertThatThrownBy(() -> bus.publish(new Packed("a", 1))).hasMessageContaining("typeName");
            assertThatThrownBy(() ->
                            bus.subscribe(name, Packed.class, packed -> {}).join())
                    .hasMessageContaining("typeName");
        }
        builder()
                .route(Packed.class, "other", Packed::order)
                .typeName(Packed.class, "Paid")
                .build()
                .close();
    }

    @Test
    void unknownTypesAreIgnoredOnlyAfterTheLastSubscription() throws Exception {
        try (EventBus bus = builder()
                .route(Packed.class, name, Packed::order)
                .subscribeGrace(Duration.ofHours(1))
                .build()) {
            assertThatThrownBy(() -> bus.ignoreUnknownTypes(name)).hasMessageContaining("no handlers");
            bus.publishBatch(List.of(new Packed("a", 1), PAID, new Placed("b", 1), new Paid("c", Instant.EPOCH)))
                    .join();
            bus.subscribe(name, Paid.class, handled::add).join();
            assertThat(handled.take().order()).isEqualTo("c");
            bus.subscribe(name, Placed.class, handled::add).join();
            bus.ignoreUnknownTypes(name);

            assertThat(List.of(handled.take(), handled.take())).containsExactlyInAnyOrder(new Placed("b", 1), PAID);
            assertThat(bus.stats().ignored()).isOne();
            assertThat(bus.stats().unhandled()).isZero();
            assertThatThrownBy(() ->
                            bus.subscribe(name, Packed.class, packed -> {}).join())
                    .hasMessageContaining("ignoreUnknownTypes");
        }
    }

    @Test
    void delayedEventReachesThePartitionOfItsAggregateUnlessItIsCancelled() throws Exception {
        String topic = client.admin().createTopic(name + "-delayed", 3, 1).name();
        try (EventBus bus = EventBus.builder(client, name)
                .route(OrderEvent.class, topic, OrderEvent::order)
                .build()) {
            bus.subscribe(topic, OrderEvent.class, handled::add).join();
            ScheduleReceipt later = bus.publishAfter(new Placed("a", 1), Duration.ofDays(1));
            bus.publishAt(PAID, Instant.now());

            assertThat(handled.take()).isEqualTo(PAID);
            assertThat(client.scheduler().cancel(later.id())).isEqualTo(ScheduledMessage.State.CANCELLED);
            assertThat(bus.publish(PAID).offset()).isOne();
            assertThat(bus.stats().published()).isEqualTo(3);
        }
    }

    @Test
    void closingTheClientEndsTheWaitForTermination() {
        MillraceClient own = cluster.client();
        try (EventBus bus = EventBus.builder(own, name).build()) {
            bus.subscribe(name, Paid.class, handled::add).join();
            var terminated = CompletableFuture.runAsync(bus::awaitTermination);
            assertThat(terminated).isNotDone();
            own.close();

            assertThat(terminated).succeedsWithin(TIMEOUT);
        }
    }

    private EventBus.Builder builder() {
        return EventBus.builder(client, name).route(OrderEvent.class, name, OrderEvent::order);
    }

    private ProducerRecord sdkRecord(String type, String json) {
        CloudEvent event = CloudEventBuilder.v1()
                .withId("7")
                .withSource(URI.create("/sdk"))
                .withType(type)
                .withTime(PAID.at().atOffset(ZoneOffset.ofHours(2)))
                .withData("application/json", Bytes.utf8(json).toByteArray())
                .build();
        RecordHeaders headers = new RecordHeaders();
        byte[] value = new CloudEventSerializer().serialize(name, headers, event);
        ProducerRecord record = ProducerRecord.of(name, Bytes.utf8("a"), Bytes.wrap(value));
        for (var header : headers) {
            record = record.withHeader(header.key(), Bytes.wrap(header.value()));
        }
        return record;
    }

    private void assertDeadLetters(String... reasons) {
        List<DeadLetter> letters = Await.until(
                "the dead letters are written",
                () -> client.queueAdmin().listDeadLetters(name, name, 10),
                found -> found.size() >= reasons.length);
        assertThat(letters)
                .zipSatisfy(
                        List.of(reasons),
                        (letter, reason) -> assertThat(letter.reason()).contains(reason));
    }
}
