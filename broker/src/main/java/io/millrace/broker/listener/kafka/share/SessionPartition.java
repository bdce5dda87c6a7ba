package io.millrace.broker.listener.kafka.share;

import io.millrace.shaded.kafka.common.Uuid;

/** A partition as a share request names it. It may not exist. */
record SessionPartition(Uuid topicId, int partition) implements Comparable<SessionPartition> {
    @Override
    public int compareTo(SessionPartition other) {
        int order = Integer.compare(partition, other.partition);
        return order != 0 ? order : topicId.compareTo(other.topicId);
    }
}
