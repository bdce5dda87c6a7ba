package io.millrace.partition.replica.api;

import akka.actor.typed.ActorRef;
import io.millrace.common.serialization.JacksonSerializable;
import io.millrace.common.serialization.SerialName;
import io.millrace.partition.producer.SequencePolicy;
import io.millrace.partition.replica.produce.ContentHashes;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.protocol.record.DiscardedRange;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.model.Payload;
import java.util.List;
import java.util.OptionalInt;
import java.util.OptionalLong;

/**
 * A request to a partition replica from the API layer of any broker. Unless noted otherwise, each request gets exactly
 * one {@link PartitionReply} with the same {@code requestId}, provided that the replica and its broker stay alive.
 */
public sealed interface PartitionCommand extends ReplicaMessage {
    /** A command that gets a reply. */
    sealed interface Request extends PartitionCommand {
        long requestId();

        ActorRef<PartitionReply> replyTo();
    }

    /**
     * Appends records atomically. Replies: {@link PartitionReply.Produced}, {@link PartitionReply.SequenceRejected},
     * {@link PartitionReply.NotLeader}, {@link PartitionReply.Overloaded}, {@link PartitionReply.DiskFull},
     * {@link PartitionReply.NotEnoughReplicas}, {@link PartitionReply.OutcomeUnknown},
     * {@link PartitionReply.ReplicaFailed}.
     *
     * @param batches one or more validated record batches without offsets. An idempotent producer sends exactly one,
     *     and a retry gets the same reply as the original. The leader assigns offsets in place, so the sender must not
     *     reuse the bytes.
     * @param recordCount the total over all batches
     * @param hashes the {@link ContentHashes} of the records; empty if content deduplication is off
     * @param transactionNumber the coordinator's number for the transaction of transactional batches, otherwise 0. A
     *     marker is sent as a single control batch, which contains its number. An import has no transaction, and
     *     uses this field for {@link #writerVersion}.
     * @param timed whether the reply should have {@link WriteTimings}
     * @param imported whether this is one batch that keeps its offsets. If the log does not end at its base offset, or
     *     the leader deduplicates, it is not written, and the reply has the base offset -1.
     * @param sequencePolicy not serialized, because the writes of Kafka clients are never forwarded
     */
    record Produce(
            long requestId,
            Payload batches,
            int recordCount,
            Payload hashes,
            long transactionNumber,
            boolean timed,
            boolean imported,
            SequencePolicy sequencePolicy,
            ActorRef<PartitionReply> replyTo)
            implements Request {
        public Produce(
                long requestId,
                Payload batches,
                int recordCount,
                Payload hashes,
                long transactionNumber,
                ActorRef<PartitionReply> replyTo) {
            this(
                    requestId,
                    batches,
                    recordCount,
                    hashes,
                    transactionNumber,
                    false,
                    false,
                    SequencePolicy.STRICT,
                    replyTo);
        }

        public Produce(
                long requestId, Payload batches, int recordCount, Payload hashes, ActorRef<PartitionReply> replyTo) {
            this(requestId, batches, recordCount, hashes, 0, replyTo);
        }

        public Produce(long requestId, Payload batches, int recordCount, ActorRef<PartitionReply> replyTo) {
            this(requestId, batches, recordCount, Payload.EMPTY, replyTo);
        }

        /** Returns the version of the cluster's role that a standby's copier holds, or 0 for any other writer. */
        public long writerVersion() {
            return imported ? transactionNumber : 0;
        }

        public int sizeBytes() {
            return batches.sizeBytes() + hashes.sizeBytes();
        }
    }

