package com.example.orders;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.protocol.Bytes;
import java.util.concurrent.CompletableFuture;

/**
 * A publisher of orders. The orders of one customer stay in order, because the customer is the record key and all
 * records go through one producer. Thread-safe: create one for the application and close it at shutdown.
 */
final class Orders implements AutoCloseable {
    static final String TOPIC = "orders";

    private final Producer producer;

    Orders(MillraceClient client) {
        this.producer = client.newProducer();
    }

    /** Returns a future that completes when the order is on disk on a majority of the replicas. */
    CompletableFuture<RecordMetadata> publish(String customer, String order) {
        return producer.send(ProducerRecord.of(TOPIC, Bytes.utf8(customer), Bytes.utf8(order)));
    }

    /** Waits until every published order is acknowledged or has failed. */
    @Override
    public void close() {
        producer.close();
    }
}
