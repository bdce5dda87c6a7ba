package io.millrace.cluster.chaos.audit;

import io.millrace.protocol.Bytes;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * The values that one producer sent, in order, and the offset at which each was acknowledged. Each value encodes its
 * producer and its number.
 */
public final class SentRecords {
    static final int VALUE_BYTES = 1_024;

    private static final int HEADER_BYTES = 16;
    private static final long UNKNOWN = -1;

    private final int producer;
    private long[] offsets = new long[1_024];
    private int count;
    private int acknowledged;

    public SentRecords(int producer) {
        this.producer = producer;
    }

    /** Returns the next value to send. Its number is the value of {@link #count()} before this call. */
    public synchronized Bytes next() {
        if (count == offsets.length) {
            offsets = Arrays.copyOf(offsets, count * 2);
        }
        offsets[count] = UNKNOWN;
        return valueOf(producer, count++);
    }

    public synchronized void acknowledged(int number, long offset) {
        offsets[number] = offset;
        acknowledged++;
    }

    public synchronized int count() {
        return count;
    }

    public synchronized int acknowledged() {
        return acknowledged;
    }

    /** Returns the offset at which a value was acknowledged, or empty if it was not. */
    synchronized OptionalLong offsetOf(int number) {
        return offsets[number] == UNKNOWN ? OptionalLong.empty() : OptionalLong.of(offsets[number]);
    }

    /** Returns the number of a value that this producer sent, or -1 if it does not exactly match one. */
    public int numberOf(@Nullable Bytes value) {
        int number = numberOf(producer, value);
        return number < count() ? number : -1;
    }

    /** Returns the number encoded in a value of the given producer, or -1 if the value is invalid. */
    public static int numberOf(int producer, @Nullable Bytes value) {
        if (value == null || value.size() != VALUE_BYTES) {
            return -1;
        }
        ByteBuffer header = ByteBuffer.wrap(value.toByteArray());
        long encodedProducer = header.getLong();
        long number = header.getLong();
        boolean isPlausible = encodedProducer == producer && number >= 0 && number <= Integer.MAX_VALUE;
        return isPlausible && valueOf(producer, (int) number).equals(value) ? (int) number : -1;
    }

    /** Returns a pseudorandom value derived from the producer and the number, so that mixed-up bytes are detected. */
    static Bytes valueOf(int producer, int number) {
        ByteBuffer value = ByteBuffer.allocate(VALUE_BYTES).putLong(producer).putLong(number);
        long state = producer * 0x9E3779B97F4A7C15L + number;
        for (int at = HEADER_BYTES; at < VALUE_BYTES; at += Long.BYTES) {
            state = state * 6_364_136_223_846_793_005L + 1_442_695_040_888_963_407L;
            value.putLong(state);
        }
        return Bytes.wrap(value.array());
    }
}
