package io.millrace.coordinator.share.group;

import static io.millrace.coordinator.share.protocol.ShareMessages.rejected;
import static io.millrace.coordinator.share.protocol.ShareMessages.reply;

import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.SharePortableState;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.format.StoredLaneChunk;
import io.millrace.coordinator.format.StoredLanes;
import io.millrace.coordinator.format.StoredShareGroup;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.format.StoredShareMessages;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.share.lane.Lane;
import io.millrace.coordinator.share.lane.OffsetRuns;
import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareLimits;
import io.millrace.coordinator.share.state.MessageRange;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.errors.RequestError;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.ImportStateResponse;
import java.lang.ref.SoftReference;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import java.util.stream.Collectors;

/**
 * The export and import of the state of one coordinator's groups, in pages. {@code backup.proto} describes how they are
 * combined. Not thread-safe.
 *
 * <p>Messages move between lanes and into the tracked ranges, so pages of the live state could miss or repeat them. A
 * group with several pages is therefore exported from a snapshot, which exists only in memory.
 */
public final class ShareBackups {
    /** The limit of a page, which also applies to lane chunks. */
    public static final int MESSAGES_MAX = 1_000;

    /** A page ends with the chunk that reaches this size. */
    public static final int LANE_PAGE_BYTES = 128 << 10;

    private static final int SNAPSHOTS_MAX = 2;
    private static final long SNAPSHOT_MILLIS = 300_000;

    private record Snapshot(String group, long untilMillis, List<StoredLaneChunk> lanes, List<MessageRange> messages) {}

    private final ShareContext context;
    private final int brokerId;

    /**
     * The snapshots by id, oldest first. They are not charged to the group's owner, because a backup must work while
     * that owner's memory is full. The garbage collector drops them if the heap runs low, and the export then starts
     * again.
     */
    private final Map<String, SoftReference<Snapshot>> snapshots = new LinkedHashMap<>();

    ShareBackups(ShareContext context, int brokerId) {
        this.context = context;
        this.brokerId = brokerId;
    }

    ShareReply export(ShareGroupState state, ShareCommand.Export request) {
        long after = request.getAfterSequence();
        var page = newPage(state);
        if (!request.getSnapshotId().isEmpty()) {
            return exportSnapshot(state.name, request.getSnapshotId(), after, page);
        } else if (after == 0 && (state.lanes.laneCount() > 0 || state.trackedCount() > MESSAGES_MAX)) {
            return exportSnapshot(state.name, takeSnapshot(state), 0, page.addAllCursors(state.cursors.values()));
        }
        // Either the group has no lanes and fits into one page, or the caller continues an export that has no snapshot.
        // This page has no lanes, so each cursor is lowered to the first offset in its lanes, and the restored group
        // scans from there again.
        state.cursors.forEach((key, cursor) ->
                page.addCursors(cursor.toBuilder().setPosition(state.lanes.startOffset(key, cursor.getPosition()))));
        var exported = ShareReply.Exported.newBuilder().setPageEnd(after).setGroupEnd(state.lastSequence());
        state.messages()
                .dropWhile(message -> message.sequence() <= after)
                .limit(MESSAGES_MAX)
                .forEach(message -> {
                    page.addMessages(message.stored.toBuilder().setDelivery(portableDelivery(message)));
                    exported.setPageEnd(message.sequence());
                });
        return reply().setExported(exported.setState(page)).build();
    }

    /** Exports a group in one page. Each cursor ends before the first unfinished message that the page omits. */
    static ShareReply exportCopy(ShareGroupState state) {
        Map<PartitionKey, Long> ends = new HashMap<>();
        state.cursors.forEach((key, cursor) -> ends.put(key, state.lanes.startOffset(key, cursor.getPosition())));
        state.messages()
                .skip(MESSAGES_MAX)
                .forEach(it -> ends.merge(it.source(), it.location().payloadOffset(), Math::min));
        // The copy omits a message only if its scan finds that message again. A dead letter that was redriven
        // individually can be beyond the position of its cursor. No scan would find it there, so it is kept.
        BiPredicate<PartitionKey, Long> isScannedAgain = (key, offset) -> offset >= ends.getOrDefault(key, 0L)
                && offset
                        < state.cursors
                                .getOrDefault(key, StoredCursor.getDefaultInstance())
                                .getPosition();
        var page = newPage(state);
        state.cursors.forEach((key, cursor) -> {
            List<Long> redriven = new ArrayList<>(cursor.getRedrivenOffsetsList());
            redriven.removeIf(offset -> isScannedAgain.test(key, offset));
            var lowered = cursor.toBuilder().setPosition(ends.getOrDefault(key, 0L));
            page.addCursors(lowered.clearRedrivenOffsets().addAllRedrivenOffsets(redriven));
        });
        state.messages()
                .filter(it -> !isScannedAgain.test(it.source(), it.location().payloadOffset()))
                .forEach(it -> page.addMessages(it.stored.toBuilder().setDelivery(portableDelivery(it))));
        return reply().setExported(ShareReply.Exported.newBuilder().setState(page))
                .build();
    }

