package io.millrace.protocol.record;

/**
 * An encoder for zigzag base-128 integers, the same as {@code sint32} and {@code sint64} in Protocol Buffers.
 *
 * <p>The same methods serve both types, because zigzag encoding of an {@code int} gives the same bits in 32 and 64
 * bits. Decoding is in {@link RecordCursor}, which knows the bounds.
 */
final class Varint {
    private Varint() {}

    /** Returns the encoded size of the value: 1 to 10 bytes. */
    static int sizeOf(long value) {
        int bits = Long.SIZE - Long.numberOfLeadingZeros(zigzag(value));
        return Math.max(1, (bits + 6) / 7);
    }

    /** Writes the value at index {@code at} and returns the end index. */
    static int write(byte[] target, int at, long value) {
        int end = at;
        long rest = zigzag(value);
        while ((rest & ~0x7fL) != 0) {
            target[end++] = (byte) (rest | 0x80);
            rest >>>= 7;
        }
        target[end++] = (byte) rest;
        return end;
    }

    private static long zigzag(long value) {
        return value << 1 ^ value >> 63;
    }
}
