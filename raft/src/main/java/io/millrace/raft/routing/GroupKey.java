package io.millrace.raft.routing;

/**
 * The address of a Raft group in the frames between brokers.
 *
 * @param id positive for a data group, 0 for the metadata group, and negative for {@link ReservedAddresses}
 * @param index distinguishes groups with the same id in its low 16 bits. The others hold the generation.
 */
public record GroupKey(long id, int index) {
    private static final int GENERATION_SHIFT = 16;

    /** Returns the address of the group after this many recoveries from a lost majority. */
    public GroupKey inGeneration(int generation) {
        return new GroupKey(id, (index & ((1 << GENERATION_SHIFT) - 1)) | (generation << GENERATION_SHIFT));
    }

    public int generation() {
        return index >>> GENERATION_SHIFT;
    }

    public boolean isMetadata() {
        return id == 0;
    }
}
