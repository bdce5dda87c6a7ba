package io.millrace.partition.replica.remote;

import io.millrace.partition.producer.ManifestPointer;
import io.millrace.partition.replica.api.RemoteStatus;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.log.cache.OffsetAndTimestamp;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The part of one partition's log that is in an object store. No method blocks. A stage fails with an exception whose
 * message names the object and contains no secret. Thread-safe.
 */
public interface RemoteLog {
    /** Consecutive batches, and the test for those that belong to aborted transactions. */
    record Batches(LogSlice slice, Predicate<RecordBatch> isAborted) {}

    /**
     * A manifest that is in the store, but is not committed.
     *
     * @param garbage the keys that are no longer needed once it is committed
     * @param needsSweep whether there may be other garbage, which only a listing finds
     * @param damage an object that the round could not read, with which {@link #collect} fails after its work
     * @param uncopiedOffsets the number of restored offsets that are only in the directory of the source
     */
    record Prepared(
            ManifestPointer pointer,
            List<String> garbage,
            boolean needsSweep,
            Optional<DamagedObjectException> damage,
            long uncopiedOffsets) {}

    /** Reads at least one batch, starting with the first that ends after an offset in the manifest's range. */
    CompletionStage<Batches> read(ManifestPointer manifest, long offset, int maxBytes);

    /** Finds the first record with this timestamp or a later one, from an offset up to an exclusive one. */
    CompletionStage<Optional<OffsetAndTimestamp>> findTimestamp(
            ManifestPointer manifest, long timestampMillis, long fromOffset, long toOffset);

    /** Uploads at most one data object and writes a new manifest. It deletes nothing. Cancelling skips queued work. */
    CompletableFuture<Prepared> prepare(UploadRound round, LocalBatches local);

    /** Deletes what a committed manifest no longer needs. This is safe at any later time, on any broker. */
    CompletionStage<UploadScheduler.Outcome> collect(Prepared committed);

    /** Returns whether a read has found this manifest or one of its pages damaged. The next round rebuilds them. */
    boolean needsRepair(ManifestPointer manifest);

    /** Publishes the leader's status for health and metrics, or withdraws it if it is null. */
    void report(@Nullable RemoteStatus status);
}
