package io.millrace.partition.producer;

import java.util.Optional;

/**
 * The size of the deduplication window, and what identifies a record.
 *
 * @param millis the maximum age, measured by the clocks of the leaders that wrote the records
 * @param records the maximum number of records per partition
 * @param header the header that identifies a record, or empty if its content does. Records without that header do not
 *     count toward {@code records}.
 * @param isPromised whether every record stays for {@code millis}. At the limit on records or memory, the leader then
 *     refuses new records. Otherwise, the oldest ones are forgotten.
 */
public record DedupBounds(long millis, int records, Optional<String> header, boolean isPromised) {
    public DedupBounds {
        if (millis < 1 || records < 1) {
            throw new IllegalArgumentException(
                    "Deduplication window must be positive: " + millis + " ms, " + records + " records");
        }
    }

    /** Creates the bounds of a window that is not promised. */
    public DedupBounds(long millis, int records, Optional<String> header) {
        this(millis, records, header, false);
    }

    /** Creates the bounds of a window that is not promised, and compares the content of records. */
    public DedupBounds(long millis, int records) {
        this(millis, records, Optional.empty());
    }

    /** Returns whether a record is forgotten if it is the first of this many. */
    boolean forgetsAfter(long count) {
        return !isPromised && count > records;
    }

    /** The serialized size. Only the two limits are serialized. Each hash covers the name of the header. */
    static final int BYTES = 8 + 4;

    void writeTo(ByteWriter to) {
        to.put(millis, 8);
        to.put(records, 4);
    }

    static DedupBounds readFrom(ByteReader from) {
        return new DedupBounds(from.get(8), (int) from.get(4));
    }
}
