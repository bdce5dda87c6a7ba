package io.millrace.protocol.record;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;

/**
 * The positions of the batch header fields, relative to the start of the batch. See the package documentation for the
 * layout.
 */
final class BatchLayout {
    static final int BASE_OFFSET = 0;
    static final int BATCH_LENGTH = 8;
    static final int PARTITION_LEADER_EPOCH = 12;
    static final int MAGIC = 16;
    static final int CRC = 17;
    static final int ATTRIBUTES = 21;
    static final int LAST_OFFSET_DELTA = 23;
    static final int BASE_TIMESTAMP = 27;
    static final int MAX_TIMESTAMP = 35;
    static final int PRODUCER_ID = 43;
    static final int PRODUCER_EPOCH = 51;
    static final int BASE_SEQUENCE = 53;
    static final int RECORD_COUNT = 57;
    static final int RECORDS = 61;

    /** The bytes that {@code batchLength} does not include: the base offset and the length field itself. */
    static final int LENGTH_OVERHEAD = BATCH_LENGTH + Integer.BYTES;

    static final byte MAGIC_V2 = 2;

    /**
     * The lowest epoch that marks a batch without a producer as the copy of a transactional batch. Readers ignore the
     * epoch and the sequence number of such a batch, so these fields hold a tag of the producer: 14 and 31 bits.
     */
    static final int COPIED_TRANSACTION_EPOCH = 1 << 14;

    static final int CODEC_MASK = 0b111;
    static final int LOG_APPEND_TIME_BIT = 1 << 3;
    static final int TRANSACTIONAL_BIT = 1 << 4;
    static final int CONTROL_BIT = 1 << 5;
    static final int KNOWN_ATTRIBUTES = CODEC_MASK | LOG_APPEND_TIME_BIT | TRANSACTIONAL_BIT | CONTROL_BIT;

    /** One byte each for the length, the attributes, two deltas, two lengths of -1 or 0, and a header count of 0. */
    static final int RECORD_SIZE_MIN = 7;
    /** One byte each for the key length and the value length. */
    static final int HEADER_SIZE_MIN = 2;

    private static final VarHandle SHORT = MethodHandles.byteArrayViewVarHandle(short[].class, ByteOrder.BIG_ENDIAN);
    private static final VarHandle INT = MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.BIG_ENDIAN);
    private static final VarHandle LONG = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

    private BatchLayout() {}

    static short getShort(byte[] array, int at) {
        return (short) SHORT.get(array, at);
    }

    static int getInt(byte[] array, int at) {
        return (int) INT.get(array, at);
    }

    static long getLong(byte[] array, int at) {
        return (long) LONG.get(array, at);
    }

    static void putShort(byte[] array, int at, short value) {
        SHORT.set(array, at, value);
    }

    static void putInt(byte[] array, int at, int value) {
        INT.set(array, at, value);
    }

    static void putLong(byte[] array, int at, long value) {
        LONG.set(array, at, value);
    }

    /** Computes the checksum of the batch at the given position: CRC32C from the attributes to the end. */
    static int crcOf(byte[] array, int batchAt, int batchSize) {
        CRC32C crc = new CRC32C();
        crc.update(array, batchAt + ATTRIBUTES, batchSize - ATTRIBUTES);
        return (int) crc.getValue();
    }
}
