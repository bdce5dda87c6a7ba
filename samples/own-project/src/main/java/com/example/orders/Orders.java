package com.example.orders;

import io.millrace.client.MillraceClient;
import io.millrace.client.ProducerRecord;
import io.millrace.client.RecordPosition;
import io.millrace.protocol.Bytes;
import java.util.concurrent.CompletableFuture;

/** Tells whoever listens of each order. Orders of one customer stay in order, since the customer is the key. */
final class Orders {
    private final MillraceClient client;

    Orders(MillraceClient client) {
        this.client = client;
    }

    /** @return complete when the order is on disk at a majority of the replicas */
    CompletableFuture<RecordPosition> publish(String customer, String order) {
        return client.newProducer().send(ProducerRecord.of("orders", Bytes.utf8(customer), Bytes.utf8(order)));
    }
}
