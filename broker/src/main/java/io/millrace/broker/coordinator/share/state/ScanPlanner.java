package io.millrace.broker.coordinator.share.state;

import io.millrace.broker.coordinator.format.StoredCursor;
import io.millrace.broker.coordinator.format.StoredDelivery.Status;
import io.millrace.broker.coordinator.format.StoredShareMessage;
import io.millrace.broker.coordinator.format.StoredShareMessages;
import io.millrace.broker.coordinator.share.state.ShareEffect.Outcome;
import io.millrace.broker.error.ApiError;
import io.millrace.broker.routing.PartitionKey;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongPredicate;
import java.util.stream.Stream;

/**
 * The cursors of one group. It scans a partition while consumers ask for its topic and it has few deliverable messages,
 * which takes it past the messages of blocked keys. Each cursor has at most one scan in flight.
 */
final class ScanPlanner {
    static final int REDRIVE_PARTITION = -1;
    private static final int RECORDS_MAX = 2_000;
    private static final long DEMAND_MILLIS = 30_000;
    private static final long LONG_POLL_MILLIS = 5_000;
    /** Beyond this number of scans, they wait only briefly, because the runtime limits the effects in flight. */
    private static final int LONG_POLLS_MAX = 512;

    private static final long SHORT_POLL_MILLIS = 200;
    static final int SCANS_MAX = 10_000;

    private final ShareGroupState state;
    private final ShareContext context;
    private final Map<Long, ShareEffect.Scan> inFlight = new HashMap<>();
    private final Set<PartitionKey> scanning = new HashSet<>();
    private final Map<Long, Long> demandUntilMillis = new HashMap<>();
    private final Map<PartitionKey, Long> logStarts = new HashMap<>();

    ScanPlanner(ShareGroupState state, ShareContext context) {
        this.state = state;
        this.context = context;
    }

    /** Adds the missing cursors of a topic. Partitions that are added to a known topic are read from their start. */
    Optional<ApiError> subscribe(ShareCommand.SubscribedTopic topic) {
        int known = cursorsOf(topic.id()).size();
        if (topic.partitions() > known
                && state.cursors.size() + topic.partitions() - known > context.limits.partitionsMax()) {
            return Optional.of(new ApiError.InvalidRequest(
                    "topics",
                    "with topic '" + topic.name() + "', the group would have more than "
                            + context.limits.partitionsMax() + " partitions; use several groups"));
        }
        Optional<ApiError> full = context.partitions.check(state.owner(), (long) topic.partitions() - known);
        if (full.isPresent()) {
            return full;
        }
        long start = state.settings.kafkaDefaults() ? ShareEffect.UNDECIDED : state.settings.startPosition();
        for (int partition = known; partition < topic.partitions(); partition++) {
            state.write(StoredCursor.newBuilder()
                    .setTopicId(topic.id())
                    .setPartition(partition)
                    .setPosition(known == 0 ? start : ShareEffect.EARLIEST));
        }
        return Optional.empty();
    }

    private Collection<StoredCursor> cursorsOf(long topicId) {
        return state.cursors
                .subMap(new PartitionKey(topicId, 0), new PartitionKey(topicId, Integer.MAX_VALUE))
                .values();
    }

    boolean hasStartOffsets(long topicId) {
        return cursorsOf(topicId).stream()
                .map(StoredCursor::getPosition)
                .noneMatch(position -> position == ShareEffect.LATEST || position == ShareEffect.BY_DURATION);
    }

    /** As in Kafka, {@code auto.offset.reset} can still change between a member's join and its first fetch. */
    void decideStart(long topicId) {
        cursorsOf(topicId).stream()
                .filter(cursor -> cursor.getPosition() == ShareEffect.UNDECIDED)
                .toList()
                .forEach(cursor -> state.write(cursor.toBuilder().setPosition(state.settings.startPosition())));
    }

    void onDemand(long topicId) {
        decideStart(topicId);
        if (!cursorsOf(topicId).isEmpty()) {
            demandUntilMillis.put(topicId, context.nowMillis + DEMAND_MILLIS);
        }
    }

    void removeDeleted(LongPredicate isDeleted) {
        state.cursors.values().stream()
                .flatMap(cursor -> Stream.of(cursor.getTopicId(), cursor.getDeadLetterTopicId()))
                .filter(id -> id != 0 && isDeleted.test(id))
                .distinct()
                .toList()
                .forEach(id -> state.write(ShareGroupState.newRecord().setTopicDeleted(id)));
        demandUntilMillis.keySet().removeIf(isDeleted::test);
        logStarts.keySet().removeIf(partition -> isDeleted.test(partition.topicId()));
    }

