package io.millrace.partition.memory;

import io.millrace.partition.producer.Eviction;
import io.millrace.partition.producer.ProducerState;
import io.millrace.partition.producer.StateGrowth;
import io.millrace.partition.producer.TransactionIndex;
import java.util.EnumSet;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongUnaryOperator;

/**
 * The decisions of a leader whose producer state is above its share. It evicts the oldest state, but never
 * recent state or the hashes of a promised window. If that is not enough, it refuses the writes that would add more.
 * Pure, and not thread-safe.
 *
 * <p>Ages count from the start of the term at the earliest, because an election is when clients retry old batches.
 * Only a leader that stops and starts again in the same process keeps its planner.
 */
public final class EvictionPlanner {

    /** A marker fences the writes of its transaction, which a paused broker may forward much later. */
    public static final long MARKER_AGE_MILLIS = 15 * 60_000;

    /** Every partition may keep this much, so that a flood in others does not affect one with a few producers. */
    static final long SHARE_BYTES_MIN = 4 << 10;

    /**
     * What the leader must do.
     *
     * @param refused the writes that must wait until the next plan
     */
    public record Plan(Optional<Eviction> eviction, Set<StateGrowth> refused) {}

    private final AgedOffset retries;
    private final AgedOffset markers = new AgedOffset(MARKER_AGE_MILLIS);

    /** @param retryAgeMillis see {@link ProducerMemory.Limits#retryAgeMillis} */
    public EvictionPlanner(long retryAgeMillis) {
        this.retries = new AgedOffset(retryAgeMillis);
    }

    public void onCommitted(long highWatermark, long monotonicMillis) {
        retries.onCommitted(highWatermark, monotonicMillis);
        markers.onCommitted(highWatermark, monotonicMillis);
    }

    static long allowedBytes(long shareBytes) {
        return Math.max(shareBytes, SHARE_BYTES_MIN);
    }

    /**
     * @param shareBytes see {@link ProducerMemory#shares}
     * @param wallMillis the time on the clock of the deduplication window
     */
    public Plan plan(ProducerState state, long shareBytes, long monotonicMillis, long wallMillis) {
        long allowedBytes = allowedBytes(shareBytes);
        TransactionIndex transactions = state.transactions();
        long agedRetryOffset = retries.at(monotonicMillis);
        long agedMarkerOffset = markers.at(monotonicMillis);
        long promisedOffset = state.promisedOffset(wallMillis);
        LongUnaryOperator retryBytesAt = offset -> state.evictableRetryBytes(offset, Math.min(offset, promisedOffset));
        long retryOffset = offsetToEvict(state.retryBytes(), allowedBytes, retryBytesAt, agedRetryOffset);
        long markerOffset =
                offsetToEvict(transactions.heapBytes(), allowedBytes, transactions::evictableBytes, agedMarkerOffset);

        Set<StateGrowth> refused = EnumSet.noneOf(StateGrowth.class);
        if (state.retryBytes() - retryBytesAt.applyAsLong(agedRetryOffset) > allowedBytes) {
            refused.addAll(Set.of(StateGrowth.PRODUCER, StateGrowth.HASHES, StateGrowth.INTERNAL_PRODUCER));
        }
        if (transactions.heapBytes() - transactions.evictableBytes(agedMarkerOffset) > allowedBytes) {
            refused.add(StateGrowth.TRANSACTIONAL_PRODUCER);
        }
        if (transactions.abortedHeapBytes() > allowedBytes) {
            refused.add(StateGrowth.TRANSACTION);
        }
        if (shareBytes > 0) {
            refused.removeIf(StateGrowth::isContinuation);
        }
        boolean evicts = retryOffset != Eviction.NO_OFFSET || markerOffset != Eviction.NO_OFFSET;
        var eviction = new Eviction(retryOffset, markerOffset, Math.min(retryOffset, promisedOffset));
        return new Plan(evicts ? Optional.of(eviction) : Optional.empty(), refused);
    }

    /**
     * Returns the lowest offset that frees a tenth of the state, or as much as is possible up to {@code offsetMax}.
     * With less, every new producer would need a log entry. More may not be needed, because other partitions shrink
     * too.
     */
    private static long offsetToEvict(long heldBytes, long allowedBytes, LongUnaryOperator freedAt, long offsetMax) {
        if (heldBytes <= allowedBytes) {
            return Eviction.NO_OFFSET;
        }
        long wantedBytes = Math.min(heldBytes / 10, freedAt.applyAsLong(offsetMax));
        long low = Eviction.NO_OFFSET;
        long high = offsetMax;
        while (low < high) {
            long middle = low + (high - low) / 2;
            if (freedAt.applyAsLong(middle) < wantedBytes) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }
}
