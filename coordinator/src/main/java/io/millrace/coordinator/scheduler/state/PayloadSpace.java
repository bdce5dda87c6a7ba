package io.millrace.coordinator.scheduler.state;

import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;

/**
 * The accounting of the payload partition, which decides what to truncate and what to copy forward. Not thread-safe.
 */
final class PayloadSpace {
    private final NavigableSet<IndexEntry> live = new TreeSet<>((a, b) -> a.payloadOffset() != b.payloadOffset()
            ? Long.compare(a.payloadOffset(), b.payloadOffset())
            : Long.compare(a.id(), b.id()));
    private long liveBytes;
    private long garbageBytes;
    private long startOffset;
    private long endOffset;
    private long previousEndOffset;
    private long copyBelowOffset;

    PayloadSpace(SchedulerRecord.PayloadRange range) {
        startOffset = range.startOffset();
        endOffset = range.endOffset();
        garbageBytes = range.garbageBytes();
    }

    void add(IndexEntry entry) {
        live.add(entry);
        liveBytes += entry.sizeBytes();
        endOffset = Math.max(endOffset, entry.payloadOffset() + 1);
    }

    void remove(IndexEntry entry) {
        live.remove(entry);
        liveBytes -= entry.sizeBytes();
    }

    /** Accounts for a payload that no entry needs. */
    void discard(long offset, int sizeBytes) {
        garbageBytes += sizeBytes;
        endOffset = Math.max(endOffset, offset + 1);
    }

    int liveCount() {
        return live.size();
    }

    boolean isRetained(long offset) {
        return offset >= startOffset;
    }

    SchedulerRecord.PayloadRange range() {
        return new SchedulerRecord.PayloadRange(startOffset, endOffset, garbageBytes);
    }

    /**
     * Advances the start offset, and plans to copy all payloads if most of the rest is garbage. The payloads that were
     * written since the previous call are kept, because their commands may still be in flight.
     */
    void clean(long garbageBytesMin) {
        long oldest = live.isEmpty() ? endOffset : live.first().payloadOffset();
        long unusedBefore = endOffset - startOffset - live.size();
        startOffset = Math.max(startOffset, Math.min(oldest, previousEndOffset));
        previousEndOffset = endOffset;
        // The sizes of unused payloads are not kept, so each is assumed to have the average size.
        double averageBytes = (double) garbageBytes / Math.max(1, unusedBefore);
        garbageBytes = Math.round(averageBytes * (endOffset - startOffset - live.size()));
        double pinnedBytes = averageBytes * (endOffset - oldest - live.size());
        if (oldest >= copyBelowOffset && pinnedBytes > (double) Math.max(garbageBytesMin, liveBytes)) {
            copyBelowOffset = endOffset;
        }
    }

    /** Returns the payloads to copy next. */
    List<IndexEntry> nextToCopy() {
        return Batches.prefix(live, Batches.MESSAGES_MAX, entry -> entry.payloadOffset() < copyBelowOffset);
    }
}
