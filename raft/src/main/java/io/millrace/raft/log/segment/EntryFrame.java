package io.millrace.raft.log.segment;

import io.millrace.raft.model.Payload;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/** Field positions and checksums of a frame. See the package documentation for the layout and its rationale. */
public final class EntryFrame {
    static final int CRC = 0;
    static final int LENGTH = 4;
    static final int INDEX = 8;
    static final int TERM = 16;
    static final int DURABLE = 24;
    static final int NEXT_OFFSET = 32;
    static final int TYPE = 40;
    public static final int HEADER_BYTES = 41;

    /** The type code of a flush marker, a frame that records the durable index and is not an entry. */
    static final byte FLUSH_MARKER = 0;

    private EntryFrame() {}

    public static int frameBytes(Payload payload) {
        return Math.addExact(HEADER_BYTES, payload.sizeBytes());
    }

    /** Writes a frame header at the start of the array, including the checksum of the header and the payload. */
    static void encodeHeader(
            byte[] array,
            long salt,
            long position,
            byte type,
            long index,
            long term,
            long durable,
            long nextOffset,
            Payload payload) {
        ByteBuffer header = ByteBuffer.wrap(array);
        header.putInt(LENGTH, payload.sizeBytes());
        header.putLong(INDEX, index);
        header.putLong(TERM, term);
        header.putLong(DURABLE, durable);
        header.putLong(NEXT_OFFSET, nextOffset);
        header.put(TYPE, type);
        CRC32C crc = new CRC32C();
        crc.update(array, LENGTH, HEADER_BYTES - LENGTH);
        crc.update(payload.array(), payload.arrayOffset(), payload.sizeBytes());
        header.putInt(CRC, (int) crc.getValue() ^ mask(salt, position));
    }

    static boolean isChecksumValid(byte[] array, int at, int payloadBytes, long salt, long position) {
        CRC32C crc = new CRC32C();
        crc.update(array, at + LENGTH, HEADER_BYTES - LENGTH + payloadBytes);
        return isChecksumValid(ByteBuffer.wrap(array).getInt(at + CRC), crc, salt, position);
    }

    /**
     * Returns whether the stored checksum is valid.
     *
     * @param crc the CRC of everything in the frame after the checksum field
     */
    static boolean isChecksumValid(int checksum, CRC32C crc, long salt, long position) {
        return checksum == ((int) crc.getValue() ^ mask(salt, position));
    }

    /**
     * Binds a checksum to one position in one segment. This invalidates a frame that a producer copied into a message
     * or that the disk wrote to the wrong place. The mixing function is the SplitMix64 finalizer.
     */
    private static int mask(long salt, long position) {
        long z = salt + position * 0x9E37_79B9_7F4A_7C15L;
        z = (z ^ (z >>> 30)) * 0xBF58_476D_1CE4_E5B9L;
        z = (z ^ (z >>> 27)) * 0x94D0_49BB_1331_11EBL;
        return (int) (z ^ (z >>> 31));
    }
}
