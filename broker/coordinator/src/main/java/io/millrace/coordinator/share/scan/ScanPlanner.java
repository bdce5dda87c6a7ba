package io.millrace.coordinator.share.scan;

import static io.millrace.coordinator.share.protocol.ShareMessages.rejected;
import static io.millrace.coordinator.share.protocol.ShareMessages.reply;

import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.format.StoredPurges;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.format.StoredShareReset;
import io.millrace.coordinator.share.lane.Lane;
import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareEffect.Outcome;
import io.millrace.coordinator.share.protocol.ShareLimits;
import io.millrace.coordinator.share.protocol.ShareMessages;
import io.millrace.coordinator.share.protocol.ShareResult;
import io.millrace.coordinator.share.state.GroupMemory;
import io.millrace.coordinator.share.state.MessageIndex;
import io.millrace.coordinator.share.state.MessageRange;
import io.millrace.coordinator.share.state.SafeDefaults;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.errors.ApiError;
import io.millrace.errors.RequestError;
import io.millrace.errors.TopicError;
import io.millrace.protocol.PartitionKey;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The planner of a group's scans, which move its cursors. It scans a partition while consumers ask for its topic and
 * the partition has few deliverable messages. Messages behind a blocked key are not deliverable, so the cursor
 * continues past them until it can fill the next requests. With priorities or fairness keys, it scans to the end of the
 * log. Each cursor has at most one current scan.
 *
 * <p>A topic's <i>redrive cursor</i> scans its dead-letter topic, and has three offsets there. An operator has redriven
 * or purged all dead letters below the <i>resolved offset</i>. The redriven ones from the <i>position</i> up to the
 * <i>end offset</i> have not been scanned yet.
 */
public final class ScanPlanner {
    static final int RECORDS_MAX = 2_000;
    /**
     * The runtime limits how many effects run at once, but exempts long polls. A long poll that finds a backlog does
     * use memory. When this many scans are in flight, a new scan is therefore a long poll only if its partition was
     * idle.
     */
    private static final int UNLIMITED_SCANS_MAX = 512;

    private static final long SHORT_POLL_MILLIS = 200;

    private static final ApiError NEVER_CONSUMED =
            new RequestError.InvalidRequest("topic", "has never been consumed by the group");

    private final ShareGroupState state;
    private final ShareContext context;
    private final LanePlanner lanePlanner;
    private final DeliveryDelay delay;
    public final FailedExpressions failedExpressions = new FailedExpressions();

    /** The scans by effect id. They are not stored, because a new coordinator scans again from the cursors. */
    private final Map<Long, ShareEffect.Scan> inFlight = new HashMap<>();

    /** The id of each cursor's current scan. Other scans in flight are from before a reset, and are ignored. */
    private final Map<PartitionKey, Long> currentScanIds = new HashMap<>();

    /** The highest log start offsets seen. The search for deleted records runs only when one of them rises. */
    private final Map<PartitionKey, Long> logStarts = new HashMap<>();

    /** The cursors whose last scan found the end of the partition. */
    private final Set<PartitionKey> idle = new HashSet<>();
    /**
     * The cursors that cannot advance, because their next message must join a lane and there is no memory for that.
     * They are not scanned until that may have changed, because the scan would stop at the same message.
     */
    private final Set<PartitionKey> awaitsLane = new HashSet<>();

    public ScanPlanner(ShareGroupState state, ShareContext context, LanePlanner lanePlanner) {
        this.lanePlanner = lanePlanner;
        this.state = state;
        this.context = context;
        this.delay = new DeliveryDelay(state.name, context);
    }

    /** Adds the missing cursors of a topic. Partitions that are added to a known topic are read from their start. */
    public Optional<ApiError> subscribe(ShareCommand.SubscribedTopic topic) {
        int known = cursorsOf(topic.getId()).size();
        Optional<ApiError> full = checkNewCursors(topic, topic.getPartitions() - known);
        if (full.isPresent()) {
            // The group keeps consuming its known partitions. A later heartbeat adds the new ones, from their start.
            return known > 0 && checkMemory(topic.getPartitions() - known).isPresent() ? Optional.empty() : full;
        }
        long start = state.settings().kafkaDefaults()
                ? ShareEffect.UNDECIDED
                : state.settings().startPosition();
        for (int partition = known; partition < topic.getPartitions(); partition++) {
            state.write(StoredCursor.newBuilder()
                    .setTopicId(topic.getId())
                    .setPartition(partition)
                    .setPosition(known == 0 ? start : ShareEffect.EARLIEST));
        }
        return Optional.empty();
    }

