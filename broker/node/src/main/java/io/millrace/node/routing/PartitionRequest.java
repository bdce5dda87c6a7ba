package io.millrace.node.routing;

import akka.actor.typed.ActorRef;
import io.millrace.partition.producer.OpenTransaction;
import io.millrace.partition.producer.SequencePolicy;
import io.millrace.partition.replica.api.LoadGate;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.protocol.record.DiscardedRange;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.raft.model.Payload;
import java.util.List;
import java.util.OptionalLong;

/** A request from the client API to a partition's leader, or to any of its replicas. */
public sealed interface PartitionRequest {
    /** Returns the command to send to the replica. */
    PartitionCommand command(long requestId, long nowMillis, ActorRef<PartitionReply> replyTo);

    /** Returns whether a follower may serve the request. */
    default boolean allowsFollower() {
        return false;
    }

    /** Returns whether a retry is safe even if a lost leader has already applied the request. */
    default boolean isRetriable() {
        return true;
    }

    /** Returns whether the request changes state, and so may have taken effect even without a response. */
    default boolean isChange() {
        return false;
    }

    /** Returns the size of the request's records, which counts against the limit on pending bytes. */
    default int sizeBytes() {
        return 0;
    }

    /**
     * Appends records. The leader modifies the bytes, so the caller must not keep a reference to them.
     *
     * @param hashes the records' hashes, as in {@link PartitionCommand.Produce}
     * @param transactionNumber as in {@link PartitionCommand.Produce}
     * @param timed as in {@link PartitionCommand.Produce}
     * @param imported as in {@link PartitionCommand.Produce}
     */
    record Produce(
            Payload batches,
            int recordCount,
            Payload hashes,
            long transactionNumber,
            boolean timed,
            boolean imported,
            SequencePolicy sequencePolicy)
            implements PartitionRequest {
        public Produce(Payload batches, int recordCount, Payload hashes, long transactionNumber) {
            this(batches, recordCount, hashes, transactionNumber, false, false, SequencePolicy.STRICT);
        }

        public Produce(Payload batches, int recordCount, Payload hashes) {
            this(batches, recordCount, hashes, 0);
        }

        public Produce(Payload batches, int recordCount) {
            this(batches, recordCount, Payload.EMPTY);
        }

        @Override
        public PartitionCommand command(long requestId, long nowMillis, ActorRef<PartitionReply> replyTo) {
            return new PartitionCommand.Produce(
                    requestId,
                    batches,
                    recordCount,
                    hashes,
                    transactionNumber,
                    timed,
                    imported,
                    sequencePolicy,
                    replyTo);
        }

        /** Returns a copy whose response has the leader's timings. */
        public Produce withTimings() {
            return new Produce(batches, recordCount, hashes, transactionNumber, !imported, imported, sequencePolicy);
        }

        public Produce with(SequencePolicy policy) {
            return new Produce(batches, recordCount, hashes, transactionNumber, timed, imported, policy);
        }

        @Override
        public boolean isRetriable() {
            return false;
        }

        @Override
        public boolean isChange() {
            return true;
        }

        @Override
        public int sizeBytes() {
            return batches.sizeBytes() + hashes.sizeBytes();
        }
    }

    /** Ends a transaction in the partition. The response to a repeated marker is the same as to the original. */
    record WriteMarker(TransactionMarker marker, long timestampMillis) implements PartitionRequest {
        @Override
        public PartitionCommand command(long requestId, long nowMillis, ActorRef<PartitionReply> replyTo) {
            return new PartitionCommand.Produce(
                    requestId, Payload.wrap(marker.toBatch(timestampMillis).toByteArray()), 1, replyTo);
        }

        @Override
        public boolean isChange() {
            return true;
        }
    }

    /**
     * Ends a transaction that no coordinator knows. The request is rejected if the transaction has ended or has more
     * records than expected.
     */
    record ResolveTransaction(OpenTransaction expected, boolean commit, long timestampMillis)
            implements PartitionRequest {
        @Override
        public PartitionCommand command(long requestId, long nowMillis, ActorRef<PartitionReply> replyTo) {
            TransactionMarker marker =
                    TransactionMarker.resolving(expected.producerId(), expected.epoch(), expected.lastOffset(), commit);
            return new WriteMarker(marker, timestampMillis).command(requestId, nowMillis, replyTo);
        }

        @Override
        public boolean isChange() {
            return true;
        }
    }

    /** Lists the partition's producers. The response is a {@link PartitionReply.Producers}. */
    record DescribeProducers(boolean withTimestamps) implements PartitionRequest {
        public DescribeProducers() {
            this(false);
        }

        @Override
        public PartitionCommand command(long requestId, long nowMillis, ActorRef<PartitionReply> replyTo) {
            return new PartitionCommand.DescribeProducers(requestId, withTimestamps, replyTo);
        }
    }