    /**
     * Reads committed batches. Replies: {@link PartitionReply.Fetched}, {@link PartitionReply.NotLeader},
     * {@link PartitionReply.OffsetOutOfRange}, {@link PartitionReply.Overloaded}, {@link PartitionReply.ReplicaFailed}.
     *
     * @param offset the first record to read; the batch that contains it may start earlier
     * @param maxBytes the size limit; at least one batch is returned even if it is larger
     * @param minBytes the reply is delayed until this much data is available or the wait expires
     * @param maxWaitMillis the longest delay; 0 to reply immediately
     * @param zeroCopyBytesMax the size limit for a zero-copy reply ({@link LogSlice#files()}). It replaces
     *     {@code maxBytes}, which depends on available memory. 0 disables zero-copy, as required for requests from
     *     other brokers.
     * @param endOffset a hint that the caller needs no records from this offset on, which also disables read-ahead.
     *     {@link Long#MAX_VALUE} for a sequential reader.
     */
    record Fetch(
            long requestId,
            long offset,
            int maxBytes,
            int minBytes,
            long maxWaitMillis,
            ReadMode mode,
            int zeroCopyBytesMax,
            long endOffset,
            LoadGate gate,
            ActorRef<PartitionReply> replyTo)
            implements Request {
        /** The end offset of a fetch that only loads remote records into the cache. Its reply has no batches. */
        public static final long PREFETCH = -1;

        public Fetch(
                long requestId,
                long offset,
                int maxBytes,
                int minBytes,
                long maxWaitMillis,
                ReadMode mode,
                int zeroCopyBytesMax,
                long endOffset,
                ActorRef<PartitionReply> replyTo) {
            this(
                    requestId,
                    offset,
                    maxBytes,
                    minBytes,
                    maxWaitMillis,
                    mode,
                    zeroCopyBytesMax,
                    endOffset,
                    LoadGate.OPEN,
                    replyTo);
        }

        public Fetch(
                long requestId,
                long offset,
                int maxBytes,
                int minBytes,
                long maxWaitMillis,
                ReadMode mode,
                int zeroCopyBytesMax,
                ActorRef<PartitionReply> replyTo) {
            this(requestId, offset, maxBytes, minBytes, maxWaitMillis, mode, zeroCopyBytesMax, Long.MAX_VALUE, replyTo);
        }

        public Fetch(
                long requestId,
                long offset,
                int maxBytes,
                int minBytes,
                long maxWaitMillis,
                ReadMode mode,
                ActorRef<PartitionReply> replyTo) {
            this(requestId, offset, maxBytes, minBytes, maxWaitMillis, mode, 0, replyTo);
        }

        /** Returns a copy of this fetch that starts at another offset. */
        public Fetch at(long newOffset) {
            return new Fetch(
                    requestId,
                    newOffset,
                    maxBytes,
                    minBytes,
                    maxWaitMillis,
                    mode,
                    zeroCopyBytesMax,
                    Long.MAX_VALUE,
                    gate,
                    replyTo);
        }

        /** Returns a copy with the wait that remains after this many milliseconds. */
        public Fetch afterWaiting(long millis) {
            return new Fetch(
                    requestId,
                    offset,
                    maxBytes,
                    minBytes,
                    Math.max(0, maxWaitMillis - millis),
                    mode,
                    zeroCopyBytesMax,
                    endOffset,
                    gate,
                    replyTo);
        }

        /** Returns a linearizable copy of this fetch. */
        public Fetch linearizable() {
            return new Fetch(
                    requestId,
                    offset,
                    maxBytes,
                    minBytes,
                    maxWaitMillis,
                    mode.asLinearizable(),
                    zeroCopyBytesMax,
                    Long.MAX_VALUE,
                    gate,
                    replyTo);
        }

        public Fetch(
                long requestId,
                long offset,
                int maxBytes,
                int minBytes,
                long maxWaitMillis,
                ActorRef<PartitionReply> replyTo) {
            this(requestId, offset, maxBytes, minBytes, maxWaitMillis, ReadMode.LEADER, replyTo);
        }
    }

    /**
     * Cancels a fetch. The fetch may still get a reply; this command gets none.
     *
     * @param replyTo the {@code replyTo} of the fetch
     */
    record CancelFetch(long requestId, ActorRef<PartitionReply> replyTo) implements PartitionCommand {}

    /**
     * Looks up offsets. Replies: {@link PartitionReply.Offsets}, {@link PartitionReply.NotLeader},
     * {@link PartitionReply.Overloaded}, {@link PartitionReply.ReplicaFailed}.
     *
     * @param timestampMillis if present, also finds the first record with this timestamp or a later one
     */
    record GetOffsets(long requestId, OptionalLong timestampMillis, ReadMode mode, ActorRef<PartitionReply> replyTo)
            implements Request {
        public GetOffsets(long requestId, ActorRef<PartitionReply> replyTo) {
            this(requestId, OptionalLong.empty(), ReadMode.LEADER, replyTo);
        }
    }

