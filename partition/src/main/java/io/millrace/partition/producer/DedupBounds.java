package io.millrace.partition.producer;

/**
 * The size of the content deduplication window. The tighter of the two limits applies.
 *
 * @param millis the maximum age, measured by the clocks of the leaders that wrote the records
 * @param records the maximum number of records per partition
 */
public record DedupBounds(long millis, int records) {
    public DedupBounds {
        if (millis < 1 || records < 1) {
            throw new IllegalArgumentException(
                    "Deduplication window must be positive: " + millis + " ms, " + records + " records");
        }
    }

    static final int BYTES = 8 + 4;

    void writeTo(ByteWriter to) {
        to.put(millis, 8);
        to.put(records, 4);
    }

    static DedupBounds readFrom(ByteReader from) {
        return new DedupBounds(from.get(8), (int) from.get(4));
    }
}