    private Optional<ApiError> checkNewCursors(ShareCommand.SubscribedTopic topic, int count) {
        if (count > 0 && state.cursors.size() + count > context.limits.partitionsMax()) {
            return Optional.of(new RequestError.InvalidRequest(
                    "topics",
                    "with topic '" + topic.getName() + "', the group would have more than "
                            + context.limits.partitionsMax() + " partitions; use several groups"));
        }
        return checkMemory(count);
    }

    private Optional<ApiError> checkMemory(int newCursors) {
        state.chargeMemory(); // The same heartbeat may have added the cursors of other topics.
        return state.memory.check(GroupMemory.Part.PARTITIONS, newCursors * GroupMemory.PARTITION_BYTES);
    }

    /** Checks all topics before it writes its one record, so that a rejected reset changes nothing. */
    public ShareReply reset(ShareCommand.Reset command, LongPredicate isDeleted) {
        StoredShareReset.Builder reset = StoredShareReset.newBuilder();
        int added = 0;
        for (ShareCommand.StartOffsets start : command.getStartsList()) {
            ShareCommand.SubscribedTopic topic = start.getTopic();
            added +=
                    Math.max(0, topic.getPartitions() - cursorsOf(topic.getId()).size());
            Optional<ApiError> error = checkResettable(topic, added, isDeleted);
            if (error.isPresent()) {
                return rejected(error.get());
            }
            addCursors(start, reset);
        }
        Set<Long> removed = new TreeSet<>(command.getRemovedTopicIdsList());
        removed.removeIf(id -> cursorsOf(id).isEmpty());
        write(reset.addAllRemovedTopicIds(removed));
        state.demand.removeTopics(topicId -> true);
        logStarts.clear();
        return reply().setWasReset(ShareReply.WasReset.newBuilder().addAllRemovedTopicIds(removed))
                .build();
    }

    /**
     * Resets a topic to its end offsets, and cancels its redrives. Consumers may have finished later messages since the
     * sender has read those offsets. A cursor therefore never moves back, or they would get those messages again.
     */
    public ShareReply purge(ShareCommand.StartOffsets ends, LongPredicate isDeleted) {
        long topicId = ends.getTopic().getId();
        int added = ends.getTopic().getPartitions() - cursorsOf(topicId).size();
        Optional<ApiError> error = checkResettable(ends.getTopic(), Math.max(0, added), isDeleted);
        if (error.isPresent()) {
            return rejected(error.get());
        }
        ShareCommand.StartOffsets.Builder starts = ends.toBuilder();
        for (StoredCursor cursor : cursorsOf(topicId)) {
            if (ends.getOffsetsOrDefault(cursor.getPartition(), Long.MAX_VALUE) < cursor.getPosition()) {
                starts.putOffsets(cursor.getPartition(), cursor.getPosition());
            }
        }
        StoredShareReset.Builder reset = StoredShareReset.newBuilder();
        addCursors(starts.build(), reset);
        addPurgedOffsets(reset);
        StoredCursor redrive = state.cursors.get(new PartitionKey(topicId, ShareEffect.REDRIVE_PARTITION));
        if (redrive != null) {
            reset.addCursors(pruned(redrive.toBuilder().setPosition(redrive.getEndOffset()))
                    .setPurges(StoredPurges.getDefaultInstance())); // A trace only needs to know that there was one.
        }
        write(reset);
        return ShareMessages.DONE;
    }

    private void addPurgedOffsets(StoredShareReset.Builder purge) {
        Map<PartitionKey, List<MessageRange>> tracked =
                state.ranges.stream().collect(Collectors.groupingBy(MessageRange::source));
        for (StoredCursor.Builder cursor : purge.getCursorsBuilderList()) {
            PartitionKey key = new PartitionKey(cursor.getTopicId(), cursor.getPartition());
            long position = state.cursors
                    .getOrDefault(key, StoredCursor.getDefaultInstance())
                    .getPosition();
            cursor.setPurges(new PurgedOffsets(cursor.getPurges())
                    .addUnfinished(state, key, tracked.getOrDefault(key, List.of()), position, cursor.getPosition())
                    .toStored());
        }
    }

