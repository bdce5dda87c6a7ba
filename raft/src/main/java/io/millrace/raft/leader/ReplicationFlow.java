package io.millrace.raft.leader;

/**
 * The state of the replication to one follower, for flow control across groups.
 *
 * @param nextIndex the next entry to send
 * @param inflightBytes the size of the entries that the follower has neither acknowledged nor rejected
 */
public record ReplicationFlow(long nextIndex, long inflightBytes, boolean needsSnapshot) {
    /** Nothing is to be sent, and no acknowledgement is expected. */
    public static final ReplicationFlow NONE = new ReplicationFlow(0, 0, false);
}
