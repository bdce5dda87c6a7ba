package io.millrace.partition.producer;

import java.util.Optional;

/**
 * The size of the deduplication window, and what identifies a record. The tighter of the two limits applies.
 *
 * @param millis the maximum age, measured by the clocks of the leaders that wrote the records
 * @param records the maximum number of records per partition
 * @param header the header that identifies a record, or empty if its content does. Records without that header do not
 *     count toward {@code records}.
 */
public record DedupBounds(long millis, int records, Optional<String> header) {
    public DedupBounds {
        if (millis < 1 || records < 1) {
            throw new IllegalArgumentException(
                    "Deduplication window must be positive: " + millis + " ms, " + records + " records");
        }
    }

    /** Creates the bounds of a window that compares the content of records. */
    public DedupBounds(long millis, int records) {
        this(millis, records, Optional.empty());
    }

    /** The serialized size. The header is not serialized, because each hash covers its name. */
    static final int BYTES = 8 + 4;

    void writeTo(ByteWriter to) {
        to.put(millis, 8);
        to.put(records, 4);
    }

    static DedupBounds readFrom(ByteReader from) {
        return new DedupBounds(from.get(8), (int) from.get(4));
    }
}
