package io.millrace.coordinator.scheduler.state;

import io.millrace.coordinator.format.StoredSchedulerRecord.IndexEntry;
import io.millrace.coordinator.format.StoredSchedulerRecord.PayloadRange;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The accounting of the payload partition, which decides what to truncate and what to copy forward. Not thread-safe.
 */
final class PayloadSpace {
    /** Invariant: exactly the unfinished entries, whose sizes add up to {@link #liveBytes}. */
    private final NavigableSet<IndexEntry> live = new TreeSet<>((a, b) -> a.getPayloadOffset() != b.getPayloadOffset()
            ? Long.compare(a.getPayloadOffset(), b.getPayloadOffset())
            : Long.compare(a.getId(), b.getId()));

    private long liveBytes;

    /** The same sum for each target topic. Other threads read it. */
    final Map<Long, Long> liveBytesByTopicId = new ConcurrentHashMap<>();

    private long garbageBytes;

    /** Invariant: it never falls, and never advances past a live payload. */
    private long startOffset;

    /** Above every payload that the coordinator knows of. The log can be longer, because payloads are written first. */
    private long endOffset;

    /** The end offset at the previous {@link #clean}. It is 0 after a load, so the first call truncates nothing. */
    private long previousEndOffset;

    /** The live payloads below it are being copied. Their copies lie above it, so a round of copying ends. */
    private long copyBelowOffset;

    PayloadSpace(PayloadRange range) {
        startOffset = range.getStartOffset();
        endOffset = range.getEndOffset();
        garbageBytes = range.getGarbageBytes();
    }

    void add(IndexEntry entry) {
        live.add(entry);
        count(entry, entry.getSizeBytes());
        endOffset = Math.max(endOffset, entry.getPayloadOffset() + 1);
    }

    void remove(IndexEntry entry) {
        live.remove(entry);
        count(entry, -entry.getSizeBytes());
    }

    private void count(IndexEntry entry, long bytes) {
        liveBytes += bytes;
        liveBytesByTopicId.merge(entry.getTopicId(), bytes, Long::sum);
        liveBytesByTopicId.remove(entry.getTopicId(), 0L);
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

    PayloadRange range() {
        return PayloadRange.newBuilder()
                .setStartOffset(startOffset)
                .setEndOffset(endOffset)
                .setGarbageBytes(garbageBytes)
                .build();
    }

    /**
     * Advances the start offset, and plans to copy all payloads if most of the rest is garbage. The payloads that were
     * written since the previous call are kept, because their commands may still be in flight.
     */
    void clean(long garbageBytesMin) {
        long oldest = live.isEmpty() ? endOffset : live.first().getPayloadOffset();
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
        // A copy finds payloads by id. Two topics can share an id if a standby has fewer coordinators than its primary.
        Set<Long> ids = new HashSet<>();
        return Batches.prefix(
                live,
                Batches.MESSAGES_MAX,
                entry -> entry.getPayloadOffset() < copyBelowOffset && ids.add(entry.getId()));
    }
}