    Optional<ApiError> resolveDeadLetters(ShareCommand.ResolveDeadLetters command) {
        if (cursorsOf(command.topicId()).isEmpty()) {
            return Optional.of(new ApiError.InvalidRequest("topic", "has never been consumed by the group"));
        }
        StoredCursor known = state.cursors.get(new PartitionKey(command.topicId(), REDRIVE_PARTITION));
        StoredCursor.Builder cursor = known != null && known.getDeadLetterTopicId() >= command.deadLetterTopicId()
                ? known.toBuilder()
                : StoredCursor.newBuilder()
                        .setTopicId(command.topicId())
                        .setPartition(REDRIVE_PARTITION)
                        .setDeadLetterTopicId(command.deadLetterTopicId());
        if (cursor.getDeadLetterTopicId() == command.deadLetterTopicId()
                && command.endOffset() > cursor.getResolvedOffset()) {
            if (command.redrive() && cursor.getPosition() >= cursor.getEndOffset()) {
                cursor.setPosition(cursor.getResolvedOffset());
            } else if (command.redrive() && cursor.getResolvedOffset() > cursor.getEndOffset()) {
                return Optional.of(new ApiError.PolicyViolation(
                        "a redrive from before the last purge is in progress; let the group consume it, and retry"));
            }
            cursor.setResolvedOffset(command.endOffset())
                    .setEndOffset(command.redrive() ? command.endOffset() : cursor.getEndOffset());
        }
        state.write(cursor); // also without a change, so that a deposed coordinator cannot confirm it
        return Optional.empty();
    }

    /** Returns how many more messages the group may track. */
    private int capacity() {
        ShareLimits limits = context.limits;
        int own = state.messages.size();
        return Math.max(limits.groupTrackedMin() - own, Math.min(limits.groupTrackedMax() - own, (int)
                context.tracked.available(state.owner())));
    }

    int inFlightCount() {
        return inFlight.size();
    }

    void startScans() {
        long inFlightMax = inFlight.size() + context.scans.available(state.owner());
        int stock = Math.max(1, context.limits.readAhead() / Math.max(1, state.cursors.size()));
        // A nearly full group would read a whole batch for each message that it finishes.
        boolean hasCapacity = capacity() * 2 >= context.limits.groupTrackedMin()
                && state.index().deadLetterBacklog() < context.limits.inFlightMax() / 4;
        state.cursors.forEach((key, cursor) -> {
            if (!scanning.contains(key)
                    && cursor.getPosition() != ShareEffect.UNDECIDED
                    && inFlight.size() < inFlightMax
                    && context.scansInFlight < SCANS_MAX
                    && (cursor.getPosition() < 0 || (hasCapacity && needsMessages(key, cursor, stock)))) {
                boolean isRedrive = key.partition() == REDRIVE_PARTITION;
                ShareEffect.Scan scan = new ShareEffect.Scan(
                        state.name,
                        ++context.lastEffectId,
                        sourceOf(cursor),
                        cursor.getPosition(),
                        isRedrive ? key.topicId() : 0,
                        isRedrive ? "" : state.settings.filter(),
                        Math.min(RECORDS_MAX, Math.max(stock, context.limits.groupTrackedMin())),
                        ++context.scansInFlight <= LONG_POLLS_MAX ? LONG_POLL_MILLIS : SHORT_POLL_MILLIS,
                        state.consumer(),
                        !isRedrive && cursor.getPosition() >= 0 && !hasDemand(key),
                        isRedrive || state.settings.readCommitted(),
                        Math.max(0, context.nowMillis - state.settings.startAgeMillis()));
                inFlight.put(scan.id(), scan);
                scanning.add(key);
                context.effects.add(scan);
            }
        });
    }

    private static PartitionKey sourceOf(StoredCursor cursor) {
        return cursor.getPartition() == REDRIVE_PARTITION
                ? new PartitionKey(cursor.getDeadLetterTopicId(), 0)
                : ShareGroupState.keyOf(cursor);
    }

