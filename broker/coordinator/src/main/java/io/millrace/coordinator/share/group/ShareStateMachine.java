package io.millrace.coordinator.share.group;

import static io.millrace.coordinator.share.protocol.ShareMessages.rejected;
import static io.millrace.coordinator.share.protocol.ShareMessages.reply;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.SharePortableState;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredLaneChunk;
import io.millrace.coordinator.format.StoredShareGroup;
import io.millrace.coordinator.format.StoredShareRecord;
import io.millrace.coordinator.format.StoredTransition;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.CoordinatorStateMachine;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.ReaderSearch;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.coordinator.share.lane.OffsetRuns;
import io.millrace.coordinator.share.lease.WaitingRequests;
import io.millrace.coordinator.share.protocol.Classification;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareLimits;
import io.millrace.coordinator.share.protocol.ShareMessages;
import io.millrace.coordinator.share.protocol.ShareResult;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.coordinator.share.redrive.DeadLetterTasks;
import io.millrace.coordinator.share.state.GroupMemory;
import io.millrace.coordinator.share.state.MessageRange;
import io.millrace.coordinator.share.state.RangeEncoding;
import io.millrace.coordinator.share.state.SafeDefaults;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.coordinator.share.state.TopicPolicies;
import io.millrace.errors.ApiError;
import io.millrace.errors.GroupError;
import io.millrace.errors.RequestError;
import io.millrace.errors.TopicError;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.v1.ListShareGroupsResponse;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The share groups of one partition of {@code __shares} (KIP-932). Pass the log to {@link #replay}, and call
 * {@link #start} before any other method. Not thread-safe, except for {@link #load} and {@link #groupNames}.
 */
public final class ShareStateMachine
        implements CoordinatorStateMachine<ShareCommand, KeyedRecord<StoredShareRecord>, ShareReply> {
    /** The totals over all groups, their backlogs, and the groups with health problems. The lists are up to 5 s old. */
    public record Load(
            int tracked,
            int lanes,
            int leased,
            int pausedGroups,
            int groupsPausedByOperator,
            List<BacklogReport> backlogs,
            List<String> fullGroups,
            List<String> groupsWithFailingExpressions) {}

    /** Ordered by name, because a checkpoint continues after the last key that it has written. */
    private final NavigableMap<String, ShareGroup> groups = new TreeMap<>();

    private final ShareGroupIndex index = new ShareGroupIndex();
    private final ShareContext context;
    private final ShareBackups backups;
    private final int brokerId;
    /** The wall clock minus the monotonic clock at the start. The runtime loads again if that changes. */
    private long wallOffsetMillis;

    /** Tests a topic id. A topic that is newer than this broker's metadata does not count as deleted. */
    private LongPredicate isDeleted = topicId -> false;

    private Predicate<String> isTopicName = name -> false;

    public ShareStateMachine(ShareLimits limits, int brokerId) {
        this.context = new ShareContext(limits);
        this.backups = new ShareBackups(context, brokerId);
        this.brokerId = brokerId;
    }

    /**
     * Throws if a stored record is invalid. Call it before {@link #replay}, so that only the record's group is marked
     * as damaged. An exception during the replay would stop all groups of the coordinator.
     */
    public static void validate(StoredShareRecord record) {
        if (record.hasGroup()) {
            ShareSettings.of(record.getGroup().getOverridesMap());
        }
        RangeEncoding.forEach(record.getMessages(), message -> checkLevel(message.getLevel()));
        StoredTransition transition = record.getTransition();
        if (transition.getCountsCount() > 0
                && (transition.getCountsCount() != transition.getSequencesCount()
                        || transition.getCountsList().stream()
                                .anyMatch(count -> count < 1 || count > MessageRange.SIZE_MAX))) {
            throw new IllegalArgumentException("the counts of a transition do not fit its sequences");
        }
        for (StoredLaneChunk chunk : record.getLanes().getChunksList()) {
            checkLevel(chunk.getLevel());
            if (chunk.getDelivery().getStatus() != StoredDelivery.Status.AVAILABLE
                    || chunk.getDelivery().getPostponements() < 0
                    || chunk.getDelivery().getCount() < chunk.getDelivery().getPostponements()) {
                throw new IllegalArgumentException("the retries in a lane have an invalid state");
            }
            if (chunk.getKind() == StoredLaneChunk.Kind.UNRECOGNIZED
                    || OffsetRuns.decode(chunk.getOffsets()).count() == 0) {
                throw new IllegalArgumentException("a lane is empty, or of an unknown kind");
            }
        }
    }

    private static void checkLevel(int level) {
        if (level < 0 || level >= Classification.LEVELS) {
            throw new IllegalArgumentException("the priority level " + level + " is not between 0 and 9");
        }
    }

    public void replay(KeyedRecord<StoredShareRecord> record) {
        if (record.value().hasTombstone()) {
            groups.remove(record.key());
            index.remove(record.key());
        } else {
            ShareGroupState state = groups.computeIfAbsent(record.key(), name -> new ShareGroup(name, context)).state;
            state.apply(record.value());
            // The log also contains receipts that the previous coordinator had dropped from memory. Nothing is charged
            // during replay, so limit the receipts here.
            state.trimReceipts(GroupMemory.receiptBytesMax(context.limits.poolBytes() / groups.size()));
        }
    }

    /** @param wallMillis the wall clock at {@code nowMillis}, for retry delays and times to live */
    public void start(long nowMillis, long wallMillis) {
        wallOffsetMillis = wallMillis - nowMillis;
        context.setNowMillis(wallMillis);
        groups.values().forEach(ShareGroup::onLoaded);
        groups.values().forEach(index::update);
    }

    @Override
    public List<Capacity> capacities() {
        return List.of(context.groupBytes, context.memberBytes, context.messageBytes, context.tracked, context.scans);
    }

    /** Returns the totals after the latest event. Thread-safe. */
    public Load load() {
        return index.load((int) context.tracked.used());
    }

    /** Returns the names of the groups after the latest event. Thread-safe. */
    public Stream<String> groupNames() {
        return index.names();
    }

    @Override
    public Decision<KeyedRecord<StoredShareRecord>, ShareReply> handle(ShareCommand command, long nowMillis) {
        return handle(command, Owner.NONE, nowMillis);
    }

    @Override
    public Decision<KeyedRecord<StoredShareRecord>, ShareReply> handle(
            ShareCommand command, Owner caller, long nowMillis) {
        context.setCaller(caller);
        context.setNowMillis(nowMillis + wallOffsetMillis);
        context.setDeferral(Optional.empty());
        ShareReply reply = dispatch(command);
        // The end of this event may have served the request, before the runtime knows that it waits.
        for (StateChange.Completion<ShareReply> completion : context.completions) {
            if (context.deferral()
                            .filter(it -> it.waitKey().equals(completion.waitKey()))
                            .isPresent()
                    && completion.reply().hasAcquired()) {
                reply = completion.reply();
                context.setDeferral(Optional.empty());
            }
        }
        return new Decision<>(takeChange(command.getGroup()), reply, context.deferral());
    }

    @Override
    public void waitEnded(Object waitKey) {
        if (waitKey instanceof WaitingRequests.WaitId id && groups.containsKey(id.group())) {
            groups.get(id.group()).leases.onWaitEnded(id);
        } else if (waitKey instanceof LingeringAcknowledgements.WaitId id && groups.containsKey(id.group())) {
            groups.get(id.group()).lingering.onWaitEnded(id);
        }
    }

    private ShareReply dispatch(ShareCommand command) {
        return switch (command.getTypeCase()) {
            case HEARTBEAT -> decide(command, group -> group.heartbeat(command, isDeleted));
            case LEAVE -> decide(command, group -> group.leave(command.getLeave()));
            case END_SESSION -> decide(command, group -> group.leases.endSession(command.getEndSession()));
            case ACQUIRE ->
                command.getAcquire().hasPoll()
                        ? poll(command)
                        : decide(command, group -> group.acquire(command.getAcquire()));
            case SETTLE -> decide(command, group -> group.settle(command));
            case ALTER -> alter(command);
            case DESCRIBE -> decide(command, group -> group.describe(command.getDescribe(), brokerId));
            case DELETE ->
                withGroup(
                        command,
                        group -> command.getKafka()
                                ? deleteExceptKafkaConfigs(group)
                                : delete(group, command.getDelete()));
            case RESET -> decide(command, group -> group.reset(command, isDeleted));
            case PURGE -> decide(command, group -> group.purge(command.getPurge(), isDeleted));
            case LIST_GROUPS -> list(command);
            case TRACE_MESSAGE -> trace(command.getTraceMessage());
            case FIND_FINISHED -> findFinished(command.getFindFinished());
            case FIND_READERS -> findReaders(new ReaderSearch(command.getFindReaders()));
            case LIST_MESSAGES -> decide(command, group -> group.inspector().list(command.getListMessages()));
            case RESOLVE_DEAD_LETTERS ->
                decide(command, group -> group.resolveDeadLetters(command.getResolveDeadLetters(), isDeleted));
            case REDRIVE_ONE -> decide(command, group -> group.redriveOne(command.getRedriveOne(), isDeleted));
            case START_TASK ->
                takeLetters(command, command.getStartTask().getTopic(), tasks -> tasks.start(command.getStartTask()));
            case MOVE_ONE ->
                takeLetters(command, command.getMoveOne().getTopic(), tasks -> tasks.moveOne(command.getMoveOne()));
            case CANCEL_TASK -> decide(command, group -> group.tasks.cancel(command.getCancelTask()));
            case EXPORT_STATE -> decide(command, group -> backups.export(group.state, command.getExportState()));
            case IMPORT_STATE -> importState(command);
            case READ_COPY ->
                groups.containsKey(command.getGroup())
                        ? decide(command, group -> ShareBackups.exportCopy(group.state))
                        : ShareMessages.DONE;
            case WRITE_COPY -> replace(command);
            case DELETE_COPY ->
                groups.containsKey(command.getGroup()) ? withGroup(command, this::remove) : ShareMessages.DONE;
            case TYPE_NOT_SET -> ShareMessages.UNKNOWN;
        };
    }

    @Override
    public boolean isAllowedIn(ClusterRole.Kind readOnlyRole, ShareCommand command) {
        return switch (command.getTypeCase()) {
            case DESCRIBE, LIST_GROUPS, LIST_MESSAGES, TRACE_MESSAGE, EXPORT_STATE, LEAVE, END_SESSION -> true;
            default -> false;
        };
    }

    @Override
    public Stream<String> items() {
        return groups.keySet().stream();
    }

    @Override
    public Stream<String> itemsChangedBy(String key, KeyedRecord<StoredShareRecord> record) {
        return Stream.of(key);
    }

    /** Replaces the group of a standby with the first page of its copy, in one write. */
    private ShareReply replace(ShareCommand command) {
        // Restore into a temporary state first, to see whether the copy is accepted. If it were rejected after the old
        // group is removed, an empty group would remain, and its consumers could skip the backlog.
        var trial = new ShareGroupState(command.getGroup(), new ShareContext(context.limits));
        ShareReply reply = ShareBackups.restore(trial, command.getWriteCopy(), context.limits);
        if (reply.hasRejected()) {
            return reply;
        }
        ShareGroup old = groups.get(command.getGroup());
        Function<ShareGroup, ShareReply> fill = group -> {
            ShareBackups.restore(group.state, command.getWriteCopy(), context.limits);
            group.onLoaded();
            return ShareMessages.DONE;
        };
        ShareCommand creation =
                command.toBuilder().setImportState(command.getWriteCopy()).build();
        if (old == null) {
            return create(creation, fill);
        }
        remove(old);
        return fill.apply(add(creation, false));
    }

    /** Runs a command on its group, unless that is damaged. */
    private ShareReply decide(ShareCommand command, Function<ShareGroup, ShareReply> decision) {
        return withGroup(command, group -> {
            if (group.state.damaged()) {
                return rejected(new RequestError.CoordinatorUnavailable(
                        "the stored state of the share group is damaged; delete it with `millrace queue delete`"));
            }
            group.expire(); // the runtime's timer can be late, and the command must not see leases that are over
            ShareReply reply = decision.apply(group);
            group.advance();
            return reply;
        });
    }

    private ShareReply withGroup(ShareCommand command, Function<ShareGroup, ShareReply> action) {
        ShareGroup group = groups.get(command.getGroup());
        return group == null ? create(command, action) : action.apply(group);
    }

    /** The sender's metadata can be stale. A deleted topic must get neither a new group nor cursors. */
    private ShareReply poll(ShareCommand command) {
        ShareCommand.SubscribedTopic topic = command.getAcquire().getPoll().getTopic();
        return isDeleted.test(topic.getId())
                ? rejected(new TopicError.UnknownTopic(topic.getName()))
                : decide(command, group -> group.poll(command.getAcquire()));
    }

    private ShareReply takeLetters(
            ShareCommand command, ShareCommand.SubscribedTopic queue, Function<DeadLetterTasks, ShareReply> decision) {
        return isDeleted.test(queue.getId())
                ? rejected(new TopicError.UnknownTopic(queue.getName()))
                : decide(command, group -> group.takeLetters(decision));
    }

    /** Validates first, so that invalid settings create no group. */
    private ShareReply alter(ShareCommand command) {
        ShareCommand.Alter alter = command.getAlter();
        return ShareSettings.validate(alter.getChangesMap(), alter.getResetList())
                .map(ShareMessages::rejected)
                .orElseGet(() -> decide(
                        command,
                        group -> group.checkSettings(alter.getChangesMap())
                                .map(ShareMessages::rejected)
                                .orElseGet(() -> group.alter(alter, isDeleted, brokerId))));
    }

    /**
     * Imports a page of a backup. The memory is checked before the group is created. A refusal would otherwise leave an
     * empty group, and its consumers could skip the backlog.
     */
    private ShareReply importState(ShareCommand command) {
        SharePortableState page = command.getImportState();
        ShareGroup existing = groups.get(command.getGroup());
        Owner owner = existing == null ? context.caller() : existing.state.owner();
        long groupBytes = GroupMemory.GROUP_BYTES + GroupMemory.PARTITION_BYTES * page.getCursorsCount();
        long messageBytes = GroupMemory.MESSAGE_BYTES * (page.getMessagesCount() + (long) page.getLanesCount())
                + 4L * page.getSerializedSize();
        // The sum must fit as well, because each kind would otherwise count on the same free memory.
        return context.groupBytes
                .check(owner, groupBytes + messageBytes)
                .or(() -> context.messageBytes.check(owner, messageBytes))
                .map(ShareMessages::rejected)
                .orElseGet(() -> decide(command, group -> ShareBackups.restore(group.state, page, context.limits)));
    }

    private ShareReply list(ShareCommand command) {
        var listed = ListShareGroupsResponse.newBuilder();
        groups.values().stream()
                .filter(group -> !(command.getKafka() && group.state.header().getSettingsOnly()))
                .filter(group -> !command.getListGroups().getConfigured()
                        || !ShareSettings.KAFKA
                                .keySet()
                                .containsAll(
                                        group.state.header().getOverridesMap().keySet()))
                .forEach(group -> listed.addGroups(group.summary(command.getKafka())));
        return reply().setListed(listed).build();
    }

    private ShareReply trace(ShareCommand.TraceMessage query) {
        var traced = ShareReply.Traced.newBuilder();
        groups.values().forEach(group -> group.inspector().trace(query).ifPresent(traced::addGroups));
        return reply().setTraced(traced).build();
    }

    /** The groups of a standby report nothing, because a failover can move them back. */
    private ShareReply findFinished(ShareCommand.FindFinished command) {
        var finished = ShareReply.Finished.newBuilder();
        Map<String, Map<PartitionKey, Long>> byGroup = new HashMap<>();
        for (int i = 0; i < command.getQueriesCount() && context.role().acceptsWrites(); i++) {
            ShareCommand.GroupPartition query = command.getQueries(i);
            ShareGroup group = groups.get(query.getGroup());
            Long offset = group == null
                    ? null
                    : byGroup.computeIfAbsent(query.getGroup(), name -> group.state.firstNeededOffsets())
                            .get(CommonMessages.decode(query.getPartition()));
            if (offset != null) {
                finished.putOffsets(i, offset);
            }
        }
        return reply().setFinished(finished).build();
    }

    private ShareReply findReaders(ReaderSearch search) {
        groups.values().forEach(group -> ShareReaders.add(group.state, new SafeDefaults(group.state, context), search));
        return reply().setReaders(search.result()).build();
    }

    /** Creates the group if the command allows that, and then runs the action on it. */
    private ShareReply create(ShareCommand command, Function<ShareGroup, ShareReply> action) {
        String name = command.getGroup();
        boolean settingsOnly = command.getKafka() && command.hasAlter();
        boolean hasNothingToStore = settingsOnly && command.getAlter().getChangesCount() == 0;
        if (!command.hasNonce() || hasNothingToStore || name.isEmpty()) {
            return rejected(new GroupError.UnknownGroup(name));
        }
        long bytes =
                GroupMemory.newGroupBytes(ShareGroup.bytesOf(command.getAlter().getChangesMap()));
        evictSettings(context.groupBytes.shortfall(context.caller(), bytes));
        Optional<ApiError> full =
                context.groupBytes.check(context.caller(), bytes, new GroupError.TooManyGroups(name, groups.size()));
        if (full.isPresent()) {
            return rejected(full.get());
        }
        return action.apply(add(command, settingsOnly));
    }

    private ShareGroup add(ShareCommand command, boolean settingsOnly) {
        ShareGroup group = new ShareGroup(command.getGroup(), context);
        groups.put(command.getGroup(), group);
        var header = StoredShareGroup.newBuilder().putAllOverrides(command.getKafka() ? ShareSettings.KAFKA : Map.of());
        header.putAllOverrides(new TreeMap<>(command.getAcquire().getPoll().getNewGroupSettingsMap()));
        group.state.write(ShareBackups.withSettings(header, command.getImportState())
                .setSettingsOnly(settingsOnly)
                .setOwner(context.caller().principal())
                .setOwnerExempt(context.caller().exempt())
                .setWriter("share/" + command.getNonce() + "/" + context.nowMillis()));
        return group;
    }

    /**
     * Makes space for a new group by deleting the caller's oldest group that holds only configs which need not be kept.
     * It deletes nothing if the new group would still not fit.
     */
    private void evictSettings(long missingBytes) {
        if (missingBytes == 0) {
            return;
        }
        groups.values().stream()
                .filter(it -> it.state.header().getSettingsOnly() && !it.retainsKafkaConfigs())
                .filter(it -> it.state.owner().equals(context.caller()))
                .min(Comparator.comparingLong(it -> it.state.header().getUnusedSinceMillis()))
                .filter(oldest -> oldest.state.memory.unusedGroupBytes() >= missingBytes)
                .ifPresent(this::delete);
    }

    /**
     * Deletes a group for a Kafka client. As in Kafka, its configs remain. The header keeps its writer id, so it must
     * keep its write number too. If the number started again, the dead-letter topic would discard later writes as
     * duplicates.
     */
    private ShareReply deleteExceptKafkaConfigs(ShareGroup group) {
        ShareReply reply = delete(group);
        StoredShareGroup header = group.state.header();
        if (reply.hasDone()
                && !group.state.damaged()
                && group.state.settings().kafkaDefaults()
                && !header.getOverridesMap().equals(ShareSettings.KAFKA)) {
            ShareGroup configs = new ShareGroup(group.state.name, context);
            groups.put(group.state.name, configs);
            configs.state.write(header.toBuilder()
                    .clearPaused()
                    .clearTasks()
                    .clearUnusedSinceMillis()
                    .setSettingsOnly(true)
                    .setLeftByDelete(true));
            configs.advance();
        }
        return reply;
    }

    /** A group whose topics are all deleted has no progress to lose, so its consumers do not prevent the deletion. */
    private ShareReply delete(ShareGroup group, ShareCommand.Delete command) {
        boolean hasTopics = group.state.cursors.keySet().stream()
                .map(PartitionKey::topicId)
                .anyMatch(id ->
                        !isDeleted.test(id) && !command.getDeletedTopicIdsList().contains(id));
        if (hasTopics && command.getDeletedTopicIdsCount() > 0) {
            return rejected(new GroupError.GroupNotEmpty(group.state.name, group.consumerCount()));
        }
        return hasTopics ? delete(group) : remove(group);
    }

    private ShareReply delete(ShareGroup group) {
        Optional<ApiError> inUse = group.state.damaged() ? Optional.empty() : group.checkNoConsumers();
        return inUse.map(ShareMessages::rejected).orElseGet(() -> remove(group));
    }

    private ShareReply remove(ShareGroup group) {
        var tombstone = new KeyedRecord<>(
                group.state.name, ShareGroupState.newRecord().setTombstone(true).build());
        group.releaseCapacities();
        replay(tombstone);
        context.records.add(tombstone);
        return ShareMessages.DONE;
    }

    @Override
    public StateChange<KeyedRecord<StoredShareRecord>, ShareReply> metadataChanged(
            ClusterMetadata metadata, long nowMillis) {
        context.setNowMillis(nowMillis + wallOffsetMillis);
        isDeleted = metadata.deletedTopicIds();
        isTopicName = metadata.topics()::containsKey;
        context.setRole(metadata.role());
        context.setGaps(metadata.offsetGaps());
        context.setPolicies(new TopicPolicies(metadata));
        context.setMetadata(metadata);
        for (ShareGroup group : groups.values()) {
            if (!group.state.damaged()) {
                group.onMetadataChanged(isDeleted);
                group.advance();
                index.update(group);
            }
        }
        return context.takeChange();
    }

    @Override
    public StateChange<KeyedRecord<StoredShareRecord>, ShareReply> effectEnded(Effect.Result ended, long nowMillis) {
        context.setNowMillis(nowMillis + wallOffsetMillis);
        ShareResult result = (ShareResult) ended;
        if (result instanceof ShareResult.Scanned
                || result instanceof ShareResult.Postponed
                || result instanceof ShareResult.StoreUnavailable) {
            context.onScanEnded(); // also for a group that was deleted during the scan
        }
        ShareGroup group = groups.get(result.group());
        if (group != null && !group.state.damaged()) {
            group.expire();
            group.onResult(result);
            group.advance();
        }
        return takeChange(result.group());
    }

    @Override
    public OptionalLong nextDeadlineMillis() {
        long millis = index.nextDeadlineMillis();
        return millis == Long.MAX_VALUE ? OptionalLong.empty() : OptionalLong.of(millis - wallOffsetMillis);
    }

    @Override
    public StateChange<KeyedRecord<StoredShareRecord>, ShareReply> expire(long nowMillis) {
        context.setNowMillis(nowMillis + wallOffsetMillis);
        backups.expire();
        for (String name : index.due(context.nowMillis())) {
            ShareGroup group = Objects.requireNonNull(groups.get(name));
            group.expire();
            group.advance();
            index.update(group);
            // The group with a topic's name stores the attributes of an SQS queue, even before the first receive.
            if (group.hasExpired() && !isTopicName.test(name)) {
                delete(group);
            }
        }
        return context.takeChange();
    }

    @Override
    public boolean isPending(Effect effect, int index) {
        if (effect instanceof ShareEffect.WriteDeadLetters write) {
            ShareGroup group = groups.get(write.group());
            return group != null && group.deadLetters.find(write, index).isPresent();
        } else if (effect instanceof ShareEffect.MoveLetters move) {
            ShareGroup group = groups.get(move.group());
            return group != null && group.tasks.moves.find(move, index).isPresent();
        }
        return true;
    }

    @Override
    public StateChange<KeyedRecord<StoredShareRecord>, ShareReply> skip(Effect effect, int index, long nowMillis) {
        context.setNowMillis(nowMillis + wallOffsetMillis);
        ShareGroup group;
        if (effect instanceof ShareEffect.MoveLetters move) {
            group = Objects.requireNonNull(groups.get(move.group()));
            group.tasks.moves.skip(move, index);
        } else {
            ShareEffect.WriteDeadLetters write = (ShareEffect.WriteDeadLetters) effect;
            group = Objects.requireNonNull(groups.get(write.group()));
            group.state.finish(List.of(group.deadLetters.find(write, index).orElseThrow()), ShareEffect.Outcome.LOST);
        }
        group.advance();
        return takeChange(group.state.name);
    }

    @Override
    public Optional<String> keyAfter(String key) {
        return Optional.ofNullable(groups.higherKey(key));
    }

    @Override
    public List<KeyedRecord<StoredShareRecord>> snapshot(String key) {
        ShareGroup group = groups.get(key);
        return group == null ? List.of() : group.state.snapshot();
    }

    /** Ends an event of one group, which need not exist. */
    private StateChange<KeyedRecord<StoredShareRecord>, ShareReply> takeChange(String name) {
        ShareGroup group = groups.get(name);
        if (group != null) {
            index.update(group);
        }
        return context.takeChange();
    }

    /** Returns how often lanes were compared with their targets, for tests. */
    long laneChecks() {
        return context.laneChecks();
    }
}
