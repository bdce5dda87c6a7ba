package io.millrace.protocol.record;

/** The fixed limits that keep every accepted record cheap to decode, and small enough for dead letters and restores. */
public final class RecordLimits {
    /** The most headers of a new record. */
    public static final int HEADERS_MAX = 10_000;

    /** The size limit of a request, unless it writes a single batch. Only large records need more. */
    public static final int ORDINARY_REQUEST_BYTES_MAX = 2 << 20;

    /** The approximate heap overhead of a decoded record or header, in bytes. */
    public static final int OBJECT_BYTES = 128;

    /** Limits on the number of records already bound the cost of this many headers for each. */
    private static final int FREE_HEADERS = 8;

    private RecordLimits() {}

    /** Returns the size of the largest new record. The rest of a request is for the headers of nested dead letters. */
    public static int bytesMax(int requestBytesMax) {
        return requestBytesMax - requestBytesMax / 16;
    }

    /** Returns the bytes that a record adds to a memory budget for its headers, besides their encoded size. */
    public static int headerOverheadBytes(int headerCount) {
        return (int) Math.min(1 << 28, (long) Math.max(0, headerCount - FREE_HEADERS) * OBJECT_BYTES);
    }
}
