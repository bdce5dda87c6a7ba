package io.millrace.protocol;

/**
 * The identity of a partition, distinct from that of a deleted topic with the same name. Ordered by topic id, then by
 * partition.
 *
 * @param topicId the id that the cluster metadata has assigned, or 0 for the metadata group
 */
public record PartitionKey(long topicId, int partition) implements Comparable<PartitionKey> {

    @Override
    public int compareTo(PartitionKey other) {
        return topicId != other.topicId
                ? Long.compare(topicId, other.topicId)
                : Integer.compare(partition, other.partition);
    }
}
