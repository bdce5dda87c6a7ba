package io.millrace.partition.state;

import java.util.Arrays;

/**
 * A reader for data written by {@link ByteWriter}. It accepts untrusted input and throws IllegalArgumentException if it
 * is malformed.
 */
final class ByteReader {
    private final String what;
    private final byte[] bytes;
    private int at;

    /** @param typeName the name of the expected structure, for error messages */
    ByteReader(String what, byte[] bytes) {
        this.what = what;
        this.bytes = bytes;
    }

    /** Reads a big-endian number. Numbers shorter than 8 bytes are unsigned. */
    long get(int size) {
        require(bytes.length - at >= size, "unexpected end of data after " + bytes.length + " bytes");
        long value = 0;
        for (int i = 0; i < size; i++) {
            value = (value << 8) | (bytes[at++] & 0xff);
        }
        return value;
    }

    /**
     * Reads a 4-byte element count and checks that the remaining data can hold that many elements of the minimum size.
     */
    long count(int sizeMin) {
        long count = get(4);
        require(count <= (bytes.length - at) / sizeMin, "element count " + count + " exceeds the remaining data");
        return count;
    }

    byte[] bytes(int size) {
        require(size >= 0 && size <= bytes.length - at, "length " + size + " exceeds the remaining data");
        at += size;
        return Arrays.copyOfRange(bytes, at - size, at);
    }

    /** @return the version that was read */
    int requireVersion(int... known) {
        int version = (int) get(1);
        require(Arrays.stream(known).anyMatch(one -> one == version), "unknown version " + version);
        return version;
    }

    void requireEnd() {
        require(at == bytes.length, (bytes.length - at) + " trailing bytes");
    }

    void require(boolean holds, String otherwise) {
        if (!holds) {
            throw new IllegalArgumentException("no " + what + ": " + otherwise);
        }
    }
}
