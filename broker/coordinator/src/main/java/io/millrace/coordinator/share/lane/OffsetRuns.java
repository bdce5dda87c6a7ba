package io.millrace.coordinator.share.lane;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Ascending offsets in run-length encoding. Not thread-safe.
 *
 * <p>The encoding is stored, and is a sequence of varints that starts at offset 0. The value {@code 2n} skips n offsets
 * and includes the next one. The value {@code 2n + 1} includes the next n. An offset thus takes one byte if it is close
 * to its predecessor, and none if it continues a run.
 */
public final class OffsetRuns {
    private interface RunVisitor {
        /** Receives a run with an exclusive end, and returns whether to continue. */
        boolean visit(long from, long to);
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
        visit(encoded.newCodedInput(), (from, to) -> {
            runs.add(from, to);
            return true;
        });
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
        visit(CodedInputStream.newInstance(bytes, 0, size), (from, to) -> {
            if (Math.max(low, from) < Math.min(high, to)) {
                part.add(Math.max(low, from), Math.min(high, to));
            }
            return to < high;
        });
        return part;
    }

    public List<Long> lowest(int countMax) {
        List<Long> offsets = new ArrayList<>();
        visit(CodedInputStream.newInstance(bytes, 0, size), (from, to) -> {
            for (long offset = from; offset < to && offsets.size() < countMax; offset++) {
                offsets.add(offset);
            }
            return offsets.size() < countMax;
        });
        return offsets;
    }

    public boolean contains(long offset) {
        return offset >= first && offset < end && between(offset, offset + 1).count > 0;
    }

    private static void visit(CodedInputStream in, RunVisitor visitor) {
        try {
            long to = 0;
            for (boolean more = true; more && !in.isAtEnd(); ) {
                long value = in.readRawVarint64();
                boolean isRun = (value & 1) == 1;
                long from = isRun ? to : to + (value >>> 1);
                to = from + (isRun ? value >>> 1 : 1);
                more = visitor.visit(from, to);
            }
        } catch (IOException e) {
            throw new IllegalArgumentException("the offsets of a lane are malformed", e);
        }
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