    private static SharePortableState.Builder newPage(ShareGroupState state) {
        var page = SharePortableState.newBuilder().putAllSettings(state.header().getOverridesMap());
        state.deadLetterAuthor().map(CommonMessages::encode).ifPresent(page::setDeadLetterAuthor);
        return page.putAllExpressionAuthors(state.header().getExpressionAuthorsMap());
    }

    /** Adds the saved overrides to a header, together with their authors. */
    static StoredShareGroup.Builder withSettings(StoredShareGroup.Builder header, SharePortableState backup) {
        header.clearExpressionAuthors().putAllExpressionAuthors(new TreeMap<>(backup.getExpressionAuthorsMap()));
        return ShareGroupState.withAuthor(
                header.putAllOverrides(new TreeMap<>(backup.getSettingsMap())),
                backup.hasDeadLetterAuthor() ? Optional.of(backup.getDeadLetterAuthor()) : Optional.empty());
    }

    private String takeSnapshot(ShareGroupState state) {
        if (snapshots.size() >= SNAPSHOTS_MAX) {
            snapshots.remove(snapshots.keySet().iterator().next());
        }
        List<MessageRange> messages = new ArrayList<>();
        for (MessageRange message : state.messages().toList()) {
            messages.add(new MessageRange(List.of(message.stored), message.delivery()));
        }
        var lanes = state.lanes.chunks().stream().map(Lane.Chunk::toStored).toList();
        // The broker id and the time keep a caller from continuing with a snapshot id of an earlier coordinator.
        String id = brokerId + "/" + context.nowMillis() + "/" + context.nextEffectId();
        snapshots.put(
                id,
                new SoftReference<>(new Snapshot(state.name, context.nowMillis() + SNAPSHOT_MILLIS, lanes, messages)));
        return id;
    }

    /**
     * Returns a page of a snapshot. Positions count the lane chunks first, and then the messages. A page has either
     * chunks or messages.
     */
    private ShareReply exportSnapshot(String group, String id, long after, SharePortableState.Builder page) {
        SoftReference<Snapshot> reference = snapshots.get(id);
        Snapshot snapshot = reference == null ? null : reference.get();
        if (snapshot == null || !snapshot.group().equals(group) || after < 0) {
            return rejected(new RequestError.InvalidRequest(
                    "snapshot_id",
                    "the snapshot of the share group has expired, or its coordinator has changed; export it again"));
        }
        int chunks = snapshot.lanes().size();
        int bytes = 0;
        for (long i = after; i < chunks && i - after < MESSAGES_MAX && bytes < LANE_PAGE_BYTES; i++) {
            StoredLaneChunk chunk = snapshot.lanes().get((int) i);
            page.addLanes(chunk);
            bytes += chunk.getSerializedSize();
        }
        if (after >= chunks) {
            snapshot.messages().stream()
                    .skip(after - chunks)
                    .limit(MESSAGES_MAX)
                    .forEach(it -> page.addMessages(it.stored.toBuilder().setDelivery(portableDelivery(it))));
        }
        var exported = ShareReply.Exported.newBuilder()
                .setSnapshotId(id)
                .setPageEnd(after + page.getLanesCount() + page.getMessagesCount())
                .setGroupEnd((long) chunks + snapshot.messages().size());
        if (exported.getPageEnd() >= exported.getGroupEnd()) {
            snapshots.remove(id);
        }
        return reply().setExported(exported.setState(page)).build();
    }

    /** Frees the snapshots of abandoned exports. */
    void expire() {
        snapshots.values().removeIf(reference -> {
            Snapshot snapshot = reference.get();
            return snapshot == null || snapshot.untilMillis() <= context.nowMillis();
        });
    }

    /**
     * Returns the delivery state to export. A lease becomes available again, and a dead letter that is being written
     * becomes failed again, because the other cluster cannot finish either of them.
     */
    private static StoredDelivery.Builder portableDelivery(MessageRange message) {
        if (message.delivery().hasMove()) { // The copy may not have its new record, so it stays in its queue.
            return message.next(Status.AVAILABLE);
        }
        return switch (message.status()) {
            case LEASED ->
                message.next(Status.AVAILABLE).setCount(message.delivery().getCount() - 1);
            case DELAYED -> message.delivery().toBuilder().clearMemberId();
            case FAILED, WRITING ->
                message.next(Status.FAILED).setReason(message.delivery().getReason());
            case AVAILABLE, FINISHED, UNRECOGNIZED -> message.next(Status.AVAILABLE);
        };
    }

