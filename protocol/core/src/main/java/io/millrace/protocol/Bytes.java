package io.millrace.protocol;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Objects;

/**
 * An immutable sequence of bytes, backed by a range of an array.
 *
 * <p>Wrapping and slicing do not copy, so a small slice keeps the whole array in memory. Use {@link #toByteArray()} to
 * get an independent copy. Equality is by content. The caller must not modify an array after wrapping it.
 */
public final class Bytes {
    public static final Bytes EMPTY = new Bytes(new byte[0], 0, 0);

    private static final int BYTES_SHOWN_MAX = 16;

    private final byte[] array;
    private final int offset;
    private final int size;

    private Bytes(byte[] array, int offset, int size) {
        this.array = array;
        this.offset = offset;
        this.size = size;
    }

    /** Wraps the whole array, without copying. */
    public static Bytes wrap(byte[] array) {
        return new Bytes(array, 0, array.length);
    }

    /**
     * Wraps {@code array[offset, offset + size)}, without copying.
     *
     * @throws IndexOutOfBoundsException if the range is not inside the array
     */
    public static Bytes wrap(byte[] array, int offset, int size) {
        Objects.checkFromIndexSize(offset, size, array.length);
        return new Bytes(array, offset, size);
    }

    /**
     * Wraps the remaining bytes of the buffer without changing its position. Copies only if the buffer has no
     * accessible array (a direct or read-only buffer).
     */
    public static Bytes wrap(ByteBuffer buffer) {
        if (buffer.hasArray()) {
            return new Bytes(buffer.array(), buffer.arrayOffset() + buffer.position(), buffer.remaining());
        }
        byte[] copy = new byte[buffer.remaining()];
        buffer.get(buffer.position(), copy);
        return wrap(copy);
    }

    /** Encodes the text as UTF-8. An unpaired surrogate becomes {@code ?}, as in {@link String#getBytes}. */
    public static Bytes utf8(String text) {
        return wrap(text.getBytes(StandardCharsets.UTF_8));
    }

    public int size() {
        return size;
    }

    public boolean isEmpty() {
        return size == 0;
    }

    /**
     * Returns the byte at the given index.
     *
     * @throws IndexOutOfBoundsException unless {@code 0 <= index < size()}
     */
    public byte byteAt(int index) {
        return array[offset + Objects.checkIndex(index, size)];
    }

    /**
     * Returns the range {@code [from, to)} without copying.
     *
     * @throws IndexOutOfBoundsException unless {@code 0 <= from <= to <= size()}
     */
    public Bytes slice(int from, int to) {
        Objects.checkFromToIndex(from, to, size);
        return from == 0 && to == size ? this : new Bytes(array, offset + from, to - from);
    }

    /** Returns a read-only view with the first byte at position 0. */
    public ByteBuffer asByteBuffer() {
        return ByteBuffer.wrap(array, offset, size).slice().asReadOnlyBuffer();
    }

    /**
     * Copies all bytes to {@code target[at, at + size())}.
     *
     * @throws IndexOutOfBoundsException if the target is too small
     */
    public void copyTo(byte[] target, int at) {
        System.arraycopy(array, offset, target, at, size);
    }

    /** Returns a copy that the caller may modify. */
    public byte[] toByteArray() {
        return Arrays.copyOfRange(array, offset, offset + size);
    }

    /** Decodes the bytes as UTF-8. Malformed input is replaced with U+FFFD. */
    public String toUtf8() {
        return new String(array, offset, size, StandardCharsets.UTF_8);
    }

    /**
     * Returns the backing array, for zero-copy uses such as checksums, I/O and gRPC. Only the {@code size()} bytes
     * starting at {@link #unsafeOffset()} belong to this instance. The caller must not modify the array.
     */
    public byte[] unsafeArray() {
        return array;
    }

    /** Returns the index of the first byte in {@link #unsafeArray()}. */
    public int unsafeOffset() {
        return offset;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Bytes that
                && Arrays.equals(array, offset, offset + size, that.array, that.offset, that.offset + that.size);
    }

    @Override
    public int hashCode() {
        int hash = 1;
        for (int i = offset; i < offset + size; i++) {
            hash = 31 * hash + array[i];
        }
        return hash;
    }

    /** Returns the size and the first few bytes in hexadecimal, for logging. */
    @Override
    public String toString() {
        StringBuilder text = new StringBuilder().append(size).append(" bytes");
        for (int i = 0; i < Math.min(size, BYTES_SHOWN_MAX); i++) {
            text.append(i == 0 ? " " : "").append(String.format("%02x", array[offset + i]));
        }
        return text.append(size > BYTES_SHOWN_MAX ? "…" : "").toString();
    }
}
