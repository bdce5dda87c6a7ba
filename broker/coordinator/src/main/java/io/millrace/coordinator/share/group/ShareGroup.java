package io.millrace.coordinator.share.group;

import static io.millrace.coordinator.share.protocol.ShareMessages.rejected;
import static io.millrace.coordinator.share.protocol.ShareMessages.reply;

import io.millrace.controller.metadata.FeatureRange;
import io.millrace.coordinator.format.Identity;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredShareGroup;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.coordinator.share.lease.CircuitBreaker;
import io.millrace.coordinator.share.lease.DeadLetterPlanner;
import io.millrace.coordinator.share.lease.LeaseManager;
import io.millrace.coordinator.share.lease.RescanControl;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareMessages;
import io.millrace.coordinator.share.protocol.ShareResult;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.coordinator.share.redrive.DeadLetterTasks;
import io.millrace.coordinator.share.scan.EvictionPolicy;
import io.millrace.coordinator.share.scan.LanePlanner;
import io.millrace.coordinator.share.scan.MemoryBudget;
import io.millrace.coordinator.share.scan.RetryLanes;
import io.millrace.coordinator.share.scan.ScanPlanner;
import io.millrace.coordinator.share.state.GroupMemory;
import io.millrace.coordinator.share.state.SafeDefaults;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.coordinator.share.state.UnfinishedOffsets;
import io.millrace.errors.ApiError;
import io.millrace.errors.GroupError;
import io.millrace.errors.RequestError;
import io.millrace.errors.TopicError;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.StateBytes;
import io.millrace.node.security.RunAs;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.ShareGroupMember;
import io.millrace.protocol.v1.ShareGroupSummary;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.LongPredicate;
import java.util.function.Predicate;

/**
 * The decisions of one share group. Its members are not stored, because leases do not depend on them. A new coordinator
 * learns of them from their next heartbeats.
 */
final class ShareGroup {
    static final long UNUSED_MILLIS_MAX = 7 * 24 * 3_600_000L;

    private static final long CHECK_INTERVAL_MILLIS = 5_000;

    private static final long POSTPONE_MILLIS = 1_000;

    /** The time that a member gets to find a new coordinator, in addition to its heartbeat interval. */
    private static final long REJOIN_MILLIS = 10_000;

    private record Session(String clientId, String host, String rack, List<Long> topicIds, long untilMillis) {
        private static final int FIXED_BYTES = 200;
        private static final int TOPIC_BYTES = 32;

        long bytes(String memberKey) {
            return FIXED_BYTES
                    + StateBytes.of(memberKey)
                    + StateBytes.of(clientId)
                    + StateBytes.of(host)
                    + StateBytes.of(rack)
                    + (long) TOPIC_BYTES * topicIds.size();
        }
    }

    private record JoinKey(String group, String memberId) {}

    /** The only connection from leasing to scanning. */
    private record LaneRescanControl(LanePlanner planner) implements RescanControl {
        @Override
        public void onUnfilledRequest(Predicate<PartitionKey> isSelected) {
            planner.onUnfilledRequest(isSelected);
        }

        @Override
        public int awaitedLevel(Set<Long> topicIds) {
            return planner.awaitedLevel(topicIds);
        }
    }

    final ShareGroupState state;

    private final ShareContext context;
    private final CircuitBreaker breaker;
    final LeaseManager leases;
    final LingeringAcknowledgements lingering;
    private final LanePlanner lanePlanner;
    private final ScanPlanner scans;
    private final RetryLanes retries;
    private final EvictionPolicy eviction;
    private final FifoOrder fifoOrder;
    final DeadLetterPlanner deadLetters;
    final DeadLetterTasks tasks;
    private final SafeDefaults defaults;
    private final MessageExpiry expiry;
    private final Pollers pollers;

    /** What this group has added to each capacity, and must subtract when it is deleted. */
    private final Map<Capacity, Integer> charged = new HashMap<>();

    /** By {@link ShareContext#memberKey}. A lease can outlast the session of its holder. */
    private final NavigableMap<String, Session> members = new TreeMap<>();
    /** The members whose heartbeats wait for start offsets. */
    private final NavigableSet<String> joining = new TreeSet<>();

