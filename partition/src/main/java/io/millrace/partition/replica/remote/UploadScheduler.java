package io.millrace.partition.replica.remote;

import io.millrace.common.pacing.Backoff;
import io.millrace.partition.producer.Generation;
import io.millrace.partition.producer.ManifestPointer;
import io.millrace.partition.replica.api.FutureTimestamps;
import io.millrace.protocol.record.DiscardedRange;
import io.millrace.raft.log.Retention;
import io.millrace.raft.log.segment.SegmentSummary;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The decisions of a leader about its remote log, in one term. The caller runs one round at a time: it prepares the
 * round, commits the pointer, collects the garbage, and then calls {@link #onFinished}. Pure, and not thread-safe.
 */
public final class UploadScheduler {
    /** A leader's first sweep waits this long, so that elections cause no burst of listings. */
    public static final long FIRST_SWEEP_MILLIS = 10 * 60_000;

    private static final long SWEEP_INTERVAL_MILLIS = 24 * 3_600_000;

    /** The time between the parts of a long sweep, in which uploads run at full speed. */
    private static final long SWEEP_PAUSE_MILLIS = 5_000;

    /** The arrival times are sampled with an error of at most the lag divided by this. */
    private static final int LAG_PRECISION = 8;

    /** The leader's log at one instant. */
    public record LogState(
            @Nullable ManifestPointer manifest,
            long logStartOffset,
            long lastStableOffset,
            List<SegmentSummary> segments) {
        /** Returns the first offset that waits for its upload. */
        public long pendingOffset() {
            return Math.max(logStartOffset, manifest == null ? 0 : manifest.endOffset());
        }

        /** Estimates the size of the stable records that wait, as if the records of a segment had equal sizes. */
        public long pendingBytes() {
            long bytes = 0;
            for (SegmentSummary segment : segments) {
                long base = Math.max(segment.baseOffset(), manifest == null ? 0 : manifest.restoredEndOffset());
                long pending = Math.min(segment.nextOffset(), lastStableOffset) - Math.max(base, pendingOffset());
                if (pending > 0) {
                    bytes += (long) ((double) segment.sizeBytes() * pending / (segment.nextOffset() - base));
                }
            }
            return bytes;
        }

        /**
         * Returns the size of the stable segments that have no uploaded records. Retention adds it to the remote size.
         * A partly uploaded segment is omitted, because counting its bytes twice would make retention delete too much.
         */
        private long localOnlyBytes() {
            return segments.stream()
                    .filter(segment -> segment.baseOffset() >= pendingOffset()
                            && segment.nextOffset() > segment.baseOffset()
                            && segment.nextOffset() <= lastStableOffset)
                    .mapToLong(SegmentSummary::sizeBytes)
                    .sum();
        }
    }

    /** The records before this offset, and after the previous arrival, became stable at this time or later. */
    private record Arrival(long endOffset, long monotonicMillis) {}

    private final long term;
    /**
     * The last stable offset when this leader took over. It is unknown how long the records before it have waited under
     * earlier leaders, so they are uploaded at once.
     */
    private final long inheritedEndOffset;

    private final ArrayDeque<Arrival> arrivals = new ArrayDeque<>();
    private long sequence;
    private long sweepAtMillis;
    private long retryAtMillis;
    private Duration retryDelay = Duration.ZERO;
    private boolean isManifestStale;
    private FutureTimestamps future = FutureTimestamps.NONE;
    private List<DiscardedRange> discarded = List.of();

    public UploadScheduler(long term, long lastStableOffset, long monotonicMillis) {
        this.term = term;
        this.inheritedEndOffset = lastStableOffset;
        this.sweepAtMillis = monotonicMillis + FIRST_SWEEP_MILLIS;
        this.retryAtMillis = monotonicMillis;
    }

    /** Notes new stable records, and returns how many milliseconds the oldest one has waited for its upload. */
    public long updateLag(LogState log, long monotonicMillis) {
        arrivals.removeIf(arrival -> arrival.endOffset() <= log.pendingOffset());
        long lagMillis =
                arrivals.isEmpty() ? 0 : monotonicMillis - arrivals.getFirst().monotonicMillis();
        Arrival last = arrivals.peekLast();
        if (log.lastStableOffset() > (last == null ? log.pendingOffset() : last.endOffset())) {
            boolean merges = last != null && monotonicMillis - last.monotonicMillis() <= lagMillis / LAG_PRECISION;
            long sinceMillis = merges ? arrivals.removeLast().monotonicMillis() : monotonicMillis;
            arrivals.add(new Arrival(log.lastStableOffset(), sinceMillis));
        }
        return lagMillis;
    }

    /** Returns the round to start now, if there is work. */
    public Optional<UploadRound> next(
            LogState log, TieringPolicy policy, Retention retention, long nowMillis, long monotonicMillis) {
        ManifestPointer base = log.manifest();
        long lagMillis = updateLag(log, monotonicMillis);
        boolean uploads = !policy.paused()
                && log.pendingOffset() < log.lastStableOffset()
                && (log.pendingOffset() < inheritedEndOffset
                        || lagMillis >= policy.uploadIntervalMillis()
                        || log.pendingBytes() >= policy.objectBytes());
        boolean sweeps = monotonicMillis >= sweepAtMillis;
        boolean isDue =
                base == null || uploads || sweeps || isManifestStale || hasExpired(base, log, retention, nowMillis);
        if (!isDue || monotonicMillis < retryAtMillis) {
            return Optional.empty();
        }
        isManifestStale = false;
        if (sweeps) {
            sweepAtMillis = monotonicMillis + SWEEP_INTERVAL_MILLIS;
        }
        return Optional.of(new UploadRound(
                new Generation(term, ++sequence),
                base,
                log.logStartOffset(),
                uploads ? log.lastStableOffset() : 0,
                policy.objectBytes(),
                retention,
                future,
                log.localOnlyBytes(),
                nowMillis,
                sweeps,
                discarded));
    }

    private boolean hasExpired(ManifestPointer base, LogState log, Retention retention, long nowMillis) {
        long bytesLeft = base.sizeBytes() - base.firstObjectBytes() + log.localOnlyBytes();
        long millis = future.ageFrom(base.firstObjectMillis(), base.startOffset() + 1, nowMillis);
        return log.logStartOffset() > base.startOffset()
                || (base.sizeBytes() > 0 && retention.allowsDeleting(millis, bytesLeft, nowMillis));
    }

    public void setFutureTimestamps(FutureTimestamps value) {
        future = value;
    }

    /** Sets the ranges that the manifest must hide. A change requests a round. */
    public void setDiscarded(List<DiscardedRange> ranges) {
        if (!ranges.equals(discarded)) {
            discarded = ranges;
            requestRound();
        }
    }

    /** Requests a round, because the topic's settings have changed, or there is something to copy or repair. */
    public void requestRound() {
        isManifestStale = true;
    }

    /** How far a round got. */
    public enum Outcome {
        NOT_PREPARED,
        NOT_COLLECTED,
        PARTLY_SWEPT,
        COMPLETE
    }

    /**
     * Ends a round. A failed round may have left objects that no manifest refers to, so it brings the next sweep
     * forward. The next round backs off only if the upload has failed, not if a deletion has.
     */
    public void onFinished(Outcome outcome, long monotonicMillis) {
        if (outcome != Outcome.COMPLETE) {
            long delayMillis = outcome == Outcome.PARTLY_SWEPT ? SWEEP_PAUSE_MILLIS : FIRST_SWEEP_MILLIS;
            sweepAtMillis = Math.min(sweepAtMillis, monotonicMillis + delayMillis);
        }
        isManifestStale |= outcome == Outcome.NOT_PREPARED;
        retryDelay = outcome == Outcome.NOT_PREPARED ? Backoff.OBJECT_STORE.after(retryDelay) : Duration.ZERO;
        retryAtMillis = monotonicMillis + retryDelay.toMillis();
    }
}
