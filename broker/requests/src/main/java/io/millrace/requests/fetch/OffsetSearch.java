package io.millrace.requests.fetch;

import io.millrace.node.routing.PartitionRequest;
import io.millrace.partition.metrics.LoadMeter;
import io.millrace.partition.replica.api.LoadGate;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.raft.log.cache.OffsetAndTimestamp;
import io.millrace.requests.fetch.LeaderReadApi.Found;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.LongUnaryOperator;
import java.util.function.Supplier;

/**
 * An offset lookup in one partition.
 *
 * @param leaderEpoch the epoch of the partition's current leader
 * @param leader returns that leader, unless it has stepped down
 * @param mode the isolation of the lookup
 * @param partition sends a request to that leader
 */
record OffsetSearch(
        int leaderEpoch,
        Supplier<Optional<LoadMeter>> leader,
        ReadMode mode,
        Function<PartitionRequest, CompletionStage<PartitionReply>> partition) {

    CompletionStage<Found> find(LeaderReadApi.Search search, long timestampMillis) {
        return switch (search) {
            case EARLIEST -> fromRange(start -> start);
            case EARLIEST_LOCAL -> fromRange(start -> Math.max(start, localStartOffset()));
            case LATEST_TIERED -> fromRange(start -> uploadedEndOffset() > start ? uploadedEndOffset() - 1 : -1);
            case EARLIEST_PENDING_UPLOAD ->
                fromRange(start -> uploadedEndOffset() < 0 ? -1 : Math.max(start, uploadedEndOffset()));
            case LATEST -> range(mode).thenApply(this::end);
            case CONFIRMED_LATEST -> range(new ReadMode(false, true)).thenApply(this::end);
            case TIMESTAMP -> firstAtOrAfter(timestampMillis).thenCompose(this::withEpoch);
            case MAX_TIMESTAMP -> largest(Optional.empty(), Long.MAX_VALUE).thenCompose(this::withEpoch);
            case NOTHING -> CompletableFuture.completedFuture(Found.NONE);
        };
    }

    /** @param select maps the log start offset to the result, which is -1 if there is none */
    private CompletionStage<Found> fromRange(LongUnaryOperator select) {
        return range(ReadMode.LEADER).thenCompose(range -> withEpoch(select.applyAsLong(range.logStartOffset()), -1));
    }

    private long localStartOffset() {
        return leader.get().map(LoadMeter::localStartOffset).orElse(0L);
    }

    private long uploadedEndOffset() {
        return leader.get().map(LoadMeter::uploadedEndOffset).orElse(-1L);
    }

    private Found end(PartitionReply.Offsets range) {
        return new Found(mode.endOffset(range.highWatermark(), range.lastStableOffset()), -1, leaderEpoch, null);
    }

    /**
     * Bisects the timestamps, in at most 64 index lookups. The largest timestamps of the segments would not do, because
     * they include records that are deleted or not committed.
     *
     * @param best the record with the largest timestamp so far
     * @param upperBound no record has a larger timestamp
     */
    private CompletionStage<Optional<OffsetAndTimestamp>> largest(Optional<OffsetAndTimestamp> best, long upperBound) {
        long reached = best.map(OffsetAndTimestamp::timestampMillis).orElse(-1L);
        if (reached >= upperBound) {
            return CompletableFuture.completedFuture(best);
        }
        long middle = best.isEmpty() ? 0 : reached + 1 + (upperBound - reached - 1) / 2;
        return firstAtOrAfter(middle)
                .thenCompose(found -> found.isPresent() ? largest(found, upperBound) : largest(best, middle - 1));
    }

    private CompletionStage<Found> withEpoch(Optional<OffsetAndTimestamp> record) {
        return record.map(found -> withEpoch(found.offset(), found.timestampMillis()))
                .orElseGet(() -> CompletableFuture.completedFuture(Found.NONE));
    }

    /** Reads the epoch from the record's batch. It stays unknown if that fails, for example after retention. */
    private CompletionStage<Found> withEpoch(long offset, long timestampMillis) {
        if (offset < localStartOffset()
                || leader.get()
                        .filter(LoadMeter::isPassive)
                        .isPresent()) { // The epoch is optional, so it is not worth a download or a wake-up.
            return CompletableFuture.completedFuture(new Found(offset, timestampMillis, -1, null));
        }
        // Every new consumer asks for the same first offset, and each lookup would load a whole batch.
        OptionalInt known = leader.get().map(it -> it.knownEpochAt(offset)).orElse(OptionalInt.empty());
        if (known.isPresent()) {
            return CompletableFuture.completedFuture(new Found(offset, timestampMillis, known.getAsInt(), null));
        }
        AtomicInteger epoch = new AtomicInteger(leaderEpoch);
        LoadGate keepsOnlyEpoch = slice -> {
            if (!slice.isEmpty()) {
                epoch.set(slice.batches().get(0).partitionLeaderEpoch());
                leader.get().ifPresent(it -> it.rememberEpochAt(offset, epoch.get()));
            }
            return slice.isEmpty();
        };
        return partition
                .apply(new PartitionRequest.Fetch(offset, 1, 1, 0, ReadMode.LEADER).through(keepsOnlyEpoch))
                .thenAccept(
                        reply -> keepsOnlyEpoch.admits(((PartitionReply.Fetched) reply).batches())) // a cached batch
                .handle((done, thrown) -> new Found(offset, timestampMillis, thrown == null ? epoch.get() : -1, null));
    }

    private CompletionStage<PartitionReply.Offsets> range(ReadMode rangeMode) {
        return partition
                .apply(new PartitionRequest.Offsets(OptionalLong.empty(), rangeMode))
                .thenApply(PartitionReply.Offsets.class::cast);
    }

    private CompletionStage<Optional<OffsetAndTimestamp>> firstAtOrAfter(long timestampMillis) {
        return partition
                .apply(new PartitionRequest.Offsets(OptionalLong.of(timestampMillis), mode))
                .thenApply(reply -> ((PartitionReply.Offsets) reply).atTimestamp());
    }
}
