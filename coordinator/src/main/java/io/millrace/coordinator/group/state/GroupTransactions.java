package io.millrace.coordinator.group.state;

import io.millrace.coordinator.group.state.CoordinatorRecord.PendingOffset;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The pending offsets and last markers of one group, by producer id, built from its coordinator records. */
final class GroupTransactions {
    static final GroupTransactions NONE = new GroupTransactions("");

    private final String group;
    private final SortedMap<Long, SortedMap<PartitionKey, PendingOffset>> pending = new TreeMap<>();
    private final SortedMap<Long, Long> lastMarkers = new TreeMap<>();
    private long heapBytes;

    /** The offsets of {@link #pending} by partition and producer id, so that a commit need not visit every producer. */
    private final Map<PartitionKey, SortedMap<Long, PendingOffset>> byPartition = new TreeMap<>();

    GroupTransactions(String group) {
        this.group = group;
    }

    /** Applies a record. This is the only method that changes the state. */
    void apply(CoordinatorRecord.Transactional record) {
        long producerId = record.producerId();
        SortedMap<PartitionKey, PendingOffset> offsets = pending.computeIfAbsent(producerId, id -> new TreeMap<>());
        if (record instanceof PendingOffset added) {
            heapBytes += added.offset().heapBytes();
            release(offsets.put(added.partition(), added));
            byPartition
                    .computeIfAbsent(added.partition(), first -> new TreeMap<>())
                    .put(producerId, added);
        } else if (record instanceof CoordinatorRecord.PendingOffsetTombstone removed) {
            remove(offsets, producerId, removed.partition());
        } else if (record instanceof CoordinatorRecord.MarkerRecord marker) {
            lastMarkers.put(producerId, marker.transactionNumber());
            pendingOf(producerId).stream()
                    .filter(offset -> offset.transactionNumber() <= marker.transactionNumber())
                    .forEach(offset -> remove(offsets, producerId, offset.partition()));
        } else {
            lastMarkers.remove(producerId);
        }
        if (offsets.isEmpty()) {
            pending.remove(producerId);
        }
    }

    private void remove(Map<PartitionKey, PendingOffset> ofProducer, long producerId, PartitionKey partition) {
        release(ofProducer.remove(partition));
        Map<Long, PendingOffset> ofPartition = byPartition.get(partition);
        if (ofPartition != null && ofPartition.remove(producerId) != null && ofPartition.isEmpty()) {
            byPartition.remove(partition);
        }
    }

    private void release(@Nullable PendingOffset removed) {
        heapBytes -= removed == null ? 0 : removed.offset().heapBytes();
    }

    long heapBytes() {
        return heapBytes;
    }

    List<CoordinatorRecord> records() {
        List<CoordinatorRecord> records = new ArrayList<>(markers());
        records.addAll(pending());
        return records;
    }

    boolean isEmpty() {
        return pending.isEmpty() && lastMarkers.isEmpty();
    }

    /** Returns the number of the producer's last marker, or 0 if there is none. */
    long lastMarker(long producerId) {
        return lastMarkers.getOrDefault(producerId, 0L);
    }

    List<CoordinatorRecord.MarkerRecord> markers() {
        return lastMarkers.entrySet().stream()
                .map(last -> new CoordinatorRecord.MarkerRecord(group, last.getKey(), last.getValue()))
                .toList();
    }

    boolean hasPending() {
        return !pending.isEmpty();
    }

    List<PendingOffset> pending() {
        return pending.values().stream()
                .flatMap(offsets -> offsets.values().stream())
                .toList();
    }

    List<PendingOffset> pendingOf(long producerId) {
        return List.copyOf(
                pending.getOrDefault(producerId, Collections.emptySortedMap()).values());
    }

    List<PendingOffset> pendingFor(PartitionKey partition) {
        return List.copyOf(byPartition
                .getOrDefault(partition, Collections.emptySortedMap())
                .values());
    }
}
