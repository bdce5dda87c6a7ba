package io.millrace.partition.producer;

/** A writer of big-endian numbers into an array of known size. */
final class ByteWriter {
    private final byte[] bytes;
    private int position;

    ByteWriter(int size) {
        this.bytes = new byte[size];
    }

    void put(long value, int size) {
        for (int shift = (size - 1) * 8; shift >= 0; shift -= 8) {
            bytes[position++] = (byte) (value >> shift);
        }
    }

    void put(byte[] all) {
        System.arraycopy(all, 0, bytes, position, all.length);
        position += all.length;
    }

    byte[] bytes() {
        return bytes;
    }
}
