package io.millrace.coordinator.share.lane;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableSet;
import java.util.function.BiConsumer;

/**
 * Ascending offsets in run-length encoding. Not thread-safe.
 *
 * <p>The encoding is stored, and is a sequence of varints that starts at offset 0. The value {@code 2n} skips n offsets
 * and includes the next one. The value {@code 2n + 1} includes the next n. An offset thus takes one byte if it is close
 * to its predecessor, and none if it continues a run.
 */
public final class OffsetRuns {
    /** A walk over the runs of an encoding. */
    static final class Reader {
        private final CodedInputStream in;
        private long from;
        private long to;

        private Reader(CodedInputStream in) {
            this.in = in;
        }

        /** Moves to the next run, and returns false if there is none. */
        boolean next() {
            try {
                if (in.isAtEnd()) {
                    return false;
                }
                long value = in.readRawVarint64();
                boolean isRun = (value & 1) == 1;
                from = isRun ? to : to + (value >>> 1);
                to = from + (isRun ? value >>> 1 : 1);
                return true;
            } catch (IOException e) {
                throw new IllegalArgumentException("the offsets of a lane are malformed", e);
            }
        }

        long from() {
            return from;
        }

        /** Returns the exclusive end of the run. */
        long to() {
            return to;
        }
    }

    static final int INITIAL_BYTES = 8;

    private byte[] bytes = new byte[INITIAL_BYTES];
    private int size;

    /**
     * If the last varint is a run (an odd value), the index of its first byte. {@link #add} overwrites that varint to
     * extend the run.
     */
    private int runPosition;

    /** The length of that run, or 0 if the last varint is not a run. */
    private long runLength;

    private long first;
    private long end;
    private long count;

    /** @throws IllegalArgumentException if the encoding is malformed */
    public static OffsetRuns decode(ByteString encoded) {
        OffsetRuns runs = new OffsetRuns();
        for (Reader run = new Reader(encoded.newCodedInput()); run.next(); ) {
            runs.add(run.from, run.to);
        }
        return runs;
    }

    public ByteString encode() {
        return ByteString.copyFrom(bytes, 0, size);
    }

    /** Adds a run that is not empty and starts at {@link #end} or later. */
    public void add(long from, long to) {
        if (from < end || to <= from) {
            throw new IllegalArgumentException("offsets " + from + " to " + to + " cannot follow offset " + end);
        }
        first = count == 0 ? from : first;
        count += to - from;
        if (from > end) {
            write((from - end) << 1);
            runLength = 0;
            end = from + 1;
        }
        if (to > end) {
            runPosition = runLength == 0 ? size : runPosition;
            size = runPosition;
            runLength += to - end;
            write((runLength << 1) | 1);
            end = to;
        }
    }

    private void write(long value) {
        long rest = value;
        do {
            if (size == bytes.length) {
                bytes = Arrays.copyOf(bytes, size + size / 2);
            }
            bytes[size++] = (byte) (rest >>> 7 == 0 ? rest : rest | 0x80);
            rest >>>= 7;
        } while (rest != 0);
    }

    /** Returns a copy with the offsets in a range whose end is exclusive. */
    public OffsetRuns between(long low, long high) {
        OffsetRuns part = new OffsetRuns();
        for (Reader run = reader(); run.to < high && run.next(); ) {
            if (Math.max(low, run.from) < Math.min(high, run.to)) {
                part.add(Math.max(low, run.from), Math.min(high, run.to));
            }
        }
        return part;
    }

    /** Returns a copy without some offsets. */
    public OffsetRuns without(NavigableSet<Long> removed) {
        OffsetRuns rest = new OffsetRuns();
        forEachRun((from, to) -> {
            long next = from;
            for (long offset : removed.subSet(from, to)) {
                if (next < offset) {
                    rest.add(next, offset);
                }
                next = offset + 1;
            }
            if (next < to) {
                rest.add(next, to);
            }
        });
        return rest;
    }

    /** Passes the first offset and the exclusive end of each run, in ascending order. Runs may be adjacent. */
    public void forEachRun(BiConsumer<Long, Long> action) {
        for (Reader run = reader(); run.next(); ) {
            action.accept(run.from, run.to);
        }
    }

    public List<Long> lowest(int countMax) {
        List<Long> offsets = new ArrayList<>();
        for (Reader run = reader(); offsets.size() < countMax && run.next(); ) {
            for (long offset = run.from; offset < run.to && offsets.size() < countMax; offset++) {
                offsets.add(offset);
            }
        }
        return offsets;
    }

    public boolean contains(long offset) {
        return offset >= first && offset < end && between(offset, offset + 1).count > 0;
    }

    Reader reader() {
        return new Reader(CodedInputStream.newInstance(bytes, 0, size));
    }

    public long first() {
        return first;
    }

    /** Returns the offset after the highest one. */
    public long end() {
        return end;
    }

    public long count() {
        return count;
    }

    int sizeBytes() {
        return size;
    }
}
