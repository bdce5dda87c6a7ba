package io.millrace.requests.share;

import io.millrace.protocol.record.BatchStamp;
import io.millrace.protocol.record.StoredRecord;
import java.util.List;

/**
 * Leased messages of one partition.
 *
 * @param records at least one record, in ascending order of offsets
 * @param deliveryCounts for each record, the number of this delivery, starting at 1
 * @param stamps for each record, the stamp of its batch
 */
public record Delivery(
        SharedPartition partition,
        List<StoredRecord> records,
        List<Integer> deliveryCounts,
        List<BatchStamp> stamps,
        int leaseMillis) {}