    /**
     * Advances the log start offset. Replies: {@link PartitionReply.Offsets} once the change is committed,
     * {@link PartitionReply.OffsetOutOfRange}, {@link PartitionReply.NotLeader}, {@link PartitionReply.Overloaded},
     * {@link PartitionReply.OutcomeUnknown}, {@link PartitionReply.ReplicaFailed}.
     *
     * @param offset the first offset to keep, at most the high watermark, or {@link #HIGH_WATERMARK} to delete all
     *     records
     */
    record DeleteRecords(long requestId, long offset, ActorRef<PartitionReply> replyTo) implements Request {
        public static final long HIGH_WATERMARK = -1;
    }

    /**
     * Removes the committed records before an offset from the deduplication window. It needs feature level 7. Replies:
     * {@link PartitionReply.Offsets} once the change is committed, {@link PartitionReply.NotLeader},
     * {@link PartitionReply.Overloaded}, {@link PartitionReply.OutcomeUnknown}, {@link PartitionReply.ReplicaFailed}.
     */
    record ForgetHashes(long requestId, long offset, ActorRef<PartitionReply> replyTo) implements Request {}

    /**
     * Lists the producers that the leader tracks. Replies: {@link PartitionReply.Producers},
     * {@link PartitionReply.NotLeader}, {@link PartitionReply.ReplicaFailed}.
     *
     * @param withTimestamps whether the reply has the timestamps of open transactions
     */
    record DescribeProducers(long requestId, boolean withTimestamps, ActorRef<PartitionReply> replyTo)
            implements Request {}

    /**
     * Commits a seal, as {@code standby.proto} describes. Replies: {@link PartitionReply.Offsets},
     * {@link PartitionReply.Fenced}, {@link PartitionReply.NotLeader}, {@link PartitionReply.Overloaded},
     * {@link PartitionReply.OutcomeUnknown}.
     */
    @SerialName("partition.seal")
    record SealPartition(
            long requestId,
            long roleVersion,
            long discardFrom,
            long skipTo,
            List<DiscardedRange> discarded,
            OptionalLong checkpointOffset,
            ActorRef<PartitionReply> replyTo)
            implements Request, JacksonSerializable {}

    /** Commands that only a coordinator on the replica's own broker may send. */
    sealed interface Local extends PartitionCommand permits ProduceInTerm, DeleteRecordsBefore {}

    /**
     * Appends records only if the replica is still the leader in this term. Otherwise nothing is written and the reply
     * is {@link PartitionReply.NotLeader}. This lets a coordinator that decides based on the log's contents exclude
     * writes by another leader in between.
     *
     * @param predecessorId the request id of the sender's previous write if that is still in flight, otherwise
     *     {@link #NO_PREDECESSOR}. If the replica rejected that write, it rejects this one too, with
     *     {@link PartitionReply.Overloaded}.
     */
    record ProduceInTerm(long term, long predecessorId, Produce produce) implements Local {
        public static final long NO_PREDECESSOR = -1;
    }

    /**
     * Declares that records before this offset are no longer needed. The log start offset advances to it.
     * There is no reply; if the command is lost, the next one covers it.
     *
     * @param term the command is ignored unless the replica is the leader in this term
     */
    record DeleteRecordsBefore(long term, long offset) implements Local {}

    /**
     * An opaque request for the coordinator that runs on the partition's leader. Replies:
     * {@link PartitionReply.Coordinated}, {@link PartitionReply.NotLeader}, {@link PartitionReply.Overloaded},
     * {@link PartitionReply.DiskFull}, {@link PartitionReply.OutcomeUnknown}. A replica that receives it directly
     * replies that it is not the leader.
     *
     * @param maxWaitMillis how long the reply may be delayed; 0 to reply immediately
     */
    record Coordinate(long requestId, Payload request, long maxWaitMillis, ActorRef<PartitionReply> replyTo)
            implements Request {}

    /**
     * Transfers leadership. Replies: {@link PartitionReply.LeadershipTransferred}, {@link PartitionReply.TransferFailed},
     * {@link PartitionReply.NotLeader}.
     *
     * @param target the broker that should become leader; empty for any eligible broker
     */
    record TransferLeadership(long requestId, OptionalInt target, ActorRef<PartitionReply> replyTo)
            implements Request {}

    /** Requests a {@link PartitionReply.Status} from any replica, leader or not. */
    record GetStatus(long requestId, ActorRef<PartitionReply> replyTo) implements Request {}
}
