package io.millrace.protocol.record;

/** Thrown when bytes are not a valid, acceptable record batch. Includes the reason and the position of the problem. */
public final class CorruptRecordBatchException extends RuntimeException {
    private final Reason reason;
    private final int position;

    /** The machine-readable reason. The exception message has the details. */
    public enum Reason {
        /** There are fewer bytes than the header or the batch length requires. */
        TRUNCATED,
        /** A length is negative, or does not match the length of the enclosing structure. */
        BAD_LENGTH,
        /** The format version is not 2. */
        BAD_MAGIC,
        /** The checksum does not match the content. */
        BAD_CRC,
        /** Unknown attribute bits are set. */
        BAD_ATTRIBUTES,
        /** The compression codec is unknown. */
        UNSUPPORTED_CODEC,
        /** The compressed data is malformed. */
        BAD_COMPRESSION,
        /** The decompressed records exceed the size limit. */
        TOO_LARGE,
        /** The batch has no records. */
        EMPTY,
        /**
         * A record count or header count is negative, too large for the available bytes, or inconsistent with the last
         * offset.
         */
        BAD_COUNT,
        /** Offsets are negative, exceed {@code 2^63 - 1}, or are not consecutive within the batch. */
        BAD_OFFSET,
        /** A timestamp is below -1 or out of range, or the base or maximum timestamp does not match the records. */
        BAD_TIMESTAMP,
        /** The producer id is below -1, or it has no valid epoch or sequence number. */
        BAD_PRODUCER,
        /** A header key is not valid UTF-8. */
        BAD_HEADER_KEY,
        /** A variable-length integer overflows its type. */
        BAD_VARINT
    }

    /**
     * Creates the exception.
     *
     * @param position the position in the {@link io.millrace.protocol.Bytes} being read
     */
    CorruptRecordBatchException(Reason reason, int position, String detail) {
        super(reason + " at byte " + position + ": " + detail);
        this.reason = reason;
        this.position = position;
    }

    public Reason reason() {
        return reason;
    }

    /**
     * Returns the position of the invalid batch, record or field in the {@link io.millrace.protocol.Bytes} that were
     * read.
     */
    public int position() {
        return position;
    }
}
