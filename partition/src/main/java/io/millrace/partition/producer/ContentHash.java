package io.millrace.partition.producer;

/**
 * A hash of a record's key, value and event type, or of the header that identifies it. It has 128 bits of a
 * cryptographic hash, so that records do not collide by accident, and no record can be made to match a given one.
 */
public record ContentHash(long high, long low) implements Comparable<ContentHash> {
    /** The placeholder for a record that is not deduplicated. It matches no record. */
    public static final ContentHash NONE = new ContentHash(-1, -1);

    /** Keeps a {@code HashMap} fast if hash codes collide. */
    @Override
    public int compareTo(ContentHash other) {
        return high == other.high ? Long.compare(low, other.low) : Long.compare(high, other.high);
    }
}
