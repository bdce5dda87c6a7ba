package io.millrace.partition.raft.routing;

/**
 * Identifies the Raft group (a topic partition) that a frame is addressed to.
 *
 * @param topicId 0 for the metadata group
 */
public record GroupKey(long topicId, int partition) {
    /** The address of actor messages, which belong to no group. */
    public static final GroupKey ACTORS = new GroupKey(-1, 0);

    /** The address at which frames arrive if their group has no running member. It is never sent. */
    public static final GroupKey NOT_RUNNING = new GroupKey(-1, 1);
}
