package io.millrace.coordinator.share.scan;

import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.format.StoredLaneChunk;
import io.millrace.coordinator.format.StoredLaneChunk.Kind;
import io.millrace.coordinator.format.StoredLanes;
import io.millrace.coordinator.share.lane.Lane;
import io.millrace.coordinator.share.lane.Lane.Chunk;
import io.millrace.coordinator.share.lane.OffsetMerge;
import io.millrace.coordinator.share.state.MessageRange;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * The move of a group's undelivered messages into one {@link Kind#UNSORTED} lane for each partition. The group keeps
 * only their offsets, which take almost no memory, and reads them again before its cursor continues.
 *
 * <p>Invariant: <b>with key order, the messages of a key in an unsorted lane are later than all its other messages.</b>
 * A message therefore stays tracked if a later one of its key has been delivered. A retry in a lane is always the
 * oldest message of its key, see {@link RetryLanes}.
 */
final class Eviction {
    private final ShareGroupState state;
    private final List<MessageRange> ranges = new ArrayList<>();
    private final List<Chunk> chunks;

    /** Selects what can be evicted. Takes linear time, and changes nothing. */
    Eviction(ShareGroupState state) {
        this.state = state;
        Set<Long> stayingKeys = new HashSet<>();
        for (MessageRange range : List.copyOf(state.ranges).reversed()) {
            long keyHash = state.settings().keyOrdered() ? range.stored.getKeyHash() : 0;
            if (isUndelivered(range) && isScanned(range.partition()) && !stayingKeys.contains(keyHash)) {
                ranges.add(range);
            } else if (keyHash != 0) {
                stayingKeys.add(keyHash);
            }
        }
        this.chunks = state.lanes.chunks().stream()
                .filter(chunk -> !chunk.header.hasDelivery() && isScanned(chunk.lane.partition))
                .toList();
    }

    private static boolean isUndelivered(MessageRange range) {
        return range.status() == Status.AVAILABLE
                && range.delivery().getCount() == 0
                && !range.acceptsLateAcknowledgement()
                && !range.location().redriven();
    }

    /** A restore adds messages before their cursor, and must find them again if it repeats a page. */
    private boolean isScanned(PartitionKey partition) {
        return state.cursors.containsKey(partition)
                && state.cursors.get(partition).getPosition() >= 0;
    }

    /** Returns how many tracked messages and chunks the eviction removes. It is 0 right after an eviction. */
    long size() {
        return MessageRange.countMessages(ranges)
                + chunks.stream()
                        .filter(chunk -> chunk.lane.id.kind() != Kind.UNSORTED)
                        .count();
    }

    void run() {
        Map<PartitionKey, OffsetMerge> merges = new TreeMap<>();
        for (MessageRange range : ranges) {
            OffsetMerge merge = merges.computeIfAbsent(range.partition(), absent -> new OffsetMerge());
            range.messages.forEach(message -> merge.add(message.getOffset(), message.getTimestampMillis()));
        }
        StoredLanes.Builder removed = StoredLanes.newBuilder();
        for (Chunk chunk : chunks) {
            merges.computeIfAbsent(chunk.lane.partition, absent -> new OffsetMerge())
                    .add(chunk.offsets, chunk.timestampMillis);
            removed.addTrimsBuilder().setId(chunk.id()).setFirstOffset(chunk.offsets.end());
        }
        List<Lane> changedLanes =
                chunks.stream().map(chunk -> chunk.lane).distinct().toList();
        if (!ranges.isEmpty()) {
            state.untrack(ranges.reversed());
        }
        state.write(ShareGroupState.newRecord().setLanes(removed));

        // The table knows only the newest chunk with each fingerprint. If that was removed, the retry of its key would
        // no longer hold back the later messages, so the remaining chunks are added again.
        StoredLanes.Builder added = StoredLanes.newBuilder();
        changedLanes.forEach(lane -> lane.chunks().forEach(chunk -> added.addChunks(chunk.toStored())));
        long id = state.lanes.lastId();
        for (Map.Entry<PartitionKey, OffsetMerge> merge : merges.entrySet()) {
            for (StoredLaneChunk.Builder chunk : merge.getValue().toChunks()) {
                added.addChunks(chunk.setId(++id)
                        .setKind(Kind.UNSORTED)
                        .setTopicId(merge.getKey().topicId())
                        .setPartition(merge.getKey().partition()));
            }
        }
        state.write(ShareGroupState.newRecord().setLanes(added));
    }
}