    /**
     * Adds the lanes, messages and cursors of the topics in which the group has no start offsets yet. It also replaces
     * the settings of a Kafka group that has none at all, because Kafka's defaults would discard the failed messages.
     */
    static ShareReply restore(ShareGroupState state, SharePortableState backup, ShareLimits limits) {
        Set<Long> consumed = state.cursors.values().stream()
                .filter(it -> it.getPosition() != ShareEffect.UNDECIDED)
                .map(StoredCursor::getTopicId)
                .collect(Collectors.toSet());
        List<StoredCursor> newCursors = backup.getCursorsList().stream()
                .filter(it -> !consumed.contains(it.getTopicId()))
                .toList();
        Map<MessageLocation, StoredShareMessage> newMessages = new LinkedHashMap<>();
        backup.getMessagesList().stream()
                .filter(it -> !consumed.contains(it.getTopicId()))
                .forEach(it -> newMessages.put(MessageLocation.of(it), it));
        // A page can be repeated, and must not add its messages twice.
        state.messages().forEach(tracked -> newMessages.remove(tracked.location()));
        Collection<StoredLaneChunk> newChunks = newChunks(state, backup, consumed);
        // The cost of a chunk is known only once it is added, and the saved group may have been just above its limit.
        boolean lanesAreFull = newChunks.size() + newMessages.size() > 0
                && state.lanes.cost() + state.trackedCount() > limits.groupTrackedMax() + 2 * limits.groupTrackedMin();
        if (newCursors.stream()
                .anyMatch(cursor -> state.lanes
                        .chunksOf(ShareGroupState.keyOf(cursor))
                        .anyMatch(chunk -> chunk.offsets.end() > cursor.getPosition()))) {
            return rejected(new RequestError.InvalidRequest("cursors", "a position is below the end of a lane"));
        }
        long addedCursors = newCursors.stream()
                .filter(it -> !state.cursors.containsKey(ShareGroupState.keyOf(it)))
                .count();
        // Each topic can have a redrive cursor in addition to those of its partitions.
        if (lanesAreFull
                || state.cursors.size() + addedCursors > 2L * limits.partitionsMax()
                || state.trackedCount() + newMessages.size() > limits.groupTrackedMax()) {
            return rejected(new RequestError.PolicyViolation("the share group would have more than "
                    + limits.partitionsMax() + " partitions or " + limits.groupTrackedMax() + " unfinished messages"));
        }
        if (state.settings().kafkaDefaults() && consumed.isEmpty() && state.ranges.isEmpty()) {
            state.write(withSettings(
                    state.header().toBuilder()
                            .clearSettingsOnly()
                            .clearLeftByDelete()
                            .clearOverrides(),
                    backup));
        }
        StoredShareMessages.Builder added = StoredShareMessages.newBuilder();
        long sequence = state.lastSequence();
        for (StoredShareMessage message : newMessages.values()) {
            added.addMessages(message.toBuilder().setSequence(++sequence));
        }
        state.write(ShareGroupState.newRecord().setMessages(added));
        for (StoredLaneChunk chunk : newChunks) {
            var lanes = StoredLanes.newBuilder().addChunks(chunk.toBuilder().setId(state.lanes.lastId() + 1));
            state.write(ShareGroupState.newRecord().setLanes(lanes));
        }
        newCursors.forEach(cursor -> state.write(cursor.toBuilder()));
        boolean keptExisting = !backup.getSettingsMap().equals(state.header().getOverridesMap())
                || backup.getCursorsList().stream()
                        .anyMatch(it -> !it.equals(state.cursors.get(ShareGroupState.keyOf(it))));
        return reply().setImported(ImportStateResponse.newBuilder().setKeptExisting(keptExisting))
                .build();
    }

    /**
     * Returns the chunks of a page that the group does not have yet. A page can be repeated, and an import assigns new
     * ids, so a chunk is recognized by its first offset. That offset cannot have changed, because a lane is not read
     * until its cursor is restored, and later pages for that topic are ignored.
     */
    private static Collection<StoredLaneChunk> newChunks(
            ShareGroupState state, SharePortableState backup, Set<Long> consumed) {
        Map<MessageLocation, StoredLaneChunk> chunks = new LinkedHashMap<>();
        for (StoredLaneChunk chunk : backup.getLanesList()) {
            if (!consumed.contains(chunk.getTopicId())) {
                PartitionKey partition = new PartitionKey(chunk.getTopicId(), chunk.getPartition());
                chunks.put(
                        new MessageLocation(
                                partition, OffsetRuns.decode(chunk.getOffsets()).first()),
                        chunk);
            }
        }
        state.lanes.chunks().forEach(it -> chunks.remove(new MessageLocation(it.lane.partition, it.offsets.first())));
        return chunks.values();
    }
}
