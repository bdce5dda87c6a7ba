package io.millrace.raft.model;

import java.util.Arrays;
import java.util.HexFormat;

/**
 * Immutable bytes that are opaque to Raft.
 *
 * <p>A payload is a view of an array and does not copy it, so the caller must not modify the array afterwards. Equality
 * is by content.
 */
public final class Payload {
    public static final Payload EMPTY = new Payload(new byte[0], 0, 0);

    private final byte[] array;
    private final int offset;
    private final int length;

    private Payload(byte[] array, int offset, int length) {
        this.array = array;
        this.offset = offset;
        this.length = length;
    }

    /** Wraps the whole array without copying. */
    public static Payload wrap(byte[] array) {
        return array.length == 0 ? EMPTY : new Payload(array, 0, array.length);
    }

    /**
     * Wraps {@code length} bytes of the array, starting at {@code offset}, without copying.
     *
     * @throws IndexOutOfBoundsException if the range is not inside the array
     */
    public static Payload wrap(byte[] array, int offset, int length) {
        java.util.Objects.checkFromIndexSize(offset, length, array.length);
        return length == 0 ? EMPTY : new Payload(array, offset, length);
    }

    /**
     * Returns a part of this payload without copying.
     *
     * @throws IndexOutOfBoundsException if the range is not inside this payload
     */
    public Payload slice(int from, int sizeBytes) {
        java.util.Objects.checkFromIndexSize(from, sizeBytes, length);
        return wrap(array, offset + from, sizeBytes);
    }

    public int sizeBytes() {
        return length;
    }

    /**
     * Returns the backing array, which must not be modified. The payload is the {@link #sizeBytes()} bytes at
     * {@link #arrayOffset()}.
     */
    public byte[] array() {
        return array;
    }

    public int arrayOffset() {
        return offset;
    }

    /** Returns a copy of the bytes. */
    public byte[] toByteArray() {
        return Arrays.copyOfRange(array, offset, offset + length);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Payload that
                && Arrays.equals(array, offset, offset + length, that.array, that.offset, that.offset + that.length);
    }

    @Override
    public int hashCode() {
        int hash = 1;
        for (int i = offset; i < offset + length; i++) {
            hash = 31 * hash + array[i];
        }
        return hash;
    }

    @Override
    public String toString() {
        int shown = Math.min(length, 16);
        return length + " bytes " + HexFormat.of().formatHex(array, offset, offset + shown)
                + (shown < length ? "…" : "");
    }
}
