package io.millrace.samples.transactions;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.scheduler.HalfMessageProducer;
import io.millrace.client.scheduler.HalfMessageProducer.Decision;
import io.millrace.protocol.Bytes;
import io.millrace.samples.Sample;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** A sample that publishes an order only if it was saved, even if the producer stops between the two steps. */
public final class HalfMessageSample {
    private HalfMessageSample() {}

    public static void main(String[] args) {
        Sample.run(args, HalfMessageSample::run);
    }

    private static void run(MillraceClient client) {
        String topic = "sample-saved-orders";
        Sample.createTopic(client, topic, 1);
        long start = Sample.endOffset(client, topic, 0);

        // This map stands for a database table whose primary key is the message id. The local transaction inserts
        // COMMIT. A check inserts ROLLBACK if there is no row, so that a slow transaction can no longer commit.
        Map<String, Decision> outcomes = new ConcurrentHashMap<>();
        HalfMessageProducer.Checker checker = (id, record) -> outcomes.computeIfAbsent(id, absent -> Decision.ROLLBACK);

        try (HalfMessageProducer producer =
                client.scheduler().halfMessageProducer(topic, "sample-checkout", Duration.ofSeconds(1), checker)) {
            List<String> saved = new ArrayList<>();
            for (String order : List.of("valid", "invalid", "interrupted")) {
                String id = producer.prepare(ProducerRecord.of(topic, Bytes.utf8(order)));
                if (order.equals("invalid") || outcomes.putIfAbsent(id, Decision.COMMIT) != null) {
                    producer.rollback(id);
                    continue;
                }
                saved.add(order);
                if (!order.equals("interrupted")) { // Without this call, the broker asks the checker.
                    producer.commit(id);
                }
            }

            List<String> published = Sample.readValues(client, topic, start, saved.size());
            System.out.println(published);
            Sample.require(published.equals(saved), "exactly the saved orders are published");
        }
    }
}
