package io.millrace.raft.log.segment;

import io.millrace.raft.model.LogPosition;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The header of a segment file. See the package documentation for the layout.
 *
 * @param previous the log position before the first entry
 * @param baseOffset the next offset at that position
 * @param salt a random value that distinguishes this segment's frames from copies of other segments' frames
 */
public record SegmentHeader(LogPosition previous, long baseOffset, long salt) {
    public static final int BYTES = 64;

    private static final int MAGIC = 0x4D4C_4F47; // MLOG
    private static final short VERSION = 1;
    private static final int CRC_AT = 40;

    private static final String SUFFIX = ".log";
    private static final int NAME_DIGITS = 20;

    public long firstIndex() {
        return previous.index() + 1;
    }

    public String fileName() {
        return fileName(firstIndex());
    }

    public static String fileName(long firstIndex) {
        return digits(firstIndex) + SUFFIX;
    }

    public static String digits(long firstIndex) {
        String number = Long.toString(firstIndex);
        return "0".repeat(NAME_DIGITS - number.length()) + number;
    }

    public static boolean isFileName(String name) {
        return isNumbered(name, SUFFIX);
    }

    public static boolean isNumbered(String name, String suffix) {
        return name.length() == NAME_DIGITS + suffix.length()
                && name.endsWith(suffix)
                && name.chars().limit(NAME_DIGITS).allMatch(c -> c >= '0' && c <= '9');
    }

    public ByteBuffer encode() {
        ByteBuffer bytes = ByteBuffer.allocate(BYTES);
        bytes.putInt(MAGIC).putShort(VERSION).putShort((short) 0);
        bytes.putLong(previous.index()).putLong(previous.term());
        bytes.putLong(baseOffset).putLong(salt);
        bytes.putInt(crcOf(bytes.array()));
        return bytes.clear();
    }

    /**
     * Decodes the header at the start of the array. Returns null if it is incomplete or invalid.
     *
     * @throws UnsupportedOperationException if the header is valid but has an unknown format version
     */
    public static @Nullable SegmentHeader decode(byte[] array, int length) {
        if (length < BYTES) {
            return null;
        }
        ByteBuffer bytes = ByteBuffer.wrap(array);
        if (bytes.getInt() != MAGIC || bytes.getInt(CRC_AT) != crcOf(array)) {
            return null;
        }
        short version = bytes.getShort();
        if (version != VERSION) {
            throw new UnsupportedOperationException(
                    "a segment of format version " + version + ", but this release supports only version " + VERSION
                            + ". It was written by a newer release; run that release instead");
        }
        bytes.getShort();
        LogPosition previous = new LogPosition(bytes.getLong(), bytes.getLong());
        return new SegmentHeader(previous, bytes.getLong(), bytes.getLong());
    }

    private static int crcOf(byte[] array) {
        CRC32C crc = new CRC32C();
        crc.update(array, 0, CRC_AT);
        return (int) crc.getValue();
    }
}
