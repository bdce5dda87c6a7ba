package io.millrace.raft.journal;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;

/**
 * A checker that distinguishes corruption from a torn final write in a LevelDB {@code .log} file, which holds the
 * writes that are not in a table yet. LevelDB silently skips both, and then returns an older state or a state with
 * missing writes.
 *
 * <p>Each write is fsynced before the next one starts, so no write follows a torn one. An invalid record may be
 * followed by fragments of the same write. If it is followed by the start of another write, it was once valid and is
 * now corrupt. Corruption of the very last write is indistinguishable from a torn write.
 *
 * <pre>
 * 32 KiB blocks of records:  checksum (4 bytes) │ length (2) │ type (1) │ data
 * type is the fragment of a write: FULL = 1, FIRST = 2, MIDDLE = 3, LAST = 4
 * integers are little-endian; a block remainder of less than 7 bytes is filled with zeros
 * </pre>
 *
 * <p>The format is described in LevelDB's {@code doc/log_format.md}.
 */
final class LevelDbLog {
    private static final int BLOCK_BYTES = 32 << 10;
    private static final int HEADER_BYTES = 7;
    private static final int TYPE = 6;
    private static final byte FULL = 1;
    private static final byte FIRST = 2;
    private static final byte LAST = 4;

    /** The constant with which LevelDB masks checksums, because the checksummed data may itself contain checksums. */
    private static final int MASK_DELTA = 0xa282ead8;

    private LevelDbLog() {}

    static boolean isCorrupt(byte[] log) {
        ByteBuffer bytes = ByteBuffer.wrap(log).order(ByteOrder.LITTLE_ENDIAN);
        boolean sawInvalid = false;
        for (int block = 0; block < log.length; block += BLOCK_BYTES) {
            int end = Math.min(log.length, block + BLOCK_BYTES);
            int at = block;
            while (end - at >= HEADER_BYTES) {
                boolean isValid = isValidRecord(bytes, at, end);
                if (isValid && sawInvalid && bytes.get(at + TYPE) <= FIRST) {
                    return true;
                }
                sawInvalid |= !isValid;
                // The length of an invalid record may be corrupt, so the next record can start at any byte.
                at += isValid ? HEADER_BYTES + lengthAt(bytes, at) : 1;
            }
        }
        return false;
    }

    private static int lengthAt(ByteBuffer log, int at) {
        return Short.toUnsignedInt(log.getShort(at + Integer.BYTES));
    }

    private static boolean isValidRecord(ByteBuffer log, int at, int end) {
        byte type = log.get(at + TYPE);
        int length = lengthAt(log, at);
        if (type < FULL || type > LAST || length > end - at - HEADER_BYTES) {
            return false;
        }
        CRC32C crc = new CRC32C();
        crc.update(log.slice(at + TYPE, 1 + length));
        return Integer.rotateRight((int) crc.getValue(), 15) + MASK_DELTA == log.getInt(at);
    }
}
