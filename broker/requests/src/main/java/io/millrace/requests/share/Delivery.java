package io.millrace.requests.share;

import io.millrace.coordinator.share.MessageReader;
import io.millrace.coordinator.share.protocol.Lease;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Leased messages of one partition. Either all of them form one key run, or none is in one.
 *
 * @param leases at least one, in ascending order of offsets
 * @param contents for each lease, its record. A Kafka consumer can get the stored batch instead.
 */
public record Delivery(
        SharedPartition partition, List<Lease> leases, List<MessageReader.Outcome> contents, int leaseMillis) {

    /** Consecutive offsets, including the last one, with the same delivery count. */
    public record Run(long firstOffset, long lastOffset, int deliveryCount) {}

    boolean isKeyRun() {
        return leases.get(0).keyRunOffset() != Lease.NO_KEY_RUN;
    }

    /** Returns the leases as runs, in ascending order. */
    public List<Run> runs() {
        List<Run> runs = new ArrayList<>();
        for (int start = 0, end = 1; end <= leases.size(); end++) {
            long firstOffset = leases.get(start).location().offset();
            int count = leases.get(start).deliveryCount();
            if (end == leases.size()
                    || leases.get(end).location().offset() != firstOffset + end - start
                    || leases.get(end).deliveryCount() != count) {
                runs.add(new Run(firstOffset, firstOffset + end - start - 1, count));
                start = end;
            }
        }
        return runs;
    }

    /** Returns record batches with exactly the leased messages. The buffers must not be changed. */
    public List<ByteBuffer> batches() {
        return LeasedRecordEncoder.encode(contents);
    }
}