    private Optional<ApiError> checkResettable(
            ShareCommand.SubscribedTopic topic, int newCursors, LongPredicate isDeleted) {
        return isDeleted.test(topic.getId())
                ? Optional.of(new TopicError.UnknownTopic(topic.getName()))
                : checkNewCursors(topic, newCursors);
    }

    private void write(StoredShareReset.Builder reset) {
        state.write(ShareGroupState.newRecord().setReset(reset));
        // A scan in flight began at the old position. Its result would move the cursor and undo the reset.
        reset.getCursorsList().forEach(cursor -> currentScanIds.remove(ShareGroupState.keyOf(cursor)));
        currentScanIds.keySet().retainAll(state.cursors.keySet());
        failedExpressions.unblock(_ -> true); // The next scans report the partitions that still wait.
    }

    /** Adds the topic's missing cursors too, because {@link #subscribe} expects them to have no gaps. */
    private void addCursors(ShareCommand.StartOffsets start, StoredShareReset.Builder reset) {
        long topicId = start.getTopic().getId();
        long unnamed = cursorsOf(topicId).isEmpty() ? ShareEffect.UNDECIDED : ShareEffect.EARLIEST;
        for (int partition = 0; partition < start.getTopic().getPartitions(); partition++) {
            StoredCursor known = state.cursors.get(new PartitionKey(topicId, partition));
            StoredCursor.Builder cursor = known != null
                    ? known.toBuilder()
                    : StoredCursor.newBuilder().setTopicId(topicId).setPartition(partition);
            Long offset = start.getOffsetsMap().get(partition);
            if (offset != null) {
                if (cursor.hasPurges()) {
                    cursor.setPurges(new PurgedOffsets(cursor.getPurges())
                            .removeFrom(offset)
                            .toStored());
                }
                reset.addCursors(cursor.setPosition(offset < 0 ? ShareEffect.UNDECIDED : offset)
                        .setSkippedEnd(0));
            } else if (known == null) {
                reset.addCursors(cursor.setPosition(unnamed));
            }
        }
    }

    /** Returns the cursors of a topic's partitions, without its redrive cursor. */
    private Collection<StoredCursor> cursorsOf(long topicId) {
        return state.cursors
                .subMap(new PartitionKey(topicId, 0), new PartitionKey(topicId, Integer.MAX_VALUE))
                .values();
    }

    /**
     * Returns false while a cursor of the topic still has to look up its start at the end of the log or by a duration.
     * The result of such a lookup depends on when it runs, so a member's join waits for it. Otherwise, a record that
     * the application produces after subscribing could be written before the lookup, and would never be delivered.
     */
    public boolean hasStartOffsets(long topicId) {
        return cursorsOf(topicId).stream()
                .map(StoredCursor::getPosition)
                .noneMatch(position -> position == ShareEffect.LATEST || position == ShareEffect.BY_DURATION);
    }

    /**
     * Gives the undecided cursors of a topic the start position from the settings. For a Kafka consumer, this happens
     * at its first fetch, because Kafka lets {@code auto.offset.reset} change between the join and that fetch.
     */
    public void decideStart(long topicId) {
        decideStart(topicId, state.settings().startPosition());
    }

    public void decideStart(long topicId, long position) {
        cursorsOf(topicId).stream()
                .filter(cursor -> cursor.getPosition() == ShareEffect.UNDECIDED)
                .toList()
                .forEach(cursor -> state.write(cursor.toBuilder().setPosition(position)));
    }

    public void onDemand(long topicId) {
        decideStart(topicId);
        keepScanning(topicId);
    }

    public void keepScanning(long topicId) {
        if (!cursorsOf(topicId).isEmpty()) {
            state.demand.renew(topicId);
        }
    }

