package io.millrace.partition.producer;

import io.millrace.protocol.standby.ClusterRole;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * What the switches between clusters have decided about a partition (decision 078). Each entry has the whole value:
 *
 * <pre>
 * version, 1 byte: 1 │ sequence, 8 │ role version, 8 │ ranges, 4 │ per range: first offset, 8 │ end offset, 8
 * </pre>
 *
 * @param sequence counts the partition's seals
 * @param roleVersion a leader whose metadata has an earlier version of the cluster's role accepts no records
 * @param discarded the offsets whose records are stored but unreadable. A failback adds at most one range.
 */
public record Seal(long sequence, long roleVersion, List<Range> discarded) {
    public static final Seal NONE = new Seal(0, 0, List.of());

    private static final int VERSION = 1;

    /** The offsets from {@code from} up to the exclusive {@code until}. */
    public record Range(long from, long until) {}

    public Seal {
        discarded = List.copyOf(discarded);
    }

    /** Returns whether a leader that knows this role may append. {@code writerVersion} is 0 except for the copier. */
    public boolean admits(ClusterRole known, long writerVersion) {
        return known.version() >= roleVersion && known.admits(writerVersion);
    }

    /** Returns the next seal, without empty ranges and those below the log start offset. */
    public Seal next(long version, Range added, long logStartOffset) {
        return new Seal(
                sequence + 1,
                version,
                Stream.concat(discarded.stream(), Stream.of(added))
                        .filter(range -> range.until > Math.max(range.from, logStartOffset))
                        .distinct()
                        .toList());
    }

    /** Returns whether any offset from {@code from} up to the exclusive {@code until} is discarded. */
    public boolean discards(long from, long until) {
        for (Range range : discarded) {
            if (from < range.until && range.from < until) {
                return true;
            }
        }
        return false;
    }

    /** Returns the end of the discarded range with this offset, or the offset itself. */
    public long skipDiscarded(long offset) {
        return discarded.stream()
                .filter(range -> range.from <= offset)
                .mapToLong(Range::until)
                .reduce(offset, Math::max);
    }

    int sizeInBytes() {
        return 1 + 8 + 8 + 4 + 16 * discarded.size();
    }

    public byte[] toBytes() {
        ByteWriter to = new ByteWriter(sizeInBytes());
        to.put(VERSION, 1);
        to.put(sequence, 8);
        to.put(roleVersion, 8);
        to.put(discarded.size(), 4);
        for (Range range : discarded) {
            to.put(range.from, 8);
            to.put(range.until, 8);
        }
        return to.bytes();
    }

    /** @throws IllegalArgumentException if the output of {@link #toBytes} does not start at the position */
    public static Seal fromBytes(byte[] bytes, int position) {
        ByteReader from = new ByteReader("seal", bytes);
        from.bytes(position);
        from.requireVersion(VERSION);
        long sequence = from.get(8);
        long roleVersion = from.get(8);
        List<Range> ranges = new ArrayList<>();
        for (long remaining = from.count(16); remaining > 0; remaining--) {
            ranges.add(new Range(from.get(8), from.get(8)));
        }
        return new Seal(sequence, roleVersion, ranges);
    }
}