    /**
     * The effect ids of postponed scans. The planner treats them as in flight until the next periodic check cancels
     * them, and then starts them again.
     */
    private final List<Long> postponedScans = new ArrayList<>();

    /** The backlog at the latest periodic check. The metrics report it. */
    BacklogReport backlog = BacklogReport.EMPTY;
    /** Whether the group's memory was full at the latest periodic check. The health report shows it. */
    boolean isFull;
    /** Whether an expression had recently failed at the latest periodic check. The health report shows it. */
    boolean hasFailingExpression;

    private long checkAtMillis;

    /** Until when members of the previous coordinator may still be unknown. */
    private long rejoinUntilMillis;

    ShareGroup(String name, ShareContext context) {
        this.context = context;
        this.state = new ShareGroupState(name, context);
        this.breaker = new CircuitBreaker(state, context);
        this.lanePlanner = new LanePlanner(state, context);
        this.leases = new LeaseManager(state, context, breaker, new LaneRescanControl(lanePlanner));
        this.scans = new ScanPlanner(state, context, lanePlanner);
        this.lingering = new LingeringAcknowledgements(state, context, leases, scans);
        this.retries = new RetryLanes(state, context);
        this.eviction = new EvictionPolicy(state, context, retries);
        this.fifoOrder = new FifoOrder(state, context);
        this.deadLetters = new DeadLetterPlanner(state, context, this::describeConsumer);
        this.tasks = new DeadLetterTasks(state, context, scans);
        this.defaults = new SafeDefaults(state, context);
        this.expiry = new MessageExpiry(state, context, scans);
        this.pollers = new Pollers(state, context, leases.waiters);
    }

    void onLoaded() {
        state.setReserved(state.cost());
        eviction.onLoaded();
        tasks.onLoaded();
        chargeOwner();
        if (state.header().getHasMembers()) {
            rejoinUntilMillis = context.nowMillis() + state.settings().heartbeatMillis() + REJOIN_MILLIS;
        }
    }

    void onResult(ShareResult result) {
        switch (result) {
            case ShareResult.Scanned scanned -> {
                if (scanned.hasMessageGroups()) {
                    FairQueues.onMessageGroup(state); // If the setting changes, the planner repeats the scan.
                }
                long lastSequence = state.lastSequence();
                scans.onScanned(scanned);
                expiry.onTracked(lastSequence);
            }
            case ShareResult.StoreUnavailable outage -> scans.onStoreUnavailable(outage);
            case ShareResult.Postponed postponed -> {
                postponed.blockedBy().ifPresent(failure -> scans.onBlocked(postponed.effectId(), failure));
                postponedScans.add(postponed.effectId());
                checkAtMillis = Math.min(checkAtMillis, context.nowMillis() + POSTPONE_MILLIS);
            }
            case ShareResult.DeadLettersWritten written -> deadLetters.onWritten(written);
            case ShareResult.DeadLettersFailed failed -> deadLetters.onFailed(failed);
            case ShareResult.OfRedrive ofRedrive -> tasks.onResult(ofRedrive);
        }
    }

    private void onRequest(ShareCommand.Acquire acquire) {
        state.demand.onRequest(acquire.getMessagesMax());
        acquire.getTopicIdsList().forEach(scans::onDemand);
    }

    ShareReply acquire(ShareCommand.Acquire acquire) {
        onRequest(acquire);
        return reply().setAcquired(leases.acquire(acquire, /* mayWait= */ true)).build();
    }

    /** Does the work of a heartbeat without adding a member, and then acquires. Usually, only leases are written. */
    ShareReply poll(ShareCommand.Acquire acquire) {
        ShareCommand.Poll poll = acquire.getPoll();
        if (state.header().getSettingsOnly()) {
            useNativeDefaultsIfNew();
            state.write(state.header().toBuilder()
                    .putAllOverrides(new TreeMap<>(poll.getNewGroupSettingsMap()))
                    .putAllOverrides(state.header().getOverridesMap()));
        }
        // An empty poll usually leaves the consumer alone, so that two principals do not keep replacing each other. But
        // expressions without an author use the consumer's rights, so with a former one every poll could stay empty.
        boolean isFirst = state.header().getConsumerHost().isEmpty();
        if (isFirst
                || !state.settings().filter().isEmpty()
                || !state.settings().classification().isEmpty()) {
            state.recordConsumer(CommonMessages.decode(poll.getRunAs()), isFirst);
        }
        Optional<ApiError> refusal = scans.subscribe(poll.getTopic());
        if (refusal.isPresent()) {
            return rejected(refusal.get());
        }
        // An SQS client expects the messages that were sent before its first poll, which Kafka's default would skip.
        if (state.settings().kafkaDefaults() && !state.header().containsOverrides("auto.offset.reset")) {
            scans.decideStart(poll.getTopic().getId(), ShareEffect.EARLIEST);
        }
        pollers.onPoll(acquire);
        return acquire(acquire);
    }