    public void removeDeleted(LongPredicate isDeleted) {
        Stream<Long> ofCursors = state.cursors.values().stream()
                .flatMap(cursor -> Stream.of(cursor.getTopicId(), cursor.getDeadLetterTopicId()));
        // An interrupted restore leaves lanes without cursors.
        Stream.concat(ofCursors, state.lanes.partitions().stream().map(PartitionKey::topicId))
                .filter(id -> id != 0 && isDeleted.test(id))
                .distinct()
                .toList()
                .forEach(id -> state.write(ShareGroupState.newRecord().setTopicDeleted(id)));
        delay.removeDeleted(isDeleted);
        failedExpressions.unblock(partition -> isDeleted.test(partition.topicId()));
        state.demand.removeTopics(isDeleted);
        logStarts.keySet().removeIf(partition -> isDeleted.test(partition.topicId()));
        idle.removeIf(partition -> isDeleted.test(partition.topicId()));
    }

    /** Finishes the messages below an offset that are in lanes or have not been scanned, because they have expired. */
    public void skipExpired(PartitionKey key, long firstUnexpired) {
        while (lanePlanner.dropBelow(key, firstUnexpired)) {} // Each call writes one record of a bounded size.
        StoredCursor cursor = state.cursors.get(key);
        long position = cursor == null ? ShareEffect.UNDECIDED : cursor.getPosition();
        if (cursor != null && position < firstUnexpired && (position >= 0 || position == ShareEffect.EARLIEST)) {
            jump(key, firstUnexpired);
            long skipped = position < 0 ? 0 : context.gaps().apply(key).countOffsets(position, firstUnexpired);
            state.countFinished(key, Outcome.LOST, skipped);
        }
    }

    /** Moves a cursor forward without a scan. The result of a scan in flight would move it back, and is ignored. */
    void jump(PartitionKey key, long position) {
        state.write(Objects.requireNonNull(state.cursors.get(key)).toBuilder().setPosition(position));
        currentScanIds.remove(key);
    }

    /** Redrives or purges all unresolved dead letters of a topic below an offset. */
    public ShareReply resolveDeadLetters(ShareCommand.ResolveDeadLetters command) {
        if (cursorsOf(command.getTopicId()).isEmpty()) {
            return rejected(NEVER_CONSUMED);
        }
        StoredCursor.Builder cursor = redriveCursor(command.getTopicId(), command.getDeadLetterTopicId());
        if (cursor.getDeadLetterTopicId() == command.getDeadLetterTopicId()
                && command.getEndOffset() > cursor.getResolvedOffset()) {
            if (command.getRedrive() && cursor.getPosition() >= cursor.getEndOffset()) {
                cursor.setPosition(cursor.getResolvedOffset());
            } else if (command.getRedrive() && cursor.getResolvedOffset() > cursor.getEndOffset()) {
                // A cursor has one range. Extending it would also redrive the purged dead letters in between.
                return rejected(new RequestError.PolicyViolation(
                        "a redrive from before the last purge is in progress; let the group consume it, and retry"));
            }
            cursor.setResolvedOffset(command.getEndOffset())
                    .setEndOffset(command.getRedrive() ? command.getEndOffset() : cursor.getEndOffset());
            if (!command.getRedrive()) {
                cursor.setPurges(StoredPurges.getDefaultInstance()); // A trace needs to know that there was one.
            }
        }
        state.write(pruned(cursor)); // also without a change, so that a deposed coordinator cannot confirm it
        return ShareMessages.DONE;
    }

    /** Returns the cursor for this dead-letter topic, or for a newer one that has replaced it. */
    private StoredCursor.Builder redriveCursor(long topicId, long deadLetterTopicId) {
        StoredCursor known = state.cursors.get(new PartitionKey(topicId, ShareEffect.REDRIVE_PARTITION));
        return known != null && known.getDeadLetterTopicId() >= deadLetterTopicId
                ? known.toBuilder()
                : StoredCursor.newBuilder()
                        .setTopicId(topicId)
                        .setPartition(ShareEffect.REDRIVE_PARTITION)
                        .setDeadLetterTopicId(deadLetterTopicId);
    }

