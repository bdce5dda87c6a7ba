package io.millrace.partition.replica.api;

import io.millrace.common.serialization.JacksonSerializable;
import io.millrace.common.serialization.SerialName;
import io.millrace.partition.producer.DuplicateRecord;
import io.millrace.partition.producer.ProducerBatch;
import io.millrace.partition.producer.ProducerDescription;
import io.millrace.partition.producer.SequenceVerdict;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.log.cache.OffsetAndTimestamp;
import io.millrace.raft.model.Payload;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;

/** A replica's reply to a {@link PartitionCommand}. The variants differ in what the caller may safely do next. */
public sealed interface PartitionReply {
    long requestId();

    /**
     * The successful result of a client's request. The request router accepts no other type as a success, so a new
     * reply counts as a failure unless it implements this interface.
     */
    sealed interface Result extends PartitionReply {}

    /**
     * The records are committed by a quorum. Except for duplicates, they have consecutive offsets from
     * {@code baseOffset}.
     *
     * @param baseOffset -1 if all records are duplicates
     * @param recordCount the number of records in the request
     * @param repeated whether an earlier request wrote the records, so that this one wrote nothing
     * @param duplicates the records that were not written, by index in the request, each with the offset of the
     *     identical record
     * @param timings present if the request was timed and wrote records
     */
    record Produced(
            long requestId,
            long baseOffset,
            int recordCount,
            boolean repeated,
            List<DuplicateRecord> duplicates,
            Optional<WriteTimings> timings)
            implements Result {
        public Produced {
            duplicates = List.copyOf(duplicates);
        }

        public Produced(
                long requestId, long baseOffset, int recordCount, boolean repeated, List<DuplicateRecord> duplicates) {
            this(requestId, baseOffset, recordCount, repeated, duplicates, Optional.empty());
        }

        public Produced(long requestId, long baseOffset, int recordCount, boolean repeated) {
            this(requestId, baseOffset, recordCount, repeated, List.of());
        }
    }

    /**
     * An idempotent producer's batch is out of sequence. It was not written and never will be.
     *
     * @param verdict any verdict other than accepted or a duplicate with a known offset
     */
    record SequenceRejected(long requestId, ProducerBatch batch, SequenceVerdict verdict) implements PartitionReply {}

    /**
     * The result of a fetch.
     *
     * @param batches whole record batches, the first of which contains the requested offset; empty if no data arrived
     *     in time
     * @param highWatermark the offset after the last committed record
     * @param lastStableOffset the first offset of the oldest open transaction, or the high watermark if there is none
     * @param aborted the aborted transactions among the batches; empty without {@link ReadMode#kafkaClient}
     */
    record Fetched(
            long requestId,
            LogSlice batches,
            long logStartOffset,
            long highWatermark,
            long lastStableOffset,
            List<AbortedTransaction> aborted)
            implements Result {
        public Fetched(
                long requestId, LogSlice batches, long logStartOffset, long highWatermark, long lastStableOffset) {
            this(requestId, batches, logStartOffset, highWatermark, lastStableOffset, List.of());
        }

        public Fetched(long requestId, LogSlice batches, long logStartOffset, long highWatermark) {
            this(requestId, batches, logStartOffset, highWatermark, highWatermark);
        }

        /** Returns a copy with only the offsets and no records. */
        public Fetched withoutBatches() {
            return new Fetched(requestId, LogSlice.EMPTY, logStartOffset, highWatermark, lastStableOffset);
        }
    }

    /**
     * The result of an offset lookup.
     *
     * @param atTimestamp the record found by timestamp; empty if none matches or no timestamp was given
     */
    record Offsets(
            long requestId,
            long logStartOffset,
            long highWatermark,
            long lastStableOffset,
            Optional<OffsetAndTimestamp> atTimestamp)
            implements Result {
        public Offsets(
                long requestId, long logStartOffset, long highWatermark, Optional<OffsetAndTimestamp> atTimestamp) {
            this(requestId, logStartOffset, highWatermark, highWatermark, atTimestamp);
        }
    }

    /** The producers of a partition, ordered by id. */
    record Producers(long requestId, List<ProducerDescription> producers) implements Result {
        public Producers {
            producers = List.copyOf(producers);
        }
    }

    /** The coordinator's opaque response. */
    record Coordinated(long requestId, Payload response) implements Result {}

    /** The replica is no longer the leader. The given broker is most likely the new leader, or about to be. */
    record LeadershipTransferred(long requestId, int broker) implements PartitionReply {}

    /** The transfer failed, and the replica remains the leader. */
    record TransferFailed(long requestId, TransferFailure reason) implements PartitionReply {}

    @SerialName("partition.status")
    record Status(long requestId, PartitionStatus status) implements PartitionReply, JacksonSerializable {}

    /** The request was not executed. Retry at the given leader, or after one is elected. */
    record NotLeader(long requestId, OptionalInt leader) implements PartitionReply {}

    /** The offset is outside the valid range from {@code earliest} to {@code latest}, inclusive. */
    record OffsetOutOfRange(long requestId, long earliest, long latest) implements PartitionReply {}

    /** The request was not executed, because more than {@code limitBytes} are queued, or 0 for another limit. Retry later. */
    record Overloaded(long requestId, long limitBytes) implements PartitionReply {}

    /**
     * The request was not executed, because the leader's disk is down to its reserve. Retry when space has been freed.
     */
    record DiskFull(long requestId) implements PartitionReply {}

    /**
     * The request was not executed, because a broker has no memory for more producer state of the partition. Retry
     * later.
     */
    @SerialName("partition.producer-state-full")
    record ProducerStateFull(long requestId) implements PartitionReply, JacksonSerializable {}

    /** The request was not executed, because fewer than {@code required} voters are in sync. Retry later. */
    record NotEnoughReplicas(long requestId, int inSync, int required) implements PartitionReply {}

    /** The request was not executed, because the cluster's role or the partition's seal forbids it. */
    @SerialName("partition.fenced")
    record Fenced(long requestId) implements PartitionReply, JacksonSerializable {}

    /** Leadership was lost after the records were proposed. They may or may not be committed. */
    record OutcomeUnknown(long requestId) implements PartitionReply {}

    /** The request was not executed, because the replica stopped after a storage fault. */
    record ReplicaFailed(long requestId, String problem) implements PartitionReply {}

    /**
     * The records are only in the object store, and could not be read from it.
     *
     * @param damaged whether an object is missing or corrupt; otherwise a retry may succeed
     * @param localStartOffset the first offset that the replica reads from its own disk
     */
    @SerialName("partition.remote-read-failed")
    record RemoteReadFailed(long requestId, boolean damaged, String problem, long localStartOffset)
            implements PartitionReply, JacksonSerializable {}
}