    private boolean needsMessages(PartitionKey key, StoredCursor cursor, int stock) {
        var deliverable = state.index().deliverable;
        if (key.partition() == REDRIVE_PARTITION) {
            return cursor.getPosition() < cursor.getEndOffset()
                    && deliverable.values().stream().mapToInt(Set::size).sum() < 3 * context.limits.readAhead();
        }
        return (state.settings.ttlMillis() > 0 || hasDemand(key))
                && deliverable
                                .getOrDefault(key, Collections.emptyNavigableSet())
                                .size()
                        < stock;
    }

    private boolean hasDemand(PartitionKey key) {
        return demandUntilMillis.getOrDefault(key.topicId(), 0L) > context.nowMillis;
    }

    private static PartitionKey cursorKeyOf(ShareEffect.Scan scan) {
        return scan.redrivenTopicId() != 0
                ? new PartitionKey(scan.redrivenTopicId(), REDRIVE_PARTITION)
                : scan.partition();
    }

    void cancel(long effectId) {
        Optional.ofNullable(inFlight.remove(effectId)).ifPresent(scan -> scanning.remove(cursorKeyOf(scan)));
    }

    void onScanned(ShareCommand.Scanned result) {
        ShareEffect.Scan scan = inFlight.remove(result.effectId());
        if (scan == null) {
            return; // the scan of a deleted group with the same name
        }
        boolean isRedrive = scan.redrivenTopicId() != 0;
        PartitionKey key = cursorKeyOf(scan);
        scanning.remove(key);
        StoredCursor cursor = state.cursors.get(key);
        if (cursor == null
                || !sourceOf(cursor).equals(scan.partition())
                || (!isRedrive && scan.readCommitted() != state.settings.readCommitted())
                || (!isRedrive && !scan.filter().equals(state.settings.filter()))) {
            return;
        }
        long next = track(
                result.messages(),
                isRedrive ? Math.min(result.nextOffset(), cursor.getEndOffset()) : result.nextOffset());
        if (next > cursor.getPosition()) {
            state.write(cursor.toBuilder().setPosition(next));
        }
        if (!isRedrive && scan.offset() >= 0 && result.logStartOffset() > scan.offset()) {
            state.countFinished(key, Outcome.LOST, Math.min(next, result.logStartOffset()) - scan.offset());
        }
        dropDeletedRecords(scan.partition(), result.logStartOffset());
    }

    /** Tracks the messages below an offset as far as the limits allow, and returns the next offset to scan. */
    private long track(List<ShareCommand.ScannedMessage> found, long endOffset) {
        StoredShareMessages.Builder added = StoredShareMessages.newBuilder();
        long sequence = state.messages.isEmpty() ? 0 : state.messages.lastKey();
        long next = endOffset;
        int capacity = capacity();
        for (ShareCommand.ScannedMessage message : found) {
            MessageLocation location = message.location();
            if (location.payloadOffset() >= endOffset || added.getMessagesCount() >= capacity) {
                next = Math.min(endOffset, location.payloadOffset());
                break;
            }
            boolean startsNow = location.redriven() || message.timestampMillis() < 0;
            added.addMessages(StoredShareMessage.newBuilder()
                    .setSequence(++sequence)
                    .setTopicId(location.partition().topicId())
                    .setPartition(location.partition().partition())
                    .setOffset(location.offset())
                    .setDeadLetterTopicId(location.deadLetterTopicId())
                    .setDeadLetterOffset(location.deadLetterOffset())
                    .setKeyHash(message.keyHash())
                    .setTimestampMillis(
                            startsNow ? context.nowMillis : Math.min(context.nowMillis, message.timestampMillis()))
                    .setSizeBytes(message.sizeBytes()));
        }
        if (added.getMessagesCount() > 0) {
            state.write(ShareGroupState.newRecord().setMessages(added));
        }
        return next;
    }

    /** Finishes the waiting messages that retention has overtaken. A leased one can still be acknowledged. */
    private void dropDeletedRecords(PartitionKey partition, long logStartOffset) {
        if (logStartOffset > logStarts.getOrDefault(partition, 0L)) {
            logStarts.put(partition, logStartOffset);
            state.finish(
                    state.messages.values().stream()
                            .filter(message ->
                                    message.status() == Status.AVAILABLE || message.status() == Status.DELAYED)
                            .filter(message -> message.location().payloadOffset() < logStartOffset
                                    && message.location().payloadPartition().equals(partition))
                            .toList(),
                    Outcome.LOST);
        }
    }
}