    public ShareReply redriveOne(StoredShareMessage letter, LongPredicate isDeleted) {
        MessageLocation at = MessageLocation.of(letter);
        long offset = at.deadLetterOffset();
        StoredCursor.Builder cursor = redriveCursor(at.partition().topicId(), at.deadLetterTopicId());
        int remembered = state.cursors.values().stream()
                .mapToInt(StoredCursor::getRedrivenOffsetsCount)
                .sum();
        if (cursorsOf(cursor.getTopicId()).isEmpty()) {
            return rejected(NEVER_CONSUMED);
        } else if (isDeleted.test(at.deadLetterTopicId()) || cursor.getDeadLetterTopicId() != at.deadLetterTopicId()) {
            return rejected(new RequestError.InvalidRequest("topic", "its dead-letter topic was deleted"));
        } else if (offset < cursor.getResolvedOffset()
                || cursor.getRedrivenOffsetsList().contains(offset)) {
            return rejected(new RequestError.InvalidRequest(
                    "offset", "dead letter " + offset + " was already redriven or purged"));
        } else if (remembered >= ShareLimits.SINGLE_REDRIVES_MAX) {
            return rejected(new RequestError.PolicyViolation("the group has redriven " + remembered
                    + " dead letters individually, which is the limit; redrive or purge all remaining ones"));
        } else if (new MemoryBudget(state, context).capacity() < 1) {
            return rejected(new RequestError.PolicyViolation("the group has " + state.trackedCount()
                    + " unfinished messages, which is its limit; let it consume some, and retry"));
        }
        track(List.of(letter), offset + 1);
        state.write(cursor.addRedrivenOffsets(offset));
        return ShareMessages.DONE;
    }

    /** Forgets the individually redriven offsets that no scan will reach. */
    private static StoredCursor.Builder pruned(StoredCursor.Builder cursor) {
        List<Long> ahead = cursor.getRedrivenOffsetsList().stream()
                .filter(offset -> offset >= cursor.getResolvedOffset()
                        || (offset >= cursor.getPosition() && offset < cursor.getEndOffset()))
                .toList();
        return cursor.clearRedrivenOffsets().addAllRedrivenOffsets(ahead);
    }

    /**
     * Returns whether a scan in flight may find messages of a topic that exist already.
     *
     * @param endOffsets where each partition ended at the time in question
     */
    public boolean isCatchingUp(long topicId, Map<Integer, Long> endOffsets) {
        return inFlight.values().stream()
                .filter(scan -> cursorKeyOf(scan).topicId() == topicId)
                .anyMatch(scan -> scan.redrivenTopicId() != 0
                        || !scan.offsets().isEmpty()
                        || scan.offset()
                                < endOffsets.getOrDefault(scan.partition().partition(), 0L));
    }

    /** Returns when the delay of a FIFO queue lets a cursor continue, or {@link Long#MAX_VALUE}. */
    public long nextDeadlineMillis() {
        return delay.nextDeadlineMillis();
    }

    public int inFlightCount() {
        return inFlight.size();
    }

    /** Starts the scans that are needed. The lookup of a start offset tracks nothing, so a full group does it too. */
    public void startScans() {
        long inFlightMax = inFlight.size() + context.scans.available(state.owner());
        MemoryBudget budget = new MemoryBudget(state, context);
        int partitionReadAhead = budget.partitionReadAhead();
        boolean hasCapacity =
                budget.isWorthReading() && state.index().deadLetterBacklog() < context.limits.inFlightMax() / 4;
        awaitsLane.removeIf(key -> budget.cursorsMayFillLanes()
                || state.lanes.of(key).isEmpty()
                || state.lanes.hasReadable(key, context.nowMillis()));
        lanePlanner.startRoundIfNeeded(budget);
        for (PartitionKey key : state.lanes.partitions()) {
            // A restore adds the lanes before their cursor.
            StoredCursor cursor = state.cursors.get(key);
            if (hasCapacity
                    && cursor != null
                    && cursor.getPosition() >= 0
                    && budget.isWanted(key)
                    && inFlight.size() < inFlightMax
                    && context.scansInFlight() < ShareLimits.SCANS_MAX) {
                lanePlanner.plan(key, budget, !hasDemand(key)).ifPresent(this::start);
            }
        }
        state.cursors.forEach((key, cursor) -> {
            if (!currentScanIds.containsKey(key)
                    && cursor.getPosition() != ShareEffect.UNDECIDED
                    && inFlight.size() < inFlightMax
                    && context.scansInFlight() < ShareLimits.SCANS_MAX
                    && (cursor.getPosition() < 0 || (hasCapacity && needsMessages(key, cursor, budget)))) {
                boolean isRedrive = key.partition() == ShareEffect.REDRIVE_PARTITION;
                int wanted = isRedrive || !state.settings().filter().isEmpty()
                        ? 2 * partitionReadAhead
                        : Math.min(2 * partitionReadAhead, budget.capacity());
                boolean wasIdle = idle.remove(key);
                boolean isLongPoll = context.scansInFlight() < UNLIMITED_SCANS_MAX || wasIdle;
                ShareEffect.Scan scan = new ShareEffect.Scan(
                        state.name,
                        context.nextEffectId(),
                        sourceOf(cursor),
                        cursor.getPosition(),
                        isRedrive ? key.topicId() : 0,
                        isRedrive ? "" : state.settings().filter(),
                        Math.min(Math.min(RECORDS_MAX, delay.recordsMax(key)), Math.max(wanted, budget.trackedMin)),
                        isLongPoll ? ShareEffect.LONG_POLL_MILLIS : SHORT_POLL_MILLIS,
                        state.consumer(),
                        !isRedrive && cursor.getPosition() >= 0 && !hasDemand(key),
                        isRedrive || state.settings().readCommitted(),
                        Math.max(0, context.nowMillis() - state.settings().startAgeMillis()),
                        state.settings().classification(),
                        state.expressionAuthors(),
                        List.of());
                currentScanIds.put(key, scan.id());
                start(scan);
            }
        });
    }

