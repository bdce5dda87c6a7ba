package io.millrace.coordinator.runtime;

import io.millrace.coordinator.format.FindReaders;
import io.millrace.coordinator.format.ReaderPosition;
import io.millrace.coordinator.format.SlowestReaders;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The response to one {@link FindReaders}, while a state machine builds it. The state machine visits each of its
 * readers once, and a reader costs time only for the queried partitions of its own topics. Not thread-safe.
 */
public final class ReaderSearch {
    /** The position of one reader in the partitions of a topic. */
    public interface Positions {
        /** Returns the first offset that the reader may need. A value up to the log start offset keeps all records. */
        long firstNeeded(PartitionKey partition, long logStartOffset);
    }

    private final FindReaders request;
    private final Map<Long, List<Integer>> queriesByTopic = new HashMap<>();
    private final Map<Integer, ReaderPosition> slowest = new HashMap<>();

    public ReaderSearch(FindReaders request) {
        this.request = request;
        for (int i = 0; i < request.getQueriesCount(); i++) {
            queriesByTopic
                    .computeIfAbsent(request.getQueries(i).getPartition().getTopicId(), id -> new ArrayList<>())
                    .add(i);
        }
    }

    public boolean includes(long topicId) {
        return queriesByTopic.containsKey(topicId);
    }

    /** Adds a reader of a topic. Of several readers at the same offset, the first one stays. */
    public void add(ReaderPosition.Builder reader, long topicId, Positions positions) {
        for (int index : queriesByTopic.getOrDefault(topicId, List.of())) {
            FindReaders.Query query = request.getQueries(index);
            long start = query.getLogStartOffset();
            long offset = Math.max(start, positions.firstNeeded(CommonMessages.decode(query.getPartition()), start));
            ReaderPosition known = slowest.get(index);
            if (offset < (known == null ? Long.MAX_VALUE : known.getOffset())) {
                slowest.put(index, reader.setOffset(offset).build());
            }
        }
    }

    public static ReaderPosition.Builder reader(ReaderPosition.Kind kind, String name) {
        return ReaderPosition.newBuilder().setKind(kind).setName(name);
    }

    public SlowestReaders result() {
        return SlowestReaders.newBuilder().putAllReaders(slowest).build();
    }
}
