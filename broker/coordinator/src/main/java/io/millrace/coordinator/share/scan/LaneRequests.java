package io.millrace.coordinator.share.scan;

import io.millrace.coordinator.share.lane.Lane;
import io.millrace.coordinator.share.protocol.Classification;
import io.millrace.protocol.PartitionKey;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The lanes that wait for a rescan or are being read, and the number of messages that each should get. A lane is only
 * requested to fill a read-ahead, so the read-ahead bounds their number. The requests are not stored.
 */
final class LaneRequests {
    private static final class OfPartition {
        final Map<Lane, Integer> messages = new LinkedHashMap<>();
        final int[] lanesByLevel = new int[Classification.LEVELS];
        boolean hasChanged;
    }

    // Neither map has empty values.
    private final Map<PartitionKey, OfPartition> partitions = new HashMap<>();
    private final Map<Lane.Id, Integer> messagesById = new HashMap<>();

    /** Adds a lane that is not requested yet. */
    void add(Lane lane, int messages) {
        OfPartition all = partitions.computeIfAbsent(lane.partition, absent -> new OfPartition());
        all.messages.put(lane, messages);
        all.lanesByLevel[lane.id.level()]++;
        all.hasChanged = true;
        messagesById.merge(lane.id, messages, Integer::sum);
    }

    /** Removes the request of a lane, if it has one. */
    void remove(Lane lane) {
        OfPartition all = partitions.get(lane.partition);
        Integer messages = all == null ? null : all.messages.remove(lane);
        if (all != null && messages != null) {
            all.lanesByLevel[lane.id.level()]--;
            all.hasChanged = true;
            messagesById.merge(lane.id, -messages, (old, added) -> old + added == 0 ? null : old + added);
            if (all.messages.isEmpty()) {
                partitions.remove(lane.partition);
            }
        }
    }

    /** Removes the lanes that a reset, retention or the deletion of their topic has ended. */
    void removeEnded() {
        partitions.values().stream()
                .flatMap(all -> all.messages.keySet().stream())
                .filter(Lane::isEmpty)
                .toList()
                .forEach(this::remove);
    }

    /** Returns 0 if the lane is not requested. */
    int messages(Lane lane) {
        OfPartition all = partitions.get(lane.partition);
        return all == null ? 0 : all.messages.getOrDefault(lane, 0);
    }

    int messages(Lane.Id id) {
        return messagesById.getOrDefault(id, 0);
    }

    Collection<Lane> of(PartitionKey partition) {
        OfPartition all = partitions.get(partition);
        return all == null ? List.of() : all.messages.keySet();
    }

    /** Returns whether a partition's requests have changed since the last call. */
    boolean takeNews(PartitionKey partition) {
        OfPartition all = partitions.get(partition);
        if (all == null || !all.hasChanged) {
            return false;
        }
        all.hasChanged = false;
        return true;
    }

    /** Returns the highest level of a partition's requested lanes, or 0. */
    int highestLevel(PartitionKey partition) {
        OfPartition all = partitions.get(partition);
        int level = all == null ? 0 : Classification.LEVELS - 1;
        while (all != null && level > 0 && all.lanesByLevel[level] == 0) {
            level--;
        }
        return level;
    }
}
