package io.millrace.raft.model;

/**
 * A point in the history of a broker's data directory (docs/dev/storage.md#the-age-of-a-directory).
 *
 * @param run identifies one start of the broker; later starts have higher numbers
 * @param count rises whenever the replicas have changed the directory during that run
 */
public record DirectoryPosition(long run, long count) {
    /** Precedes every history. */
    public static final DirectoryPosition NONE = new DirectoryPosition(0, 0);
}
