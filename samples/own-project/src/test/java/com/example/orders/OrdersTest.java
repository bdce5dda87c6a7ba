package com.example.orders;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.testkit.EmbeddedCluster;
import io.millrace.testkit.MillraceExtension;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** A test of the application against a real broker, which the extension starts in this JVM. */
@ExtendWith(MillraceExtension.class)
class OrdersTest {
    private static final int ORDERS = 2_000;
    private static final int CUSTOMERS = 4;

    @Test
    void ordersOfEachCustomerArriveInOrder(EmbeddedCluster cluster) {
        try (MillraceClient client = cluster.client()) {
            client.admin().createTopic(Orders.TOPIC, 3, Admin.REPLICATION_FACTOR_DEFAULT);
            Map<String, List<String>> published = new HashMap<>();
            List<CompletableFuture<RecordMetadata>> results = new ArrayList<>();

            try (Orders orders = new Orders(client)) {
                for (int i = 0; i < ORDERS; i++) {
                    String customer = "customer-" + i % CUSTOMERS;
                    String order = "order-" + i;
                    results.add(orders.publish(customer, order));
                    published.computeIfAbsent(customer, key -> new ArrayList<>()).add(order);
                }
            }

            assertTrue(results.stream().allMatch(CompletableFuture::isDone), "close waits for all orders");
            results.forEach(CompletableFuture::join);
            assertEquals(published, readByCustomer(client));
        }
    }

    private static Map<String, List<String>> readByCustomer(MillraceClient client) {
        Map<String, List<String>> received = new HashMap<>();
        try (Consumer consumer = client.newConsumer()) {
            consumer.assign(consumer.partitionsOf(Orders.TOPIC));
            int count = 0;
            while (count < ORDERS) {
                List<ConsumerRecord> records = consumer.poll(Duration.ofMinutes(1));
                assertFalse(records.isEmpty(), "timed out after " + count + " orders");
                for (ConsumerRecord record : records) {
                    received.computeIfAbsent(record.key().toUtf8(), key -> new ArrayList<>())
                            .add(record.value().toUtf8());
                }
                count += records.size();
            }
        }
        return received;
    }
}
