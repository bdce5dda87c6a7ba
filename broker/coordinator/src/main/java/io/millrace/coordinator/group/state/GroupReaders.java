package io.millrace.coordinator.group.state;

import io.millrace.coordinator.format.ReaderPosition;
import io.millrace.coordinator.format.StoredPendingOffset;
import io.millrace.coordinator.runtime.ReaderSearch;
import io.millrace.protocol.PartitionKey;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/** The records that a consumer group may still need, in a topic that deletes finished messages. */
final class GroupReaders {
    private GroupReaders() {}

    /**
     * Adds a group to a search. It reads a topic if it has an offset there, or if a member subscribes to it. In a
     * partition of such a topic that has no committed offset, it may be anywhere, so it needs all records. An open
     * transaction can end either way, so the lower of the committed and the pending offsets counts.
     */
    static void add(ConsumerGroup group, GroupTransactions transactions, Set<Long> subscribed, ReaderSearch search) {
        Set<Long> topicIds = new HashSet<>(subscribed);
        group.offsets.partitionsOf(search::includes).stream()
                .filter(partition -> committed(group, partition) >= 0)
                .forEach(partition -> topicIds.add(partition.topicId()));
        Map<PartitionKey, Long> pending = new HashMap<>();
        for (StoredPendingOffset offset : transactions.pending()) {
            PartitionKey partition = GroupMessages.partitionOf(offset.getOffset());
            pending.merge(partition, offset.getOffset().getOffset(), Math::min);
            topicIds.add(partition.topicId());
        }
        for (long topicId : topicIds) {
            search.add(
                    ReaderSearch.reader(ReaderPosition.Kind.CONSUMER_GROUP, group.name()),
                    topicId,
                    (partition, logStart) ->
                            Math.min(committed(group, partition), pending.getOrDefault(partition, Long.MAX_VALUE)));
        }
    }

    /** Returns a negative value if the group has no position in the partition. */
    private static long committed(ConsumerGroup group, PartitionKey partition) {
        OffsetAndMetadata committed = group.offsets.get(partition);
        return committed == null ? -1 : committed.offset();
    }
}
