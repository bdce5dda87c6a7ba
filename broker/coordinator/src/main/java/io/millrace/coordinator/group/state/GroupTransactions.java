package io.millrace.coordinator.group.state;

import io.millrace.coordinator.format.StoredGroupRecord;
import io.millrace.coordinator.format.StoredLastMarker;
import io.millrace.coordinator.format.StoredOffset;
import io.millrace.coordinator.format.StoredPendingOffset;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.node.capacity.StateBytes;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The pending offsets and last markers of one group, by producer id, built from its coordinator records. */
final class GroupTransactions {
    static final GroupTransactions NONE = new GroupTransactions("");

    /** The heap size of a marker, with this object and the indexes of {@link TransactionalOffsets}. */
    private static final int MARKER_BYTES = 640;

    private static final int PENDING_OFFSET_BYTES = 400;

    /** The heap size of this object without offsets, markers and strings. */
    private static final int EMPTY_BYTES = 400;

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
        heapBytes += pendingBytes(offset.getOffset());
    }

    /** Removes the pending offset that has the same producer and partition, if there is one. */
    private void remove(StoredPendingOffset offset) {
        PartitionKey partition = GroupMessages.partitionOf(offset.getOffset());
        removeFrom(byPartition, partition, offset.getProducerId());
        StoredPendingOffset removed = removeFrom(pending, offset.getProducerId(), partition);
        if (removed != null) {
            heapBytes -= pendingBytes(removed.getOffset());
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

    /** Returns the heap size of the pending offsets. */
    long heapBytes() {
        return hasPending() ? emptyBytes(group) + heapBytes : 0;
    }

    /** Returns the bytes that a group's first pending offset needs in addition to its own. */
    static long emptyBytes(String group) {
        return EMPTY_BYTES + StateBytes.of(group);
    }

    static long pendingBytes(StoredOffset offset) {
        return PENDING_OFFSET_BYTES + StateBytes.of(offset.getMetadata());
    }

    static long markerBytes(String group, StoredLastMarker marker) {
        return MARKER_BYTES + StateBytes.of(group) + StateBytes.of(marker.getAccount());
    }

    Optional<StoredLastMarker> marker(long producerId) {
        return Optional.ofNullable(lastMarkers.get(producerId));
    }

    List<KeyedRecord<StoredGroupRecord>> records() {
        List<KeyedRecord<StoredGroupRecord>> records = new ArrayList<>();
        lastMarkers.values().forEach(marker -> records.add(GroupRecords.marker(group, marker)));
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
