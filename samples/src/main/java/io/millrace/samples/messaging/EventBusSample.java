package io.millrace.samples.messaging;

import io.millrace.client.MillraceClient;
import io.millrace.client.eventbus.EventBus;
import io.millrace.client.scheduler.ScheduleReceipt;
import io.millrace.samples.Sample;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** Two services on an event bus. Shipping reacts to the shop's events in order, although one of them needs a retry. */
public final class EventBusSample {
    private static final String TOPIC = "sample-order-events";

    sealed interface OrderEvent {
        UUID orderId();
    }

    record OrderPlaced(UUID orderId, List<String> items) implements OrderEvent {}

    record OrderPaid(UUID orderId, Instant paidAt) implements OrderEvent {}

    record PaymentOverdue(UUID orderId) implements OrderEvent {}

    private EventBusSample() {}

    public static void main(String[] args) {
        Sample.run(args, EventBusSample::run);
    }

    private static void run(MillraceClient client) {
        Sample.createTopic(client, TOPIC, 1);
        client.queueAdmin().alterGroup("sample-packing", Map.of("retry.backoff.ms", "100"));
        Map<UUID, List<String>> parcels = new ConcurrentHashMap<>();
        CompletableFuture<List<String>> shipped = new CompletableFuture<>();

        try (EventBus shop = EventBus.builder(client, "sample-shop")
                        .route(OrderEvent.class, TOPIC, OrderEvent::orderId)
                        .build();
                EventBus shipping = EventBus.builder(client, "sample-packing").build()) {
            shipping.subscribeEnvelopes(TOPIC, OrderPlaced.class, envelope -> {
                        System.out.println(envelope);
                        if (envelope.deliveryCount() == 1) {
                            throw new IOException("the warehouse is busy"); // OrderPaid waits for the retry
                        }
                        parcels.put(envelope.event().orderId(), envelope.event().items());
                    })
                    .join();
            shipping.subscribe(TOPIC, OrderPaid.class, paid -> {
                        System.out.println(paid);
                        shipped.complete(parcels.getOrDefault(paid.orderId(), List.of()));
                    })
                    .join();
            shipping.ignoreUnknownTypes(TOPIC); // such as PaymentOverdue

            UUID orderId = UUID.randomUUID();
            shop.publish(new OrderPlaced(orderId, List.of("tea")));
            ScheduleReceipt reminder = shop.publishAfter(new PaymentOverdue(orderId), Duration.ofMinutes(30));
            shop.publish(new OrderPaid(orderId, Instant.now()));
            System.out.println("The reminder is " + client.scheduler().cancel(reminder.id()));
            Sample.require(shipped.join().equals(List.of("tea")), "an order is packed before it is shipped");
        }
    }
}
