package io.millrace.samples;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.FetchedRecords;
import io.millrace.client.consumer.PartitionReader;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.StoredRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** A sample that creates a topic, writes ten records and reads them back. */
public final class QuickstartSample {
    private static final String TOPIC = "sample-quickstart";
    private static final int RECORDS = 10;

    private QuickstartSample() {}

    public static void main(String[] args) {
        Sample.run(args, QuickstartSample::run);
    }

    private static void run(MillraceClient client) {
        Sample.createTopic(client, TOPIC, 1);

        // send returns immediately and records are batched. Each future completes when its record is durable.
        List<CompletableFuture<RecordMetadata>> sent = new ArrayList<>();
        try (Producer producer = client.newProducer()) {
            for (int i = 0; i < RECORDS; i++) {
                sent.add(producer.send(ProducerRecord.of(TOPIC, Bytes.utf8("key-" + i), Bytes.utf8("value-" + i))));
            }
        }
        long firstOffset = sent.get(0).join().offset();
        System.out.println("written: offsets " + firstOffset + " to "
                + sent.get(RECORDS - 1).join().offset());

        // A reader has no position. Each fetch specifies an offset, and the result contains the next one.
        PartitionReader reader = client.reader(TOPIC, 0);
        long nextOffset = firstOffset;
        while (nextOffset < firstOffset + RECORDS) {
            FetchedRecords fetched = reader.fetch(nextOffset).join();
            for (StoredRecord record : fetched.records()) {
                Bytes value = record.value();
                String text = value == null ? "null" : value.toUtf8();
                System.out.println(record.offset() + ": " + text);
                long index = record.offset() - firstOffset;
                Sample.require(
                        index >= RECORDS || text.equals("value-" + index),
                        "the records read match the records written");
            }
            nextOffset = fetched.nextOffset();
        }
    }
}
