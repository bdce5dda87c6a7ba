package io.millrace.samples.producer;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.producer.BatchMode;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.SendResult;
import io.millrace.protocol.Bytes;
import io.millrace.samples.Sample;
import java.util.ArrayList;
import java.util.List;

/** A sample that sends 1,000 records, one of which is too large, in both batch modes. */
public final class BatchSample {
    private static final String TOPIC = "sample-batch";
    private static final int RECORDS = 1_000;
    private static final int OVERSIZED_INDEX = 500;
    /** The broker's default max-message-size. The record's overhead takes it over the limit. */
    private static final int LARGE_VALUE_BYTES = 1 << 20;

    private BatchSample() {}

    public static void main(String[] args) {
        Sample.run(args, BatchSample::run);
    }

    private static void run(MillraceClient client) {
        Sample.createTopic(client, TOPIC, 1);
        long startOffset = Sample.endOffset(client, TOPIC, 0);
        List<ProducerRecord> records = new ArrayList<>();
        for (int i = 0; i < RECORDS; i++) {
            String value = i == OVERSIZED_INDEX ? "x".repeat(LARGE_VALUE_BYTES) : "value-" + i;
            records.add(ProducerRecord.of(TOPIC, Bytes.utf8(value)));
        }

        try (Producer producer = client.newProducer()) {
            Sample.require(
                    sendAndReport(producer, records, BatchMode.PARTIAL) == RECORDS - 1, "PARTIAL writes valid records");
            Sample.require(
                    sendAndReport(producer, records, BatchMode.ATOMIC) == 0, "ATOMIC writes all records or none");
            records.remove(OVERSIZED_INDEX);
            Sample.require(
                    sendAndReport(producer, records, BatchMode.ATOMIC) == RECORDS - 1, "a valid batch is written");
        }
        Sample.require(
                Sample.endOffset(client, TOPIC, 0) == startOffset + 2 * (RECORDS - 1),
                "the partition has exactly the acknowledged records");
    }

    /** Prints the results and returns the number of records that were written. */
    private static int sendAndReport(Producer producer, List<ProducerRecord> records, BatchMode mode) {
        List<SendResult> results = producer.sendBatch(records, mode).join();
        int written = 0;
        for (int i = 0; i < results.size(); i++) {
            if (!(results.get(i) instanceof SendResult.Failed failed)) {
                written++;
            } else if (failed.exception().errorCode() != ErrorCode.BATCH_ABORTED) {
                System.out.println(mode + ": record " + i + " failed with "
                        + failed.exception().errorCode());
                Sample.require(i == OVERSIZED_INDEX, "only the large record is invalid");
            }
        }
        System.out.println(mode + ": " + written + " of " + records.size() + " records written");
        return written;
    }
}
