package io.millrace.coordinator.group.state;

import io.millrace.coordinator.format.StoredGroupRecord;
import io.millrace.coordinator.format.StoredLastMarker;
import io.millrace.coordinator.format.StoredPendingOffset;
import io.millrace.coordinator.runtime.KeyedRecord;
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

    final String group;

    /** No inner map is empty. Each offset has a higher transaction number than its producer's last marker. */
    private final SortedMap<Long, SortedMap<PartitionKey, StoredPendingOffset>> pending = new TreeMap<>();

    /** A producer's number only increases, until it is forgotten. */
    private final SortedMap<Long, StoredLastMarker> lastMarkers = new TreeMap<>();

    private long heapBytes;

    /** The offsets of {@link #pending} by partition and producer id, so that a commit need not visit every producer. */
    private final Map<PartitionKey, SortedMap<Long, StoredPendingOffset>> byPartition = new TreeMap<>();

    GroupTransactions(String group) {
        this.group = group;
    }

    /** Applies a record. This is the only method that changes the state. */
    void apply(StoredGroupRecord record) {
        switch (record.getTypeCase()) {
            case PENDING_OFFSET -> add(record.getPendingOffset());
            case PENDING_OFFSET_TOMBSTONE -> remove(record.getPendingOffsetTombstone());
            case TRANSACTION_MARKER -> {
                StoredLastMarker marker = record.getTransactionMarker();
                lastMarkers.put(marker.getProducerId(), marker);
                pendingOf(marker.getProducerId()).stream()
                        .filter(offset -> offset.getTransactionNumber() <= marker.getTransactionNumber())
                        .forEach(this::remove);
            }
            case TRANSACTION_MARKER_TOMBSTONE -> lastMarkers.remove(record.getTransactionMarkerTombstone());
            default -> throw new IllegalStateException("unexpected record: " + record.getTypeCase());
        }
    }

    private void add(StoredPendingOffset offset) {
        remove(offset);
        PartitionKey partition = GroupMessages.partitionOf(offset.getOffset());
        long producerId = offset.getProducerId();
        pending.computeIfAbsent(producerId, first -> new TreeMap<>()).put(partition, offset);
        byPartition.computeIfAbsent(partition, first -> new TreeMap<>()).put(producerId, offset);
        heapBytes += OffsetAndMetadata.of(offset.getOffset()).heapBytes();
    }

    /** Removes the pending offset that has the same producer and partition, if there is one. */
    private void remove(StoredPendingOffset offset) {
        PartitionKey partition = GroupMessages.partitionOf(offset.getOffset());
        removeFrom(byPartition, partition, offset.getProducerId());
        StoredPendingOffset removed = removeFrom(pending, offset.getProducerId(), partition);
        if (removed != null) {
            heapBytes -= OffsetAndMetadata.of(removed.getOffset()).heapBytes();
        }
    }

    private static <A, B> @Nullable StoredPendingOffset removeFrom(
            Map<A, SortedMap<B, StoredPendingOffset>> index, A outer, B inner) {
        Map<B, StoredPendingOffset> offsets = index.getOrDefault(outer, new TreeMap<>());
        StoredPendingOffset removed = offsets.remove(inner);
        if (offsets.isEmpty()) {
            index.remove(outer);
        }
        return removed;
    }

    long heapBytes() {
        return heapBytes;
    }

    List<KeyedRecord<StoredGroupRecord>> records() {
        List<KeyedRecord<StoredGroupRecord>> records = new ArrayList<>();
        lastMarkers.forEach((id, it) ->
                records.add(GroupRecords.marker(group, id, it.getTransactionNumber(), it.getWrittenMillis())));
        pending().forEach(offset -> records.add(GroupRecords.pendingOffset(group, offset)));
        return records;
    }

    boolean isEmpty() {
        return pending.isEmpty() && lastMarkers.isEmpty();
    }

    /** Returns the number of the producer's last marker, or 0 if there is none. */
    long lastMarker(long producerId) {
        return lastMarkers
                .getOrDefault(producerId, StoredLastMarker.getDefaultInstance())
                .getTransactionNumber();
    }

    List<StoredLastMarker> markers() {
        return List.copyOf(lastMarkers.values());
    }

    boolean hasPending() {
        return !pending.isEmpty();
    }

    List<StoredPendingOffset> pending() {
        return pending.values().stream()
                .flatMap(offsets -> offsets.values().stream())
                .toList();
    }

    List<StoredPendingOffset> pendingOf(long producerId) {
        return List.copyOf(
                pending.getOrDefault(producerId, Collections.emptySortedMap()).values());
    }

    List<StoredPendingOffset> pendingFor(PartitionKey partition) {
        return List.copyOf(byPartition
                .getOrDefault(partition, Collections.emptySortedMap())
                .values());
    }
}