    private void start(ShareEffect.Scan scan) {
        context.onScanStarted();
        inFlight.put(scan.id(), scan);
        context.effects.add(scan);
    }

    private static PartitionKey sourceOf(StoredCursor cursor) {
        return cursor.getPartition() == ShareEffect.REDRIVE_PARTITION
                ? new PartitionKey(cursor.getDeadLetterTopicId(), 0)
                : ShareGroupState.keyOf(cursor);
    }

    private boolean needsMessages(PartitionKey key, StoredCursor cursor, MemoryBudget budget) {
        MessageIndex index = state.index();
        if (key.partition() == ShareEffect.REDRIVE_PARTITION) {
            // With many flows, the group can always have many deliverable messages, and the redrive would never start.
            // Such a group therefore counts only its redriven messages.
            return cursor.getPosition() < cursor.getEndOffset()
                    && (!state.settings().classifies()
                            ? index.flows.deliverableCount() < 3 * context.limits.readAhead()
                            : index.redrivenCount() < context.limits.readAhead());
        }
        return budget.needsNewMessages(key)
                && !hasUnsortedLane(key)
                && !delay.holds(key, cursor.getPosition())
                && !awaitsLane.contains(key);
    }

    private boolean hasDemand(PartitionKey key) {
        return state.demand.includes(key.topicId());
    }

    /** Returns whether a cursor must wait, because it would overtake the messages that the group has given back. */
    private boolean hasUnsortedLane(PartitionKey key) {
        return state.lanes.find(key, Lane.Id.UNSORTED) != null;
    }

    private static PartitionKey cursorKeyOf(ShareEffect.Scan scan) {
        return scan.redrivenTopicId() != 0
                ? new PartitionKey(scan.redrivenTopicId(), ShareEffect.REDRIVE_PARTITION)
                : scan.partition();
    }

    /** Records that a scan waits at a record, unless the group's filter or position has changed meanwhile. */
    public void onBlocked(long effectId, ShareResult.ExpressionFailure failure) {
        ShareEffect.Scan scan = inFlight.get(effectId);
        if (scan != null
                && Objects.equals(currentScanIds.get(scan.partition()), effectId)
                && scan.filter().equals(state.settings().filter())) {
            failedExpressions.onBlocked(scan.partition(), failure, context.nowMillis());
        }
    }

    public void cancel(long effectId) {
        ShareEffect.Scan scan = inFlight.remove(effectId);
        if (scan != null && scan.offsets().isEmpty()) {
            currentScanIds.remove(cursorKeyOf(scan), effectId);
        } else if (scan != null) {
            lanePlanner.cancel(scan);
        }
    }

    public void onStoreUnavailable(ShareResult.StoreUnavailable result) {
        ShareEffect.Scan scan = inFlight.get(result.effectId());
        if (scan != null) {
            cancel(scan.id());
            lanePlanner.pauseBelow(scan.partition(), result.localStartOffset());
        }
    }

