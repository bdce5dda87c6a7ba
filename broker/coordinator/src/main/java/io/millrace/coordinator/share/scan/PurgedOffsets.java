package io.millrace.coordinator.share.scan;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.format.StoredPurges;
import io.millrace.coordinator.share.state.MessageRange;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.protocol.PartitionKey;
import java.util.Collection;

/**
 * The offsets of one partition that purges have removed, so that a trace can distinguish them from acknowledged ones.
 * They are stored with the cursor, so only the highest runs are kept.
 */
public final class PurgedOffsets {
    private static final int RUNS_MAX = 8;

    private final RangeSet<Long> runs = TreeRangeSet.create();
    private long completeFrom;

    public PurgedOffsets(StoredPurges stored) {
        this.completeFrom = stored.getCompleteFrom();
        for (int i = 0; i + 1 < stored.getBoundsCount(); i += 2) {
            add(stored.getBounds(i), stored.getBounds(i + 1));
        }
    }

    public boolean contains(long offset) {
        return runs.contains(offset);
    }

    /** Returns whether an offset may be in a run that was dropped. */
    public boolean mayContain(long offset) {
        return offset < completeFrom;
    }

    /**
     * Adds what a purge up to an offset is about to remove.
     *
     * @param position that of the cursor, which is negative before its first scan
     * @param tracked the tracked messages of the partition
     */
    PurgedOffsets addUnfinished(
            ShareGroupState state, PartitionKey partition, Collection<MessageRange> tracked, long position, long end) {
        add(Math.max(0, position), end);
        state.lanes.chunksOf(partition).forEach(chunk -> chunk.offsets.forEachRun(this::add));
        tracked.stream()
                .filter(range -> range.status() != Status.FAILED && range.status() != Status.WRITING)
                .flatMap(range -> range.messages.stream())
                .forEach(message -> add(message.getOffset(), message.getOffset() + 1));
        return this;
    }

    /** Forgets the offsets that a reset makes the group deliver again. */
    PurgedOffsets removeFrom(long offset) {
        runs.remove(Range.atLeast(offset));
        completeFrom = Math.min(completeFrom, Math.max(0, offset));
        return this;
    }

    private void add(long from, long to) {
        if (from < to) {
            runs.add(Range.closedOpen(from, to));
        }
        if (runs.asRanges().size() > RUNS_MAX) {
            Range<Long> lowest = runs.asRanges().iterator().next();
            completeFrom = Math.max(completeFrom, lowest.upperEndpoint());
            runs.remove(lowest);
        }
    }

    StoredPurges toStored() {
        StoredPurges.Builder stored = StoredPurges.newBuilder().setCompleteFrom(completeFrom);
        runs.asRanges().forEach(run -> stored.addBounds(run.lowerEndpoint()).addBounds(run.upperEndpoint()));
        return stored.build();
    }
}