    ShareReply settle(ShareCommand command) {
        return lingering.tryAdd(command).orElseGet(() -> settleNow(command));
    }

    private ShareReply settleNow(ShareCommand command) {
        lingering.applyAll(); // The settlements of a member keep their order.
        ShareReply reply = leases.settle(command);
        if (!reply.hasSettled() || !command.getSettle().hasAcquire()) {
            return reply;
        }
        // The waiting requests go first. A consumer that fails on everything would otherwise get all retries.
        leases.serveWaiters();
        ShareCommand.Acquire acquire = command.getSettle().getAcquire();
        onRequest(acquire);
        return reply().setSettled(
                        reply.getSettled().toBuilder().setAcquired(leases.acquire(acquire, /* mayWait= */ false)))
                .build();
    }

    ShareReply leave(ShareCommand.Leave leave) {
        String memberId = context.memberKey(leave.getMemberId());
        if (isActive()) {
            lingering.applyAll(); // Otherwise, the acknowledged messages would return to the group.
        }
        removeMember(memberId);
        if (!leave.getKeepsLeases()) {
            leases.leave(memberId);
        }
        return ShareMessages.DONE;
    }

    private void removeMember(String memberId) {
        deadLetters.onMemberLeaving(memberId);
        Session session = members.remove(memberId);
        if (session != null) {
            state.memory.add(GroupMemory.Part.MEMBERS, -session.bytes(memberId));
        }
    }

    ShareReply resolveDeadLetters(ShareCommand.ResolveDeadLetters resolve, LongPredicate isDeleted) {
        adoptIfWithoutConsumer();
        return isDeleted.test(resolve.getDeadLetterTopicId()) ? ShareMessages.DONE : scans.resolveDeadLetters(resolve);
    }

    ShareReply redriveOne(StoredShareMessage letter, LongPredicate isDeleted) {
        adoptIfWithoutConsumer();
        return scans.redriveOne(letter, isDeleted);
    }

    /** Runs a redrive or a purge of the group's own topic, which is a dead-letter queue. */
    ShareReply takeLetters(Function<DeadLetterTasks, ShareReply> command) {
        useNativeDefaultsIfNew();
        ShareReply reply = command.apply(tasks);
        adoptIfWithoutConsumer();
        return reply;
    }

    /** Returns what is known about the last consumer of a failed message: its name, its host and its principal. */
    private String describeConsumer(StoredDelivery failed) {
        Session session = members.get(failed.getMemberId());
        String principal = ShareContext.principalOf(failed.getMemberId());
        String name = session == null ? "" : session.clientId();
        String host = session == null
                ? pollers.hostOf(failed.getRequestId())
                : session.host().replace("/", "");
        String worker = name.isEmpty() || host.isEmpty() ? name + host : name + " at " + host;
        return worker.isEmpty() || principal.isEmpty() ? worker + principal : worker + " as " + principal;
    }

