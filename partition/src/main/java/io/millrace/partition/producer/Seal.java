package io.millrace.partition.producer;

import io.millrace.protocol.record.DiscardedRange;
import io.millrace.protocol.standby.ClusterRole;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * What a standby's copier and the switches between clusters have decided about a partition
 * (docs/dev/recovery.md#standby-clusters and docs/dev/recovery.md#checkpoints). Each entry has the whole value.
 * It uses version 2 only if version 1 cannot express it:
 *
 * <pre>
 * version, 1 byte │ sequence, 8 │ role version, 8 │ version 2: checkpoint offset, 8 │ ranges, 4
 * per range: first offset, 8 │ end offset, 8 │ version 2: producer id, 8
 * </pre>
 *
 * @param sequence counts the partition's seals
 * @param roleVersion a leader whose metadata has an earlier version of the cluster's role accepts no records
 * @param checkpointOffset in a standby, the offset from which a failover may still discard records. Compaction stops
 *     there, because such a record must not replace one that stays. Otherwise {@link #NO_CHECKPOINT}.
 * @param discarded the records that are stored but unreadable
 */
public record Seal(long sequence, long roleVersion, long checkpointOffset, List<DiscardedRange> discarded) {
    public static final long NO_CHECKPOINT = Long.MAX_VALUE;

    /** The argument of {@link #next} that keeps the checkpoint offset. */
    public static final long SAME_CHECKPOINT = -1;

    public static final Seal NONE = new Seal(0, 0, NO_CHECKPOINT, List.of());

    public Seal {
        discarded = List.copyOf(discarded);
    }

    /** Returns whether a leader that knows this role may append. {@code writerVersion} is 0 except for the copier. */
    public boolean admits(ClusterRole known, long writerVersion) {
        return known.version() >= roleVersion && known.admits(writerVersion);
    }

    /** Returns whether the partition belongs to a standby, which takes its log start offset from checkpoints. */
    public boolean followsCheckpoints() {
        return checkpointOffset != NO_CHECKPOINT;
    }

    /** Returns the next seal, without empty ranges and those below the log start offset. */
    public Seal next(long version, long newCheckpointOffset, List<DiscardedRange> added, long logStartOffset) {
        return new Seal(
                sequence + 1,
                version,
                newCheckpointOffset == SAME_CHECKPOINT ? checkpointOffset : newCheckpointOffset,
                Stream.concat(discarded.stream(), added.stream())
                        .filter(range -> range.until() > Math.max(range.from(), logStartOffset))
                        .distinct()
                        .toList());
    }

    /** Returns whether a record from {@code from} up to the exclusive {@code until} may be discarded. */
    public boolean discards(long from, long until) {
        return discarded.stream().anyMatch(range -> range.overlaps(from, until));
    }

    /** Returns the end of a range that contains this offset and discards all records, or the offset itself. */
    public long skipDiscarded(long offset) {
        return discarded.stream()
                .filter(range -> range.from() <= offset && range.producerId() == DiscardedRange.ALL_RECORDS)
                .mapToLong(DiscardedRange::until)
                .reduce(offset, Math::max);
    }

    private boolean needsVersion2() {
        return followsCheckpoints() || discarded.stream().anyMatch(it -> it.producerId() != DiscardedRange.ALL_RECORDS);
    }

    int sizeInBytes() {
        return 1 + 8 + 8 + 4 + (needsVersion2() ? 8 + 24 * discarded.size() : 16 * discarded.size());
    }

    public byte[] toBytes() {
        boolean isVersion2 = needsVersion2();
        ByteWriter to = new ByteWriter(sizeInBytes());
        to.put(isVersion2 ? 2 : 1, 1);
        to.put(sequence, 8);
        to.put(roleVersion, 8);
        if (isVersion2) {
            to.put(checkpointOffset, 8);
        }
        to.put(discarded.size(), 4);
        for (DiscardedRange range : discarded) {
            to.put(range.from(), 8);
            to.put(range.until(), 8);
            if (isVersion2) {
                to.put(range.producerId(), 8);
            }
        }
        return to.bytes();
    }

    /** @throws IllegalArgumentException if the output of {@link #toBytes} does not start at the position */
    public static Seal fromBytes(byte[] bytes, int position) {
        ByteReader from = new ByteReader("seal", bytes);
        from.bytes(position);
        boolean isVersion2 = from.requireVersion(1, 2) == 2;
        long sequence = from.get(8);
        long roleVersion = from.get(8);
        long checkpointOffset = isVersion2 ? from.get(8) : NO_CHECKPOINT;
        List<DiscardedRange> ranges = new ArrayList<>();
        for (long remaining = from.count(16); remaining > 0; remaining--) {
            ranges.add(new DiscardedRange(
                    from.get(8), from.get(8), isVersion2 ? from.get(8) : DiscardedRange.ALL_RECORDS));
        }
        return new Seal(sequence, roleVersion, checkpointOffset, ranges);
    }
}
