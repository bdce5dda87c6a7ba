package io.millrace.coordinator.share.scan;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.format.StoredLaneChunk;
import io.millrace.coordinator.format.StoredLanes;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.format.StoredShareMessages;
import io.millrace.coordinator.share.lane.Lane;
import io.millrace.coordinator.share.lane.OffsetMerge;
import io.millrace.coordinator.share.lane.OffsetRuns;
import io.millrace.coordinator.share.protocol.ShareEffect.Outcome;
import io.millrace.coordinator.share.state.MessageRange;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.coordinator.share.state.UnfinishedOffsets;
import io.millrace.protocol.PartitionKey;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The removal of chosen waiting messages of one partition from the deliveries of a group, wherever the group keeps
 * them. A message that has a destination is then tracked as FAILED, which here only means that it waits for a write.
 * A message without one is purged.
 *
 * <p>If a message is beyond the cursor, the cursor jumps past it, and the offsets in between go to the unsorted lane.
 * They take about a byte each, and are delivered in their order before the cursor continues.
 */
public final class Withdrawal {
    private final ShareGroupState state;
    private final ShareContext context;
    private final UnfinishedOffsets unfinished;
    private final PartitionKey partition;
    private final NavigableMap<Long, StoredShareMessage> messages = new TreeMap<>();

    /** The offsets that the cursor jumps over. */
    private final OffsetRuns passed = new OffsetRuns();

    /** @param chosen not empty, and all {@link UnfinishedOffsets.Stage#WAITING} */
    public Withdrawal(
            ShareGroupState state,
            ShareContext context,
            UnfinishedOffsets unfinished,
            List<StoredShareMessage> chosen,
            long logStartOffset) {
        this.state = state;
        this.context = context;
        this.unfinished = unfinished;
        this.partition = unfinished.partition;
        chosen.forEach(message -> messages.put(message.getOffset(), message));
        long from = unfinished.position < 0 ? logStartOffset : unfinished.position;
        if (from < messages.lastKey()) {
            RangeSet<Long> between = TreeRangeSet.create(List.of(Range.closedOpen(from, messages.lastKey())));
            messages.keySet().forEach(offset -> between.remove(Range.closedOpen(offset, offset + 1)));
            context.gaps()
                    .apply(partition)
                    .ranges()
                    .forEach(gap -> between.remove(Range.closedOpen(gap.from(), gap.until())));
            between.asRanges().forEach(run -> passed.add(run.lowerEndpoint(), run.upperEndpoint()));
        }
    }

    /** Returns why the group cannot keep the offsets that its cursor would jump over, or empty if it can. */
    public Optional<String> refusal() {
        if (passed.count() == 0) {
            return Optional.empty();
        } else if (!state.settings().filter().isEmpty()) { // A rescan would deliver what the filter excludes.
            return Optional.of("cannot leave other messages in " + state.name
                    + ", because its share group has a filter; reset the filter, or take all messages");
        } else if (state.lanes.cost() > new MemoryBudget(state, context).limit) {
            return Optional.of("cannot leave more messages in " + state.name
                    + ", because its share group has no memory for them; redrive or purge the older ones first");
        }
        return Optional.empty();
    }

    public void run(ScanPlanner scans) {
        failTracked();
        unfinished.inLanes.entrySet().stream()
                .filter(entry -> messages.containsKey(entry.getKey()))
                .map(entry -> entry.getValue().id())
                .distinct()
                .toList()
                .forEach(this::removeFromChunk);
        if (messages.lastKey() >= unfinished.position) {
            appendToUnsortedLane();
            scans.jump(partition, messages.lastKey() + 1);
        }
        trackOthers();
        state.count(
                Outcome.DISCARDED,
                messages.values().stream()
                        .filter(it -> !it.getDelivery().hasMove())
                        .count());
    }

    private void failTracked() {
        List<MessageRange> ranges =
                unfinished.tracked.values().stream().distinct().toList();
        List<MessageRange> singles = state.select(ranges, it -> messages.containsKey(it.getOffset())).stream()
                .flatMap(range -> state.split(range, _ -> true).stream())
                .toList();
        for (MessageRange single : singles) {
            StoredDelivery chosen =
                    messages.ceilingEntry(single.stored.getOffset()).getValue().getDelivery();
            if (chosen.hasMove()) {
                state.transition(List.of(single), it -> it.next(Status.FAILED).setMove(chosen.getMove()));
            } else {
                state.untrack(List.of(single));
            }
        }
    }

    private void removeFromChunk(long id) {
        Lane.Chunk chunk = state.lanes.chunk(id);
        Lane lane = chunk.lane;
        StoredLaneChunk stored = chunk.toStored();
        OffsetRuns rest = chunk.offsets.without(messages.navigableKeySet());
        StoredLanes.Builder change = StoredLanes.newBuilder();
        if (rest.count() > 0) {
            change.addChunks(stored.toBuilder().setOffsets(rest.encode()).clearOrderedMessages());
        } else {
            change.addTrimsBuilder().setId(id).setFirstOffset(chunk.offsets.end());
        }
        state.write(ShareGroupState.newRecord().setLanes(change));
        if (rest.count() == 0 && stored.getKeyFingerprintsCount() > 0) {
            // The table knows only the newest chunk with each fingerprint, and must now find the older ones.
            StoredLanes.Builder older = StoredLanes.newBuilder();
            lane.chunks().stream().filter(it -> it.id() < id).forEach(it -> older.addChunks(it.toStored()));
            state.write(ShareGroupState.newRecord().setLanes(older));
        }
        state.lanes.mark(partition, lane.id);
    }

    private void appendToUnsortedLane() {
        if (passed.count() == 0) {
            return;
        }
        OffsetMerge merge = new OffsetMerge();
        merge.add(passed, messages.firstEntry().getValue().getTimestampMillis());
        StoredLanes.Builder change = StoredLanes.newBuilder();
        Lane lane = state.lanes.find(partition, Lane.Id.UNSORTED);
        if (lane != null) {
            Lane.Chunk tail = lane.chunks().getLast();
            merge.add(tail.offsets, tail.timestampMillis);
            change.addTrimsBuilder().setId(tail.id()).setFirstOffset(tail.offsets.end());
        }
        long id = state.lanes.lastId();
        for (StoredLaneChunk.Builder chunk : merge.toChunks()) {
            change.addChunks(chunk.setId(++id)
                    .setKind(StoredLaneChunk.Kind.UNSORTED)
                    .setTopicId(partition.topicId())
                    .setPartition(partition.partition()));
        }
        state.write(ShareGroupState.newRecord().setLanes(change));
    }

    private void trackOthers() {
        StoredShareMessages.Builder added = StoredShareMessages.newBuilder();
        long sequence = state.lastSequence();
        for (StoredShareMessage message : messages.values()) {
            if (message.getDelivery().hasMove() && !unfinished.tracked.containsKey(message.getOffset())) {
                added.addMessages(message.toBuilder()
                        .setSequence(++sequence)
                        .setDelivery(message.getDelivery().toBuilder().setStatus(Status.FAILED)));
            }
        }
        if (added.getMessagesCount() > 0) {
            state.write(ShareGroupState.newRecord().setMessages(added));
        }
    }
}