    ShareReply heartbeat(ShareCommand command, LongPredicate isDeleted) {
        ShareCommand.Heartbeat heartbeat = command.getHeartbeat();
        String memberId = context.memberKey(heartbeat.getMemberId());
        if (lingering.contains(memberId)) {
            lingering.applyAll(); // A stream that closes sends a heartbeat for this purpose.
        }
        if (!members.containsKey(memberId) && members.size() >= context.limits.membersMax()) {
            return rejected(new GroupError.GroupFull(state.name, context.limits.membersMax()));
        }
        if (!command.getKafka()) {
            useNativeDefaultsIfNew();
        }
        // The consumer is recorded before the subscriptions. If one topic is rejected, the cursors of the earlier
        // topics remain, and their scans must run as this consumer.
        state.recordConsumer(CommonMessages.decode(heartbeat.getRunAs()), !members.containsKey(memberId));
        List<Long> topicIds = new ArrayList<>();
        for (ShareCommand.SubscribedTopic topic : heartbeat.getTopicsList()) {
            // The sender's metadata can be stale. The cursors of a deleted topic must not return.
            Optional<ApiError> error = isDeleted.test(topic.getId()) ? Optional.empty() : scans.subscribe(topic);
            if (error.isPresent()) {
                return rejected(error.get());
            }
            topicIds.add(topic.getId());
        }
        long untilMillis = context.nowMillis() + state.settings().sessionMillis();
        Session session =
                new Session(heartbeat.getClientId(), heartbeat.getHost(), heartbeat.getRack(), topicIds, untilMillis);
        Session previous = members.get(memberId);
        long growthBytes = session.bytes(memberId) - (previous == null ? 0 : previous.bytes(memberId));
        Optional<ApiError> noMemory = state.memory.check(GroupMemory.Part.MEMBERS, growthBytes);
        if (noMemory.isPresent()) {
            return rejected(noMemory.get());
        }
        state.memory.add(GroupMemory.Part.MEMBERS, growthBytes);
        members.put(memberId, session);
        if (!command.getKafka()) {
            topicIds.forEach(scans::decideStart);
        }
        if (state.settings().classifies()) {
            // Scans normally follow requests, but a consumer with long jobs rarely sends one. Heartbeats keep the scans
            // running, so that its next request finds the urgent messages that have arrived meanwhile.
            topicIds.forEach(scans::keepScanning);
        }
        boolean ready = topicIds.stream().allMatch(scans::hasStartOffsets);
        if (!ready) {
            joining.add(memberId);
            context.setDeferral(Optional.of(
                    new Decision.Deferral(new JoinKey(state.name, memberId), LeaseManager.WAIT_MILLIS_MAX)));
        }
        return joined(ready);
    }

    private ShareReply joined(boolean ready) {
        var joined = ShareReply.Joined.newBuilder()
                .setReady(ready)
                .setHeartbeatMillis(state.settings().heartbeatMillis())
                .setHasSpareRetry(state.settings().hasSpareRetry());
        return reply().setJoined(joined).build();
    }

    /**
     * Removes Kafka's defaults from a group that a native client is the first to use. The group has them if a Kafka
     * admin client has configured it in advance. With them, it would skip the existing records and discard failed
     * messages.
     */
    private void useNativeDefaultsIfNew() {
        if (state.header().getSettingsOnly()) {
            StoredShareGroup.Builder header = state.header().toBuilder();
            ShareSettings.KAFKA.keySet().forEach(header::removeOverrides);
            state.write(header);
        }
    }

    /**
     * Records the caller as the consumer of a group that has cursors but no consumer, as after a restore or an upgrade.
     * The scans and writes that the caller causes then count against its quotas.
     */
    private void adoptIfWithoutConsumer() {
        if (!context.caller().exempt()
                && !state.cursors.isEmpty()
                && state.consumer().equals(RunAs.NONE)) {
            state.recordConsumer(new RunAs(context.caller(), "", ""), true);
        }
    }

    ShareReply alter(ShareCommand.Alter alter, LongPredicate isDeleted, int brokerId) {
        Map<String, String> before = state.settings().values();
        if (!before.entrySet().containsAll(alter.getOnlyIfMap().entrySet())) {
            return describe(brokerId);
        }
        adoptIfWithoutConsumer();
        StoredShareGroup.Builder header = state.header().toBuilder();
        alter.getResetList().forEach(header::removeOverrides);
        header.clearUnusedSinceMillis().clearLeftByDelete().putAllOverrides(new TreeMap<>(alter.getChangesMap()));
        // Dead letters are written to a named topic with the rights of the user that chose it, the author. Only a
        // change of where they go replaces the author. Otherwise, a super user that changes an unrelated setting would
        // give its rights to another user's choice.
        Identity caller = alter.hasRunAs() ? alter.getRunAs() : CommonMessages.encode(context.caller());
        ShareGroupState.withAuthor(
                header,
                ShareSettings.directsDeadLetters(alter.getChangesMap())
                        ? Optional.of(caller)
                        : state.deadLetterAuthor().map(CommonMessages::encode));
        replaceExpressionAuthors(header, alter, caller);
        state.write(header);
        fifoOrder.orderIfFifo();
        scans.failedExpressions.onSettingsChanged(before, state.settings().values());
        // An operator that resumes a group expects deliveries. If the outage continues, the breaker opens again.
        if (state.settings().breakerPercent() == 0
                || ShareSettings.resumes(alter.getChangesMap(), alter.getResetList())) {
            breaker.close();
        }
        return addTopics(alter.getTopicsList(), isDeleted)
                .map(ShareMessages::rejected)
                .orElseGet(() -> describe(brokerId));
    }

