package io.millrace.coordinator.share.group;

import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.format.StoredLaneChunk.Kind;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.state.MessageRange;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.ShareGroupPartition;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** The part of a group's description that covers its topics, and the messages that it has scanned in them. */
final class ProgressReport {
    private final ShareGroupState state;
    private final ShareContext context;

    ProgressReport(ShareGroupState state, ShareContext context) {
        this.state = state;
        this.context = context;
    }

    /** Takes linear time in the size of the group's state. */
    void addTo(ShareReply.Described.Builder described) {
        state.cursors.keySet().stream().map(PartitionKey::topicId).distinct().forEach(described::addTopicIds);
        Map<PartitionKey, List<MessageRange>> tracked =
                state.ranges.stream().collect(Collectors.groupingBy(MessageRange::partition));
        state.cursors.forEach((key, cursor) -> {
            if (cursor.getDeadLetterTopicId() != 0) {
                described.putRedrives(cursor.getDeadLetterTopicId(), cursor);
                return;
            }
            described.putCursorCounts(key.topicId(), key.partition() + 1);
            if (cursor.getPosition() != ShareEffect.UNDECIDED) {
                described
                        .addPartitionsBuilder()
                        .setPartition(CommonMessages.encode(key))
                        .setScannedOffset(cursor.getPosition())
                        .setSummary(progress(cursor, tracked.getOrDefault(key, List.of())));
            }
        });
        state.outcomes().forEach((outcome, count) -> described.putOutcomes(outcome.name(), count));
    }

    private ShareGroupPartition.Builder progress(StoredCursor cursor, List<MessageRange> tracked) {
        PartitionKey key = ShareGroupState.keyOf(cursor);
        long startOffset = tracked.stream()
                .flatMap(range -> range.messages.stream())
                .mapToLong(StoredShareMessage::getOffset)
                .reduce(state.lanes.startOffset(key, cursor.getPosition()), Math::min);
        var progress = ShareGroupPartition.newBuilder()
                .setPartition(cursor.getPartition())
                .setStartOffset(context.gaps().apply(key).skip(Math.max(0, startOffset)))
                .setDeadLettered(cursor.getDeadLettered())
                .setLost(cursor.getLost());
        tracked.forEach(range -> add(range, progress));
        state.lanes.chunksOf(key).forEach(chunk -> {
            long count = chunk.offsets.count();
            progress.setBacklog(progress.getBacklog() + count);
            if (chunk.header.hasDelivery() && chunk.lane.isDelayed(context.nowMillis())) {
                progress.setDelayed(progress.getDelayed() + count);
            } else if (chunk.header.getKind() == Kind.KEY && state.settings().keyOrdered()) {
                progress.setBlocked(progress.getBlocked() + count);
            }
        });
        return progress;
    }

    private void add(MessageRange range, ShareGroupPartition.Builder progress) {
        progress.setBacklog(progress.getBacklog() + range.size());
        switch (range.status()) {
            case LEASED -> progress.setLeased(progress.getLeased() + range.size());
            case DELAYED -> progress.setDelayed(progress.getDelayed() + range.size());
            case AVAILABLE -> {
                if (!state.index().oldestWithKeyOf(range).equals(range)) {
                    progress.setBlocked(progress.getBlocked() + range.size());
                }
            }
            case FAILED, WRITING, FINISHED, UNRECOGNIZED -> {}
        }
    }
}
