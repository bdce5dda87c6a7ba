package io.millrace.partition.producer;

/**
 * The records of a {@link DedupWindow} by position: the hash, the offset and the time of each. They are stored in small
 * chunks, so that there is little spare capacity, and a copy for a snapshot shares all full chunks with its original.
 * Not thread-safe, but a copy is independent of its original.
 */
final class HashSequence {
    private static final int CHUNK_RECORDS = 16;
    private static final int HIGH = 0;
    private static final int LOW = 1;
    private static final int OFFSET = 2;
    private static final int MILLIS = 3;
    private static final int FIELDS = 4;

    private static final long[] NO_CHUNK = {};

    /** A ring whose length is a power of two. */
    private long[][] chunks = {NO_CHUNK};

    private long first;
    private long end;

    long first() {
        return first;
    }

    long end() {
        return end;
    }

    int size() {
        return (int) (end - first);
    }

    /** Sets the position of the next record. The sequence must be empty. */
    void restartAt(long position) {
        chunks = new long[][] {NO_CHUNK};
        first = position;
        end = position;
    }

    void add(ContentHash hash, long offset, long millis) {
        long count = end / CHUNK_RECORDS - first / CHUNK_RECORDS + 1;
        if (count > chunks.length || count <= chunks.length / 4) {
            resize(2 * Integer.highestOneBit((int) count));
        }
        if (end == first || end % CHUNK_RECORDS == 0) {
            chunks[indexOf(end)] = new long[CHUNK_RECORDS * FIELDS];
        }
        long[] chunk = chunks[indexOf(end)];
        int start = startOf(end++);
        chunk[start + HIGH] = hash.high();
        chunk[start + LOW] = hash.low();
        chunk[start + OFFSET] = offset;
        chunk[start + MILLIS] = millis;
    }

    void removeFirst() {
        if (++first % CHUNK_RECORDS == 0) {
            chunks[indexOf(first - 1)] = NO_CHUNK;
        }
    }

    /** Removes a record that no copy has. */
    void removeLast() {
        if (--end % CHUNK_RECORDS == 0) {
            chunks[indexOf(end)] = NO_CHUNK;
        }
    }

    ContentHash hash(long position) {
        return new ContentHash(get(position, HIGH), get(position, LOW));
    }

    long offset(long position) {
        return get(position, OFFSET);
    }

    long millis(long position) {
        return get(position, MILLIS);
    }

    /** Returns a copy without the records from a position on. The original may still replace those. */
    HashSequence copyBefore(long position) {
        HashSequence copy = new HashSequence();
        copy.chunks = chunks.clone();
        copy.first = first;
        copy.end = position;
        if (position % CHUNK_RECORDS != 0 && position > first) {
            copy.chunks[indexOf(position)] = chunks[indexOf(position)].clone();
        }
        return copy;
    }

    private void resize(int length) {
        long[][] resized = new long[length][];
        for (long chunk = first / CHUNK_RECORDS; chunk * CHUNK_RECORDS < end; chunk++) {
            resized[(int) (chunk & (length - 1))] = chunks[indexOf(chunk * CHUNK_RECORDS)];
        }
        chunks = resized;
    }

    private long get(long position, int field) {
        return chunks[indexOf(position)][startOf(position) + field];
    }

    private int indexOf(long position) {
        return (int) (position / CHUNK_RECORDS & (chunks.length - 1));
    }

    private static int startOf(long position) {
        return (int) (position % CHUNK_RECORDS) * FIELDS;
    }
}
