package io.millrace.samples.consumer;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.WorkerSettings;
import io.millrace.client.consumer.WorkerSettings.Order;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.samples.Sample;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * A sample that handles one partition on four threads while keeping each customer's records in order. A slow worker
 * with a full queue applies back-pressure to its partitions, so prefetching stays bounded and no record is dropped.
 */
public final class WorkerPoolSample {
    private static final String TOPIC = "sample-worker-pool";
    private static final int CUSTOMERS = 20;
    private static final int ORDERS_PER_CUSTOMER = 50;

    private WorkerPoolSample() {}

    public static void main(String[] args) {
        Sample.run(args, WorkerPoolSample::run);
    }

    private static void run(MillraceClient client) {
        Sample.createTopic(client, TOPIC, 1);
        TopicPartition partition = new TopicPartition(TOPIC, 0);
        long startOffset = Sample.endOffset(client, TOPIC, 0);
        List<ProducerRecord> orders = new ArrayList<>();
        for (int order = 0; order < ORDERS_PER_CUSTOMER; order++) {
            for (int customer = 0; customer < CUSTOMERS; customer++) {
                orders.add(ProducerRecord.of(
                        TOPIC, Bytes.utf8("customer-" + customer), Bytes.utf8(Integer.toString(order))));
            }
        }
        Sample.write(client, orders);
        Map<Bytes, Integer> lastOrder = new ConcurrentHashMap<>();
        Map<String, Boolean> threads = new ConcurrentHashMap<>();
        AtomicInteger handled = new AtomicInteger();
        try (Consumer consumer = client.newConsumer()) {
            consumer.assign(List.of(partition));
            consumer.seek(partition, startOffset);
            consumer.forEach(WorkerSettings.DEFAULT.withWorkers(4).withOrder(Order.KEY), record -> {
                int order =
                        Integer.parseInt(Objects.requireNonNull(record.value()).toUtf8());
                Integer last = lastOrder.put(Objects.requireNonNull(record.key()), order);
                Sample.require(order == (last == null ? 0 : last + 1), "a customer's orders are handled in order");
                threads.put(Thread.currentThread().getName(), true);
                if (handled.incrementAndGet() == CUSTOMERS * ORDERS_PER_CUSTOMER) {
                    consumer.wakeup(); // forEach returns once all workers have finished
                }
            });
        }
        System.out.println(handled + " orders of " + CUSTOMERS + " customers on " + threads.size() + " threads");
        Sample.require(threads.size() > 1, "several threads handled records");
    }
}
