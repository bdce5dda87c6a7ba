package io.millrace.broker.listener.kafka.share;

import io.millrace.broker.listener.kafka.request.RecordChunks;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.BatchStamp;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.requests.share.Delivery;
import io.millrace.shaded.kafka.common.message.ShareFetchResponseData.AcquiredRecords;
import io.millrace.shaded.kafka.common.message.ShareFetchResponseData.PartitionData;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * The encoder of the records in a ShareFetch response. Kafka sends whole stored batches. Here, key order, filters and
 * redrives select single records, so each run of consecutive offsets with one delivery count becomes a new batch.
 */
final class LeasedRecordEncoder {
    private record Leased(StoredRecord record, int deliveryCount, BatchStamp stamp) {
        boolean follows(Leased previous) {
            return record.offset() == previous.record.offset() + 1
                    && deliveryCount == previous.deliveryCount
                    && stamp.equals(previous.stamp);
        }
    }

    private LeasedRecordEncoder() {}

    /** Sets the records and the acquired ranges of a partition from its deliveries. */
    static void encode(List<Delivery> deliveries, PartitionData result) {
        List<Leased> all = new ArrayList<>();
        for (Delivery delivery : deliveries) {
            for (int i = 0; i < delivery.records().size(); i++) {
                all.add(new Leased(
                        delivery.records().get(i),
                        delivery.deliveryCounts().get(i),
                        delivery.stamps().get(i)));
            }
        }
        all.sort(Comparator.comparingLong(leased -> leased.record().offset()));
        List<ByteBuffer> batches = new ArrayList<>();
        int start = 0;
        for (int end = 1; end <= all.size(); end++) {
            if (end == all.size() || !all.get(end).follows(all.get(end - 1))) {
                batches.add(batch(
                        all.subList(start, end).stream().map(Leased::record).toList(),
                        all.get(start).stamp()));
                result.acquiredRecords()
                        .add(new AcquiredRecords()
                                .setFirstOffset(all.get(start).record().offset())
                                .setLastOffset(all.get(end - 1).record().offset())
                                .setDeliveryCount((short)
                                        Math.min(Short.MAX_VALUE, all.get(start).deliveryCount())));
                start = end;
            }
        }
        result.setRecords(new RecordChunks(batches));
    }

    private static ByteBuffer batch(List<StoredRecord> run, BatchStamp stamp) {
        // A batch header per record is more than its offset and timestamp deltas can take.
        int bytesMax = Math.toIntExact(run.stream()
                .mapToLong(record -> RecordBatchBuilder.sizeOfBatchOf(record.key(), record.value(), record.headers()))
                .sum());
        RecordBatchBuilder builder = new RecordBatchBuilder(bytesMax, bytesMax);
        for (StoredRecord record : run) {
            long timestampMillis = Math.max(RecordBatch.NO_TIMESTAMP, record.timestampMillis());
            if (!builder.tryAppend(timestampMillis, record.key(), record.value(), record.headers())) {
                throw new IllegalStateException("The record at offset " + record.offset() + " does not fit its batch");
            }
        }
        Bytes batch = builder.build();
        int from = batch.unsafeOffset();
        RecordBatches.assignOffsets(
                batch.unsafeArray(), from, from + batch.size(), run.get(0).offset(), stamp.leaderEpoch());
        stamp.appendTimeMillis().ifPresent(RecordBatch.at(batch, 0)::setLogAppendTime);
        return ByteBuffer.wrap(batch.unsafeArray(), from, batch.size());
    }
}
