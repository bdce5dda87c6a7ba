package io.millrace.samples.messaging;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.client.queue.QueueSettings;
import io.millrace.protocol.Bytes;
import io.millrace.samples.Sample;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;

/** A sample that processes a work queue on four threads. A failed step is retried before the next step of its order. */
public final class QueueSample {
    private static final String TOPIC = "sample-queue";
    private static final String GROUP = "sample-fulfillment";

    private QueueSample() {}

    public static void main(String[] args) {
        Sample.run(args, QueueSample::run);
    }

    private static void run(MillraceClient client) {
        Sample.createTopic(client, TOPIC, 1);
        client.queueAdmin().alterGroup(GROUP, Map.of("ordering", "key", "retry.backoff.ms", "100"));
        Sample.write(client, List.of(step("order-1", "charge"), step("order-1", "ship"), step("order-2", "teleport")));

        List<String> done = new CopyOnWriteArrayList<>();
        AtomicInteger remaining = new AtomicInteger(3);
        QueueConsumer queue = client.queue(GROUP, List.of(TOPIC), QueueSettings.DEFAULT.withWorkers(4));
        queue.process(message -> {
            String step = Objects.requireNonNull(message.record().value()).toUtf8();
            System.out.println(step + ", delivery " + message.deliveryCount());
            if (step.equals("charge") && message.deliveryCount() == 1) {
                throw new IOException("the payment service is busy"); // retried after the backoff
            } else if (step.equals("teleport")) {
                message.reject("unknown step").join(); // goes to sample-queue.dlq
            } else {
                done.add(step); // acknowledged when the handler returns
            }
            if (remaining.decrementAndGet() == 0) {
                queue.close(); // process returns once the acknowledgements are confirmed
            }
        });
        Sample.require(done.equals(List.of("charge", "ship")), "an order is charged before it is shipped");
        System.out.println("See the dead letter with: millrace dlq list " + TOPIC + " --group " + GROUP);
    }

    private static ProducerRecord step(String order, String step) {
        return ProducerRecord.of(TOPIC, Bytes.utf8(order), Bytes.utf8(step));
    }
}
