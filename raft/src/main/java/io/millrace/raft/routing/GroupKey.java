package io.millrace.raft.routing;

/**
 * The address of a Raft group in the frames between brokers.
 *
 * @param id positive for a data group, 0 for the metadata group, and negative for {@link ReservedAddresses}
 * @param index distinguishes groups with the same id
 */
public record GroupKey(long id, int index) {
    public boolean isMetadata() {
        return id == 0;
    }
}
