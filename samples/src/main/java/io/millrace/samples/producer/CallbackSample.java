package io.millrace.samples.producer;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.samples.Sample;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/** A sample that sends records asynchronously and receives each result in a callback. */
public final class CallbackSample {
    private static final String TOPIC = "sample-callback";
    private static final int RECORDS = 10_000;

    private CallbackSample() {}

    public static void main(String[] args) {
        Sample.run(args, CallbackSample::run);
    }

    private static void run(MillraceClient client) {
        Sample.createTopic(client, TOPIC, 3);
        AtomicInteger written = new AtomicInteger();
        AtomicInteger failed = new AtomicInteger();
        AtomicLong bytes = new AtomicLong();
        try (Producer producer = client.newProducer()) {
            for (int i = 0; i < RECORDS; i++) {
                Bytes value = Bytes.utf8("measurement " + i);
                // The callback runs on one of the client's threads. Keep it short and never block in it.
                producer.send(
                        ProducerRecord.of(TOPIC, Bytes.utf8("sensor-" + i % 100), value), (metadata, exception) -> {
                            if (exception == null) {
                                written.incrementAndGet();
                                bytes.addAndGet(value.size());
                            } else {
                                failed.incrementAndGet();
                                System.err.println("send failed: " + exception.getMessage());
                            }
                        });
            }
            producer.flush(); // waits for all records, as closing the producer also does
        }
        System.out.println(written + " records, " + bytes + " bytes acknowledged; " + failed + " failed");
        Sample.require(written.get() == RECORDS, "all records are acknowledged");
    }
}