    /** Subscribes to topics without a consumer. If one is refused, the earlier ones remain. */
    private Optional<ApiError> addTopics(List<ShareCommand.SubscribedTopic> topics, LongPredicate isDeleted) {
        for (ShareCommand.SubscribedTopic topic : topics) {
            Optional<ApiError> error = isDeleted.test(topic.getId())
                    ? Optional.of(new TopicError.UnknownTopic(topic.getName()))
                    : scans.subscribe(topic);
            if (error.isPresent()) {
                return error;
            }
            adoptIfWithoutConsumer();
        }
        return Optional.empty();
    }

    /** Makes the caller the author of only those expressions that it sets, so that no other one gains its rights. */
    private void replaceExpressionAuthors(StoredShareGroup.Builder header, ShareCommand.Alter alter, Identity caller) {
        boolean storesAuthor = context.featureLevel() >= FeatureRange.RELEASE_5_LEVEL
                && !caller.getPrincipal().isEmpty();
        for (String setting : ShareSettings.EXPRESSIONS) {
            if (storesAuthor && alter.containsChanges(setting)) {
                header.putExpressionAuthors(setting, caller);
            } else if (alter.containsChanges(setting) || alter.getResetList().contains(setting)) {
                header.removeExpressionAuthors(setting);
            }
        }
    }

    /**
     * Returns an error unless the group certainly has no consumers. After a failover, a group looks empty until the next
     * heartbeats arrive, so the caller has to wait for them.
     */
    Optional<ApiError> checkNoConsumers() {
        if (consumerCount() > 0) {
            return Optional.of(new GroupError.GroupNotEmpty(state.name, consumerCount()));
        } else if (context.nowMillis() < rejoinUntilMillis) {
            return Optional.of(new RequestError.CoordinatorUnavailable(
                    "the share group's new coordinator is waiting for its members; retry in a few seconds"));
        }
        return Optional.empty();
    }

    /** Resets a group without consumers. */
    ShareReply reset(ShareCommand command, LongPredicate isDeleted) {
        Optional<ApiError> inUse = checkNoConsumers();
        if (inUse.isPresent()) {
            return rejected(inUse.get());
        } else if (state.header().getSettingsOnly() && !command.hasNonce()) {
            return rejected(new GroupError.UnknownGroup(state.name));
        }
        ShareReply reply = scans.reset(command.getReset(), isDeleted);
        if (!command.getKafka() && reply.hasWasReset()) {
            useNativeDefaultsIfNew();
        }
        adoptIfWithoutConsumer();
        return reply;
    }

    ShareReply purge(ShareCommand.StartOffsets ends, LongPredicate isDeleted) {
        if (state.header().getSettingsOnly()) {
            return rejected(new GroupError.UnknownGroup(state.name));
        }
        ShareReply reply = scans.purge(ends, isDeleted);
        adoptIfWithoutConsumer();
        return reply;
    }

    void onMetadataChanged(LongPredicate isDeleted) {
        scans.removeDeleted(isDeleted);
        expiry.onMetadataChanged();
    }

    /** Returns when {@link #expire} has work to do. The periodic check also restarts scans that a limit held back. */
    long nextDeadlineMillis() {
        return state.damaged()
                ? Long.MAX_VALUE
                : Math.min(
                        checkAtMillis,
                        isActive()
                                ? Math.min(
                                        Math.min(leases.nextDeadlineMillis(), scans.nextDeadlineMillis()),
                                        tasks.nextDeadlineMillis())
                                : Long.MAX_VALUE);
    }

