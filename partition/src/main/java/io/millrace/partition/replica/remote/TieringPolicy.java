package io.millrace.partition.replica.remote;

import io.millrace.partition.producer.ManifestPointer;
import io.millrace.partition.replica.api.FutureTimestamps;
import io.millrace.raft.log.Retention;
import io.millrace.raft.log.segment.SegmentSummary;
import java.util.List;
import java.util.OptionalLong;

/**
 * The settings of a tiered partition.
 *
 * @param log must be equal for equal topic metadata; a change makes the leader write a new manifest
 * @param localRetention how much of the uploaded records each replica keeps
 * @param uploadIntervalMillis the longest time that a stable record waits for its upload to start
 * @param segmentBytes the topic's effective segment size
 * @param paused whether uploads are suspended; reads and retention continue
 * @param restored whether the partition starts with the objects of another cluster
 */
public record TieringPolicy(
        RemoteLog log,
        Retention localRetention,
        long uploadIntervalMillis,
        long segmentBytes,
        boolean paused,
        boolean restored) {
    /** An object is built in memory, so this also bounds the memory of an upload. */
    private static final int OBJECT_BYTES_MAX = 16 << 20;

    /**
     * Returns a policy that uploads without waiting for a full object. It is used on a nearly full disk, because a
     * segment can be deleted only after all of its records have been uploaded.
     */
    public TieringPolicy withoutUploadInterval() {
        return new TieringPolicy(log, localRetention, 0, segmentBytes, paused, restored);
    }

    public int objectBytes() {
        return (int) Math.min(segmentBytes, OBJECT_BYTES_MAX);
    }

    /**
     * Returns the index up to which a replica may delete its log, or empty if it must keep everything.
     *
     * @param stableIndex the index up to which the segments hold committed entries
     * @param needsSpace whether to ignore the local retention, because the disk is nearly full
     */
    public OptionalLong lastDeletableIndex(
            List<SegmentSummary> segments,
            long stableIndex,
            ManifestPointer committed,
            long nowMillis,
            boolean needsSpace) {
        long uploadedIndex = segments.stream()
                .takeWhile(
                        segment -> segment.nextOffset() <= committed.endOffset() && segment.lastIndex() <= stableIndex)
                .mapToLong(SegmentSummary::lastIndex)
                .max()
                .orElse(-1);
        Retention limits = needsSpace ? new Retention(localRetention.maxAgeMillis(), 0) : localRetention;
        // A timestamp far in the future would keep its segment on the disk until that time. Treat such a segment as
        // old. That loses nothing, because only uploaded segments are deleted.
        List<SegmentSummary> dated = segments.stream()
                .map(it -> FutureTimestamps.isFarAhead(it.maxTimestamp(), nowMillis) ? it.withMaxTimestamp(0) : it)
                .toList();
        return limits.lastDeletableIndex(dated, uploadedIndex, nowMillis);
    }
}
