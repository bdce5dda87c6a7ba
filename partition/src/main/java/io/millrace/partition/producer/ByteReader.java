package io.millrace.partition.producer;

import java.util.Arrays;

/**
 * A reader for data written by {@link ByteWriter}. It accepts untrusted input and throws IllegalArgumentException if it
 * is malformed.
 */
final class ByteReader {
    private final String typeName;
    private final byte[] bytes;
    private int position;

    /** @param typeName the name of the expected structure, for error messages */
    ByteReader(String typeName, byte[] bytes) {
        this.typeName = typeName;
        this.bytes = bytes;
    }

    /** Reads a big-endian number. Numbers shorter than 8 bytes are unsigned. */
    long get(int size) {
        if (bytes.length - position < size) {
            throw malformed("unexpected end of data after " + bytes.length + " bytes");
        }
        long value = 0;
        for (int i = 0; i < size; i++) {
            value = (value << 8) | (bytes[position++] & 0xff);
        }
        return value;
    }

    /**
     * Reads a 4-byte element count and checks that the remaining data can hold that many elements of the minimum size.
     */
    long count(int sizeMin) {
        long count = get(4);
        require(count <= (bytes.length - position) / sizeMin, "element count " + count + " exceeds the remaining data");
        return count;
    }

    byte[] bytes(int size) {
        require(size >= 0 && size <= bytes.length - position, "length " + size + " exceeds the remaining data");
        position += size;
        return Arrays.copyOfRange(bytes, position - size, position);
    }

    /** @return the version that was read */
    int requireVersion(int... known) {
        int version = (int) get(1);
        require(Arrays.stream(known).anyMatch(one -> one == version), "unknown version " + version);
        return version;
    }

    void requireEnd() {
        require(position == bytes.length, (bytes.length - position) + " trailing bytes");
    }

    void require(boolean condition, String message) {
        if (!condition) {
            throw malformed(message);
        }
    }

    IllegalArgumentException malformed(String message) {
        return new IllegalArgumentException("malformed " + typeName + ": " + message);
    }
}