    private boolean isActive() {
        return context.role().acceptsWrites();
    }

    void expire() {
        if (isActive()) {
            expiry.sweep();
            leases.expire();
        }
        if (checkAtMillis <= context.nowMillis()) {
            checkAtMillis = context.nowMillis() + CHECK_INTERVAL_MILLIS;
            postponedScans.forEach(scans::cancel);
            postponedScans.clear();
            if (isActive()) {
                state.demand.startPeriod();
                eviction.check(/* hasMembers= */ !members.isEmpty());
                lanePlanner.checkAll();
                leases.storeRemainingTimes();
                defaults.inferSkippedRecords();
            }
            backlog = isActive() ? BacklogReport.of(state, context.nowMillis()) : BacklogReport.EMPTY;
            isFull = isActive() && new MemoryBudget(state, context).isFull();
            hasFailingExpression = scans.failedExpressions.isUnhealthy(context.nowMillis());
            state.checkInvariants();
            members.entrySet().stream()
                    .filter(member -> member.getValue().untilMillis() <= context.nowMillis())
                    .map(Map.Entry::getKey)
                    .toList()
                    .forEach(this::removeMember);
            pollers.expire();
            leases.forgetIdleConsumers();
        }
    }

    /** Starts the effects and ends the waits that the latest event has made possible. */
    void advance() {
        if (!isActive()) {
            chargeOwner();
            return;
        }
        if (!context.records.isEmpty()) {
            lingering.applyAll(); // They share this event's commit, and free their keys for the leases below.
        }
        fifoOrder.orderIfFifo();
        boolean unused =
                state.cursors.isEmpty() && state.ranges.isEmpty() && state.lanes.laneCount() == 0 && members.isEmpty();
        if (unused != (state.header().getUnusedSinceMillis() != 0)) {
            state.write(state.header().toBuilder().setUnusedSinceMillis(unused ? Math.max(1, context.nowMillis()) : 0));
        }
        if (!unused && state.header().getSettingsOnly()) {
            state.write(state.header().toBuilder().clearSettingsOnly().clearLeftByDelete());
        }
        boolean hasMembers = !members.isEmpty() || context.nowMillis() < rejoinUntilMillis;
        if (hasMembers != state.header().getHasMembers()) {
            state.write(state.header().toBuilder().setHasMembers(hasMembers));
        }
        leases.serveWaiters();
        deadLetters.startWrites();
        tasks.advance();
        retries.moveIfNeeded();
        // The reservation is updated before scans start, because they depend on the memory that is left.
        state.setReserved(new MemoryBudget(state, context).reservation());
        chargeOwner();
        scans.startScans();
        charge(context.scans, scans.inFlightCount());
        leases.endShortPolls(poll -> !scans.isCatchingUp(poll.getTopic().getId(), poll.getEndOffsetsMap()));
        for (String memberId : List.copyOf(joining)) {
            Session session = members.get(memberId);
            if (session == null || session.topicIds().stream().allMatch(scans::hasStartOffsets)) {
                joining.remove(memberId);
                context.completions.add(
                        new StateChange.Completion<>(new JoinKey(state.name, memberId), joined(session != null)));
            }
        }
    }

    /** Returns whether the group has held nothing but its settings for too long. */
    boolean hasExpired() {
        long sinceMillis = state.header().getUnusedSinceMillis();
        return isActive()
                && sinceMillis != 0
                && context.nowMillis() - sinceMillis >= UNUSED_MILLIS_MAX
                && !retainsKafkaConfigs();
    }

    /**
     * Returns whether an unused group must be kept, because a Kafka client has set configs on it. A later Kafka
     * consumer may depend on them, for example to start at the earliest offset.
     */
    boolean retainsKafkaConfigs() {
        return state.settings().kafkaDefaults()
                && !state.header().getLeftByDelete()
                && !state.header().getOverridesMap().equals(ShareSettings.KAFKA);
    }

    /** Updates what the group counts against its owner's fair shares. The owner never changes. */
    private void chargeOwner() {
        charge(context.tracked, state.reserved());
        state.chargeMemory();
        charge(context.scans, scans.inFlightCount());
    }

