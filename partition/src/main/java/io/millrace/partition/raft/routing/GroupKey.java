package io.millrace.partition.raft.routing;

/**
 * Identifies the Raft group (a topic partition) that a frame is addressed to.
 *
 * @param topicId 0 for the metadata group
 */
public record GroupKey(long topicId, int partition) {}
