package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.share.lane.Lane;
import io.millrace.protocol.PartitionKey;
import java.util.Collection;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Where a group keeps some offsets of one partition: tracked, in a lane, or beyond its cursor. An offset in none of
 * these places is finished. It takes linear time to create, and is valid until the group changes.
 */
public final class UnfinishedOffsets {
    /** What can still happen to a message. */
    public enum Stage {
        WAITING,
        LEASED,
        /** It is finished, or is being written to another topic. */
        GONE
    }

    public final PartitionKey partition;
    public final Map<Long, MessageRange> tracked = new TreeMap<>();
    public final NavigableMap<Long, Lane.Chunk> inLanes = new TreeMap<>();

    /** The position of the cursor. It is negative if the group has not started to read the partition. */
    public final long position;

    private final NavigableSet<Long> offsets;

    public UnfinishedOffsets(ShareGroupState state, PartitionKey partition, Collection<Long> wanted) {
        this.partition = partition;
        this.offsets = new TreeSet<>(wanted);
        StoredCursor cursor = state.cursors.get(partition);
        this.position = cursor == null ? -1 : cursor.getPosition();
        for (MessageRange range : state.ranges) {
            if (range.source().equals(partition)) {
                range.messages.stream()
                        .map(StoredShareMessage::getOffset)
                        .filter(offsets::contains)
                        .forEach(offset -> tracked.put(offset, range));
            }
        }
        state.lanes
                .chunksOf(partition)
                .filter(chunk -> !offsets.subSet(chunk.offsets.first(), chunk.offsets.end())
                        .isEmpty())
                .forEach(chunk -> chunk.offsets.forEachRun(
                        (from, to) -> offsets.subSet(from, to).forEach(offset -> inLanes.put(offset, chunk))));
    }

    public Stage stageOf(long offset) {
        MessageRange range = tracked.get(offset);
        if (range == null) {
            return offset >= position || inLanes.containsKey(offset) ? Stage.WAITING : Stage.GONE;
        }
        return switch (range.status()) {
            case AVAILABLE, DELAYED -> Stage.WAITING;
            case LEASED -> Stage.LEASED;
            case FAILED, WRITING, FINISHED, UNRECOGNIZED -> Stage.GONE;
        };
    }

    public ShareReply.Unfinished toReply() {
        var reply = ShareReply.Unfinished.newBuilder();
        for (long offset : offsets) {
            switch (stageOf(offset)) {
                case WAITING -> reply.addWaitingOffsets(offset);
                case LEASED -> reply.addLeasedOffsets(offset);
                case GONE -> {}
            }
        }
        return reply.build();
    }
}
