package io.millrace.protocol;

import java.util.Comparator;

/**
 * The identity of a partition, distinct from that of a deleted topic with the same name. Ordered by topic id, then by
 * partition.
 *
 * @param topicId the id that the cluster metadata has assigned, or 0 for the metadata group
 */
public record PartitionKey(long topicId, int partition) implements Comparable<PartitionKey> {
    private static final Comparator<PartitionKey> ORDER =
            Comparator.comparingLong(PartitionKey::topicId).thenComparingInt(PartitionKey::partition);

    @Override
    public int compareTo(PartitionKey other) {
        return ORDER.compare(this, other);
    }
}