    /**
     * Fetches records.
     *
     * @param waitUntilMillis the end of the wait on the router's clock, so that a retry does not restart it
     * @param slicedBytesMax as in {@link PartitionCommand.Fetch}
     * @param endOffset as in {@link PartitionCommand.Fetch}
     */
    record Fetch(
            long offset,
            int maxBytes,
            int minBytes,
            long waitUntilMillis,
            ReadMode mode,
            int slicedBytesMax,
            long endOffset,
            LoadGate gate)
            implements PartitionRequest {
        public Fetch(
                long offset,
                int maxBytes,
                int minBytes,
                long waitUntilMillis,
                ReadMode mode,
                int slicedBytesMax,
                long endOffset) {
            this(offset, maxBytes, minBytes, waitUntilMillis, mode, slicedBytesMax, endOffset, LoadGate.OPEN);
        }

        public Fetch(long offset, int maxBytes, int minBytes, long waitUntilMillis, ReadMode mode, int slicedBytesMax) {
            this(offset, maxBytes, minBytes, waitUntilMillis, mode, slicedBytesMax, Long.MAX_VALUE);
        }

        public Fetch(long offset, int maxBytes, int minBytes, long waitUntilMillis, ReadMode mode) {
            this(offset, maxBytes, minBytes, waitUntilMillis, mode, 0);
        }

        @Override
        public PartitionCommand command(long requestId, long nowMillis, ActorRef<PartitionReply> replyTo) {
            long wait = Math.max(0, waitUntilMillis - nowMillis);
            return new PartitionCommand.Fetch(
                    requestId, offset, maxBytes, minBytes, wait, mode, slicedBytesMax, endOffset, gate, replyTo);
        }

        public Fetch withMaxBytes(int bytes) {
            return bytes == maxBytes
                    ? this
                    : new Fetch(offset, bytes, minBytes, waitUntilMillis, mode, slicedBytesMax, endOffset, gate);
        }

        public Fetch through(LoadGate newGate) {
            return new Fetch(offset, maxBytes, minBytes, waitUntilMillis, mode, slicedBytesMax, endOffset, newGate);
        }

        public Fetch withoutWait() {
            return new Fetch(offset, maxBytes, minBytes, 0, mode, slicedBytesMax, endOffset, gate);
        }

        @Override
        public boolean allowsFollower() {
            return mode.anyReplica();
        }
    }

    /** Queries the readable offset range and, if a timestamp is given, the first record at or after it. */
    record Offsets(OptionalLong timestampMillis, ReadMode mode) implements PartitionRequest {
        @Override
        public PartitionCommand command(long requestId, long nowMillis, ActorRef<PartitionReply> replyTo) {
            return new PartitionCommand.GetOffsets(requestId, timestampMillis, mode, replyTo);
        }

        @Override
        public boolean allowsFollower() {
            return mode.anyReplica();
        }
    }

    /** Commits a seal, as in {@link PartitionCommand.SealPartition}. */
    record SealPartition(
            long roleVersion,
            long discardFrom,
            long skipTo,
            List<DiscardedRange> discarded,
            OptionalLong checkpointOffset)
            implements PartitionRequest {
        @Override
        public PartitionCommand command(long requestId, long nowMillis, ActorRef<PartitionReply> replyTo) {
            return new PartitionCommand.SealPartition(
                    requestId, roleVersion, discardFrom, skipTo, discarded, checkpointOffset, replyTo);
        }

        @Override
        public boolean isChange() {
            return true;
        }
    }

    /** Shortens the deduplication window, as in {@link PartitionCommand.ForgetHashes}. */
    record ForgetHashes(long offset) implements PartitionRequest {
        @Override
        public PartitionCommand command(long requestId, long nowMillis, ActorRef<PartitionReply> replyTo) {
            return new PartitionCommand.ForgetHashes(requestId, offset, replyTo);
        }

        @Override
        public boolean isChange() {
            return true;
        }
    }

    /** Advances the log start offset, as in {@link PartitionCommand.DeleteRecords}. */
    record DeleteRecords(long offset) implements PartitionRequest {
        @Override
        public PartitionCommand command(long requestId, long nowMillis, ActorRef<PartitionReply> replyTo) {
            return new PartitionCommand.DeleteRecords(requestId, offset, replyTo);
        }

        @Override
        public boolean isChange() {
            return true;
        }
    }

    /**
     * A request for the coordinator that runs on top of the partition.
     *
     * @param waitUntilMillis as in {@link Fetch}
     */
    record Coordinate(Payload request, long waitUntilMillis, boolean isRetriable, boolean isChange)
            implements PartitionRequest {
        @Override
        public PartitionCommand command(long requestId, long nowMillis, ActorRef<PartitionReply> replyTo) {
            long wait = Math.max(0, waitUntilMillis - nowMillis);
            return new PartitionCommand.Coordinate(requestId, request, wait, replyTo);
        }
    }
}
