package io.millrace.coordinator.share.group;

import io.millrace.coordinator.format.ReaderPosition.Kind;
import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.runtime.ReaderSearch;
import io.millrace.coordinator.share.state.SafeDefaults;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.protocol.PartitionKey;
import java.util.List;
import java.util.Map;

/** The records that a share group may still need, in a topic that deletes finished messages. */
final class ShareReaders {
    private ShareReaders() {}

    /** Adds a group to a search. In a partition of its topics in which it has no start yet, it needs all records. */
    static void add(ShareGroupState state, SafeDefaults defaults, ReaderSearch search) {
        List<Long> topicIds = state.cursors.keySet().stream()
                .map(PartitionKey::topicId)
                .filter(search::includes)
                .distinct()
                .toList();
        if (topicIds.isEmpty()) {
            return;
        }
        Map<PartitionKey, Long> firstNeeded = state.firstNeededOffsets();
        for (long topicId : topicIds) {
            search.add(ReaderSearch.reader(Kind.SKIPPED_BY_SHARE_GROUP, state.name), topicId, (partition, logStart) -> {
                StoredCursor cursor = state.cursors.get(partition);
                return cursor != null && defaults.holdsSkippedRecords(cursor, logStart) ? logStart : Long.MAX_VALUE;
            });
            search.add(
                    ReaderSearch.reader(Kind.SHARE_GROUP, state.name),
                    topicId,
                    (partition, logStart) -> firstNeeded.getOrDefault(partition, logStart));
        }
    }
}