    void releaseCapacities() {
        state.memory.release();
        charged.forEach((capacity, amount) -> capacity.add(state.owner(), -amount));
    }

    private void charge(Capacity capacity, int amount) {
        capacity.add(state.owner(), (long) amount - charged.getOrDefault(capacity, 0));
        charged.put(capacity, amount);
    }

    /** Returns the error if the group cannot have new values of settings, or if its owner has no memory for them. */
    Optional<ApiError> checkSettings(Map<String, String> changes) {
        Map<String, String> replaced = new HashMap<>(state.header().getOverridesMap());
        replaced.keySet().retainAll(changes.keySet());
        return fifoOrder
                .check(changes)
                .or(() -> state.memory.check(GroupMemory.Part.SETTINGS, bytesOf(changes) - bytesOf(replaced)));
    }

    static long bytesOf(Map<String, String> settings) {
        return (long) ShareGroupState.HEADER_BYTES_FACTOR
                * StoredShareGroup.newBuilder()
                        .putAllOverrides(settings)
                        .build()
                        .getSerializedSize();
    }

    /** Returns the number of consumers that are members or hold leases. */
    int consumerCount() {
        Set<String> consumers = new HashSet<>(members.keySet());
        state.index()
                .leased()
                .forEach(message -> consumers.add(message.delivery().getMemberId()));
        return consumers.size();
    }

    MessageInspector inspector() {
        return new MessageInspector(
                state, defaults, id -> members.containsKey(id) ? members.get(id).clientId() : "");
    }

    private boolean isPaused() {
        return breaker.isOpen() || state.settings().paused();
    }

    /** @param kafka whether to omit the workers that poll, which are no members by Kafka's rules */
    ShareGroupSummary.Builder summary(boolean kafka) {
        return ShareGroupSummary.newBuilder()
                .setGroup(state.name)
                .setMembers(members.size() + (kafka ? 0 : pollers.describe().size()))
                .setPaused(isPaused())
                .setPausedByOperator(state.settings().paused())
                .setDeadLetterTopic(state.settings().deadLetterTopic());
    }

    ShareReply describe(ShareCommand.Describe command, int brokerId) {
        expiry.skip(command.getFirstUnexpired());
        if (!command.hasMessages()) {
            return describe(brokerId);
        }
        ShareCommand.Offsets wanted = command.getMessages();
        var places =
                new UnfinishedOffsets(state, CommonMessages.decode(wanted.getPartition()), wanted.getOffsetsList());
        return reply().setDescribed(ShareReply.Described.newBuilder().setUnfinished(places.toReply()))
                .build();
    }

    ShareReply describe(int brokerId) {
        BacklogReport report = BacklogReport.of(state, context.nowMillis());
        var described = ShareReply.Described.newBuilder()
                .addAllLevels(report.levels())
                .addAllLargestKeys(report.largestKeys())
                .putAllSettings(defaults.effectiveSettings())
                .addAllOverridden(state.header().getOverridesMap().keySet())
                .setSettingsOnly(state.header().getSettingsOnly())
                .setPaused(isPaused())
                .setMemoryFull(new MemoryBudget(state, context).isFull())
                .addAllExpressionFailures(scans.failedExpressions.describe())
                .setExpressionAuthors(state.expressionAuthors())
                .addAllTasks(tasks.summaries())
                .setCoordinator(brokerId);
        expiry.cutoffMillis().ifPresent(described::setExpiredBeforeMillis);
        new ProgressReport(state, context).addTo(described);
        described.addAllPollers(pollers.describe());

        Map<String, Integer> leased = new HashMap<>();
        state.index()
                .leased()
                .forEach(message -> leased.merge(message.delivery().getMemberId(), message.size(), Integer::sum));
        members.forEach((id, session) -> described
                .addMembersBuilder()
                .setHost(session.host())
                .setRack(session.rack())
                .addAllTopicIds(session.topicIds())
                .setMember(ShareGroupMember.newBuilder()
                        .setMemberId(ShareContext.memberIdOf(id))
                        .setClientId(session.clientId())
                        .setLeased(leased.getOrDefault(id, 0))));
        return reply().setDescribed(described).build();
    }
}
