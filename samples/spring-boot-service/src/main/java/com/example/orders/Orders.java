package com.example.orders;

import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.admin.NewTopic;
import io.millrace.client.eventbus.EventBus;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.http.HttpStatus;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** The HTTP API. It publishes each order as an event, which one instance of the service then processes. */
@RestController
class Orders implements AutoCloseable {
    record Order(String id, String item, Instant placedAt) {}

    private static final String TOPIC = "orders";

    private final EventBus bus;

    /** A real service would use its database. */
    private final Map<String, Order> processed = new ConcurrentHashMap<>();

    Orders(MillraceClient client) {
        client.admin().createTopicIfAbsent(new NewTopic(TOPIC, 3, Admin.REPLICATION_FACTOR_DEFAULT));
        bus = EventBus.builder(client, "order-service")
                .route(Order.class, TOPIC, Order::id)
                .build();
        bus.subscribe(TOPIC, Order.class, order -> processed.put(order.id(), order))
                .join();
    }

    /** Responds when the order is on disk on a majority of the replicas. */
    @PostMapping("/orders")
    @ResponseStatus(HttpStatus.ACCEPTED)
    Mono<Void> place(@RequestBody Order order) {
        return Mono.fromCallable(() -> bus.publish(order))
                .subscribeOn(Schedulers.boundedElastic())
                .then();
    }

    @GetMapping("/orders/{id}")
    ResponseEntity<Order> find(@PathVariable String id) {
        return ResponseEntity.ofNullable(processed.get(id));
    }

    @Override
    public void close() {
        bus.close();
    }
}
