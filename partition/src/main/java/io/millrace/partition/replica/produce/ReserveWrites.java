package io.millrace.partition.replica.produce;

import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.model.Payload;

/**
 * The writes that continue on a disk that is below its reserve, because clients need them to drain or delete data:
 * transaction markers, the state of coordinators, and the copies by which the scheduler frees its payloads.
 */
public final class ReserveWrites {
    /** The timestamp that distinguishes a copied payload of the scheduler from a new one, which has 0. */
    public static final long COPIED_PAYLOAD_TIMESTAMP = 1;

    private ReserveWrites() {}

    /** Returns whether a follower accepts these batches until its reserve is used up. */
    public static boolean usesReserve(String topic, Payload batches) {
        return (TopicName.isInternal(topic) && !topic.equals(TopicName.SCHEDULER_PAYLOADS))
                || ProducerBatches.containsMarker(batches);
    }

    /** Returns whether a leader accepts these batches. Copies may be large, so they get only half of the reserve. */
    static boolean fit(String topic, Payload batches, DiskSpace space) {
        if (space.leadersAcceptRecords()) {
            return true;
        }
        RecordBatch first = ProducerBatches.first(batches);
        return topic.equals(TopicName.SCHEDULER_PAYLOADS)
                ? space == DiskSpace.LOW && first.maxTimestampMillis() == COPIED_PAYLOAD_TIMESTAMP
                : first.isControl() || (space.hasReserve() && usesReserve(topic, batches));
    }
}