    public void onScanned(ShareResult.Scanned result) {
        ShareEffect.Scan scan = inFlight.remove(result.effectId());
        if (scan == null) {
            return; // the scan of a deleted group with the same name
        } else if (!scan.offsets().isEmpty()) {
            lanePlanner.onScanned(scan, result);
            if (result.logStartOffset() > scan.offset()) {
                lanePlanner.dropBelow(scan.partition(), result.logStartOffset());
            }
            return;
        }
        boolean isRedrive = scan.redrivenTopicId() != 0;
        PartitionKey key = cursorKeyOf(scan);
        boolean isCurrent = currentScanIds.remove(key, scan.id());
        StoredCursor cursor = state.cursors.get(key);
        // During the scan, the group may have been reset, a topic deleted, or the settings changed. The cursor has not
        // moved for this scan, so discarding the result loses nothing.
        if (!isCurrent
                || cursor == null
                || hasUnsortedLane(key)
                || !sourceOf(cursor).equals(scan.partition())
                || !scan.classification().equals(state.settings().classification())
                || (!isRedrive && scan.readCommitted() != state.settings().readCommitted())
                || (!isRedrive && !scan.filter().equals(state.settings().filter()))) {
            return;
        }
        failedExpressions.unblock(key::equals);
        if (result.nextOffset() == scan.offset()) {
            idle.add(key);
        } else if (scan.offset() < 0) {
            state.write(new SafeDefaults(state, context).started(cursor, result.nextOffset()));
            return;
        }
        Set<Long> redriven = new HashSet<>(cursor.getRedrivenOffsetsList());
        long next = track(
                redriven.isEmpty()
                        ? result.messages()
                        : result.messages().stream()
                                .filter(it -> !redriven.contains(it.getDeadLetterOffset()))
                                .toList(),
                isRedrive ? Math.min(result.nextOffset(), cursor.getEndOffset()) : delay.endOfDue(key, result));
        if (next == cursor.getPosition()
                && !result.messages().isEmpty()
                && !delay.holds(key, next)
                && !state.lanes.of(key).isEmpty()) {
            awaitsLane.add(key);
        }
        if (next > cursor.getPosition()) {
            state.write(pruned(cursor.toBuilder().setPosition(next)));
        }
        // The records from the new position on are scanned again, and a redriven message was counted before.
        for (ShareResult.ExpressionFailure failure : result.failures()) {
            if (!isRedrive && failure.offset() < next) {
                failedExpressions.add(key, failure, context.nowMillis());
            }
        }
        // Retention has deleted records that the group never scanned.
        if (!isRedrive && scan.offset() >= 0 && result.logStartOffset() > scan.offset()) {
            state.countFinished(
                    key,
                    Outcome.LOST,
                    context.gaps().apply(key).countOffsets(scan.offset(), Math.min(next, result.logStartOffset())));
        }
        dropDeletedRecords(scan.partition(), result.logStartOffset());
    }

    /** Places the messages below an offset as far as the limits allow, and returns the next offset to scan. */
    private long track(List<StoredShareMessage> found, long endOffset) {
        MessageIntake intake = new MessageIntake(state, context);
        long next = endOffset;
        for (StoredShareMessage message : found) {
            long offset = MessageLocation.of(message).payloadOffset();
            if (offset >= endOffset || !intake.add(message, null)) {
                next = Math.min(endOffset, offset);
                break;
            }
        }
        intake.finish();
        return next;
    }

    /** Finishes the waiting messages that retention has overtaken. A leased one can still be acknowledged. */
    private void dropDeletedRecords(PartitionKey partition, long logStartOffset) {
        if (logStartOffset > logStarts.getOrDefault(partition, 0L)) {
            logStarts.put(partition, logStartOffset);
            lanePlanner.dropBelow(partition, logStartOffset);
            List<MessageRange> waiting = state.ranges.stream()
                    .filter(range -> range.status() == Status.AVAILABLE || range.status() == Status.DELAYED)
                    .filter(range -> range.location().payloadPartition().equals(partition))
                    .toList();
            state.finish(
                    state.select(waiting, message -> MessageLocation.of(message).payloadOffset() < logStartOffset),
                    Outcome.LOST);
        }
    }
}
