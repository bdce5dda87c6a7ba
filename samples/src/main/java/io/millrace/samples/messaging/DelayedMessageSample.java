package io.millrace.samples.messaging;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.scheduler.ScheduleReceipt;
import io.millrace.client.scheduler.ScheduledMessage;
import io.millrace.client.scheduler.Scheduler;
import io.millrace.protocol.Bytes;
import io.millrace.samples.Sample;
import java.time.Duration;
import java.util.List;

/** A sample that schedules two reminders, cancels one, and receives the other when it is due. */
public final class DelayedMessageSample {
    private DelayedMessageSample() {}

    public static void main(String[] args) {
        Sample.run(args, DelayedMessageSample::run);
    }

    private static void run(MillraceClient client) {
        String topic = "sample-reminders";
        Sample.createTopic(client, topic, 1);
        long start = Sample.endOffset(client, topic, 0);
        Scheduler scheduler = client.scheduler();

        ProducerRecord pay = ProducerRecord.of(topic, Bytes.utf8("pay o-17"));
        ProducerRecord ship = ProducerRecord.of(topic, Bytes.utf8("ship o-17"));
        String payId = scheduler.schedule(pay, Duration.ofDays(7)).join().id();
        ScheduleReceipt receipt =
                scheduler.schedule(ship, Duration.ofMillis(200)).join();

        // The customer has paid. The state shows whether the cancellation or the delivery came first.
        Sample.require(scheduler.cancel(payId) == ScheduledMessage.State.CANCELLED, "the reminder is cancelled");

        List<String> received = Sample.readValues(client, topic, start, 1);
        System.out.println(received + " was due at " + receipt.deliverAt());
        Sample.require(received.equals(List.of("ship o-17")), "the other reminder is delivered");
    }
}
