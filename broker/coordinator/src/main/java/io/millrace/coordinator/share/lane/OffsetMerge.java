package io.millrace.coordinator.share.lane;

import io.millrace.coordinator.format.StoredLaneChunk;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;

/**
 * The merge of disjoint sets of one partition's offsets into the chunks of one lane. Its work grows with their runs.
 */
public final class OffsetMerge {
    private record Source(OffsetRuns.Reader runs, long timestampMillis) {}

    private final PriorityQueue<Source> sources =
            new PriorityQueue<>(Comparator.comparingLong(source -> source.runs().from()));

    public void add(long offset, long timestampMillis) {
        OffsetRuns single = new OffsetRuns();
        single.add(offset, offset + 1);
        add(single, timestampMillis);
    }

    /** @param timestampMillis that of the first message */
    public void add(OffsetRuns offsets, long timestampMillis) {
        advance(new Source(offsets.reader(), timestampMillis));
    }

    private void advance(Source source) {
        if (source.runs().next()) {
            sources.add(source);
        }
    }

    /** Returns the chunks in ascending order, with only their offsets and timestamps. It may be called once. */
    public List<StoredLaneChunk.Builder> toChunks() {
        List<StoredLaneChunk.Builder> chunks = new ArrayList<>();
        while (!sources.isEmpty()) {
            long timestampMillis = sources.element().timestampMillis();
            OffsetRuns merged = new OffsetRuns();
            while (!sources.isEmpty() && merged.sizeBytes() < Lane.Chunk.BYTES_MAX) {
                Source lowest = sources.remove();
                // The sets of an edited backup can overlap, which must not stop the coordinator.
                long from = Math.max(merged.end(), lowest.runs().from());
                if (from < lowest.runs().to()) {
                    merged.add(from, lowest.runs().to());
                }
                advance(lowest);
            }
            chunks.add(StoredLaneChunk.newBuilder().setOffsets(merged.encode()).setTimestampMillis(timestampMillis));
        }
        return chunks;
    }
}
