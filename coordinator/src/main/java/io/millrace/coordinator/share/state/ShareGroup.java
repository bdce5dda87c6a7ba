package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.format.StoredShareGroup;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.error.ApiError;
import io.millrace.node.security.RunAs;
import io.millrace.protocol.PartitionKey;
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
import java.util.function.LongPredicate;
import java.util.stream.Collectors;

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

    private record Session(String clientId, String host, List<Long> topicIds, long untilMillis) {}

    private record JoinKey(String group, String memberId) {}

    final ShareGroupState state;

    private final ShareContext context;
    private final CircuitBreaker breaker;
    private final LeaseManager leases;
    private final ScanPlanner scans;
    final DeadLetterPlanner deadLetters;
    private final Map<Capacity, Integer> charged = new HashMap<>();
    private final NavigableMap<String, Session> members = new TreeMap<>();
    /** The members whose heartbeats wait for start offsets. */
    private final NavigableSet<String> joining = new TreeSet<>();

    /** The scans that start again at the next check. The planner treats them as in flight until then. */
    private final List<Long> postponedScans = new ArrayList<>();

    private long checkAtMillis;

    /** Until when members of the previous coordinator may still be unknown. */
    private long rejoinUntilMillis;

    ShareGroup(String name, ShareContext context) {
        this.context = context;
        this.state = new ShareGroupState(name, context);
        this.breaker = new CircuitBreaker(state, context);
        this.leases = new LeaseManager(state, context, breaker);
        this.scans = new ScanPlanner(state, context);
        this.deadLetters = new DeadLetterPlanner(state, context);
    }

    void onLoaded() {
        chargeOwner();
        if (state.header.getHasMembers()) {
            rejoinUntilMillis = context.nowMillis + state.settings.heartbeatMillis() + REJOIN_MILLIS;
        }
    }

    ShareReply handle(ShareCommand command, LongPredicate isDeleted, int brokerId) {
        if (command instanceof ShareCommand.Acquire acquire) {
            acquire.topicIds().forEach(scans::onDemand);
            return leases.acquire(new ShareCommand.Acquire(
                    acquire.group(),
                    context.memberKey(acquire.memberId()),
                    acquire.topicIds(),
                    acquire.partitions(),
                    acquire.messagesMax(),
                    acquire.bytesMax(),
                    acquire.sessionId()));
        } else if (command instanceof ShareCommand.Settle settle) {
            String member = context.memberKey(settle.memberId());
            return settle.kafka()
                    ? leases.settleByPartition(member, settle.actions())
                    : leases.settle(member, settle.actions());
        } else if (command instanceof ShareCommand.Heartbeat heartbeat) {
            return heartbeat(heartbeat, isDeleted);
        } else if (command instanceof ShareCommand.Describe) {
            return describe(brokerId);
        } else if (command instanceof ShareCommand.ListMessages list) {
            return inspector().list(list.limit());
        } else if (command instanceof ShareCommand.Export export) {
            return PortableShareState.export(state, export.afterSequence());
        } else if (command instanceof ShareCommand.Import imported) {
            return imported.state().addTo(state, context.limits);
        } else if (command instanceof ShareCommand.Reset reset) {
            return reset(reset, isDeleted);
        } else if (command instanceof ShareCommand.Alter alter) {
            adoptIfWithoutConsumer();
            alter(alter);
            return describe(brokerId);
        }
        Optional<ApiError> error = Optional.empty();
        if (command instanceof ShareCommand.Scanned scanned) {
            scans.onScanned(scanned);
        } else if (command instanceof ShareCommand.Postponed postponed) {
            postponedScans.add(postponed.effectId());
            checkAtMillis = Math.min(checkAtMillis, context.nowMillis + POSTPONE_MILLIS);
        } else if (command instanceof ShareCommand.DeadLettersWritten written) {
            deadLetters.onWritten(written);
        } else if (command instanceof ShareCommand.DeadLettersFailed failed) {
            deadLetters.onFailed(failed);
        } else if (command instanceof ShareCommand.Leave leave) {
            members.remove(context.memberKey(leave.memberId()));
            if (!leave.keepsLeases()) {
                leases.leave(context.memberKey(leave.memberId()));
            }
        } else if (command instanceof ShareCommand.EndSession end) {
            leases.endSession(context.memberKey(end.memberId()), end);
        } else if (command instanceof ShareCommand.ResolveDeadLetters resolve) {
            adoptIfWithoutConsumer();
            error = isDeleted.test(resolve.deadLetterTopicId()) ? error : scans.resolveDeadLetters(resolve);
        } else if (command instanceof ShareCommand.RedriveOne redrive) {
            adoptIfWithoutConsumer();
            error = scans.redriveOne(redrive.letter(), isDeleted);
        } else {
            throw new IllegalStateException("unexpected command: " + command);
        }
        return error.<ShareReply>map(ShareReply.Rejected::new).orElseGet(ShareReply.Done::new);
    }

    private ShareReply heartbeat(ShareCommand.Heartbeat heartbeat, LongPredicate isDeleted) {
        String memberId = context.memberKey(heartbeat.memberId());
        if (!members.containsKey(memberId) && members.size() >= context.limits.membersMax()) {
            return new ShareReply.Rejected(new ApiError.GroupFull(state.name, context.limits.membersMax()));
        }
        Optional<ApiError> full = context.members.check(state.owner(), members.containsKey(memberId) ? 0 : 1);
        if (full.isPresent()) {
            return new ShareReply.Rejected(full.get());
        }
        if (heartbeat.kafkaHost().isEmpty()) {
            useNativeDefaultsIfNew();
        }
        // This comes first, because the cursors of earlier topics remain if a later topic is rejected.
        recordConsumer(heartbeat.runAs(), !members.containsKey(memberId));
        List<Long> topicIds = new ArrayList<>();
        for (ShareCommand.SubscribedTopic topic : heartbeat.topics()) {
            Optional<ApiError> error = isDeleted.test(topic.id()) ? Optional.empty() : scans.subscribe(topic);
            if (error.isPresent()) {
                return new ShareReply.Rejected(error.get());
            }
            topicIds.add(topic.id());
        }
        members.put(
                memberId,
                new Session(
                        heartbeat.clientId(),
                        heartbeat.kafkaHost().orElse(""),
                        topicIds,
                        context.nowMillis + state.settings.sessionMillis()));
        if (heartbeat.kafkaHost().isEmpty()) {
            topicIds.forEach(scans::decideStart);
        }
        boolean ready = topicIds.stream().allMatch(scans::hasStartOffsets);
        if (!ready) {
            joining.add(memberId);
            context.deferral =
                    Optional.of(new Decision.Deferral(new JoinKey(state.name, memberId), LeaseManager.WAIT_MILLIS_MAX));
        }
        return new ShareReply.Joined(ready, state.settings.heartbeatMillis());
    }

    /** Configs from a Kafka admin client must not cost a native group its backlog and its dead letters. */
    private void useNativeDefaultsIfNew() {
        if (state.header.getSettingsOnly()) {
            StoredShareGroup.Builder header = state.header.toBuilder();
            ShareSettings.KAFKA.keySet().forEach(header::removeOverrides);
            state.write(header);
        }
    }

    /** Only a new member changes the host, or the members of one principal would cause a write with each heartbeat. */
    private void recordConsumer(RunAs runAs, boolean joins) {
        StoredShareGroup.Builder header = state.header.toBuilder()
                .setConsumer(runAs.owner().principal())
                .setConsumerHost(runAs.host())
                .setConsumerMechanism(runAs.mechanism());
        if (!header.getConsumer().equals(state.header.getConsumer())
                || (joins && !header.build().equals(state.header))) {
            state.write(header);
        }
    }

    /** A restored or upgraded group has cursors but no consumer. A principal that gives it work pays for that work. */
    private void adoptIfWithoutConsumer() {
        if (!context.caller.exempt()
                && !state.cursors.isEmpty()
                && state.consumer().equals(RunAs.NONE)) {
            recordConsumer(new RunAs(context.caller, "", ""), true);
        }
    }

    private void alter(ShareCommand.Alter alter) {
        StoredShareGroup.Builder header = state.header.toBuilder();
        alter.reset().forEach(header::removeOverrides);
        state.write(
                header.clearUnusedSinceMillis().clearLeftByDelete().putAllOverrides(new TreeMap<>(alter.changes())));
        if (state.settings.breakerPercent() == 0) {
            breaker.close();
        }
    }

    private ShareReply reset(ShareCommand.Reset reset, LongPredicate isDeleted) {
        if (consumerCount() > 0) {
            return new ShareReply.Rejected(new ApiError.GroupNotEmpty(state.name, consumerCount()));
        } else if (context.nowMillis < rejoinUntilMillis) {
            return new ShareReply.Rejected(new ApiError.CoordinatorUnavailable(
                    "the share group's new coordinator is waiting for its members; retry in a few seconds"));
        } else if (state.header.getSettingsOnly() && reset.nonce().isEmpty()) {
            return new ShareReply.Rejected(new ApiError.UnknownGroup(state.name));
        }
        ShareReply reply = scans.reset(reset, isDeleted);
        if (!reset.kafka() && reply instanceof ShareReply.WasReset) {
            useNativeDefaultsIfNew();
        }
        adoptIfWithoutConsumer();
        return reply;
    }

    void removeDeletedTopics(LongPredicate isDeleted) {
        scans.removeDeleted(isDeleted);
    }

    /** Returns when {@link #expire} has work to do. The periodic check also restarts scans that a limit held back. */
    long nextDeadlineMillis() {
        return state.damaged ? Long.MAX_VALUE : Math.min(checkAtMillis, leases.nextDeadlineMillis());
    }

    void expire() {
        leases.expire();
        if (checkAtMillis <= context.nowMillis) {
            checkAtMillis = context.nowMillis + CHECK_INTERVAL_MILLIS;
            postponedScans.forEach(scans::cancel);
            postponedScans.clear();
            members.values().removeIf(session -> session.untilMillis() <= context.nowMillis);
        }
    }

    /** Starts the effects and ends the waits that the latest event has made possible. */
    void advance() {
        boolean unused = state.cursors.isEmpty() && state.messages.isEmpty() && members.isEmpty();
        if (unused != (state.header.getUnusedSinceMillis() != 0)) {
            state.write(state.header.toBuilder().setUnusedSinceMillis(unused ? Math.max(1, context.nowMillis) : 0));
        }
        if (!unused && state.header.getSettingsOnly()) {
            state.write(state.header.toBuilder().clearSettingsOnly().clearLeftByDelete());
        }
        boolean hasMembers = !members.isEmpty() || context.nowMillis < rejoinUntilMillis;
        if (hasMembers != state.header.getHasMembers()) {
            state.write(state.header.toBuilder().setHasMembers(hasMembers));
        }
        deadLetters.startWrites();
        chargeOwner();
        scans.startScans();
        charge(context.scans, scans.inFlightCount());
        leases.wakeWaiters();
        for (String memberId : List.copyOf(joining)) {
            Session session = members.get(memberId);
            if (session == null || session.topicIds().stream().allMatch(scans::hasStartOffsets)) {
                joining.remove(memberId);
                context.completions.add(new StateChange.Completion<>(
                        new JoinKey(state.name, memberId),
                        new ShareReply.Joined(session != null, state.settings.heartbeatMillis())));
            }
        }
    }

    /** Returns whether the group has held nothing but its settings for too long. */
    boolean hasExpired() {
        long sinceMillis = state.header.getUnusedSinceMillis();
        return sinceMillis != 0 && context.nowMillis - sinceMillis >= UNUSED_MILLIS_MAX && !retainsKafkaConfigs();
    }

    /** Returns whether a later Kafka consumer may depend on the configs, for example to start at the earliest offset. */
    boolean retainsKafkaConfigs() {
        return state.settings.kafkaDefaults()
                && !state.header.getLeftByDelete()
                && !state.header.getOverridesMap().equals(ShareSettings.KAFKA);
    }

    /** Updates what the group counts against its owner's fair shares. The owner never changes. */
    private void chargeOwner() {
        charge(context.groups, 1);
        charge(context.members, members.size());
        charge(context.partitions, state.cursors.size());
        charge(context.tracked, state.messages.size());
        charge(context.scans, scans.inFlightCount());
    }

    void releaseCapacities() {
        charged.forEach((capacity, amount) -> capacity.add(state.owner(), -amount));
    }

    private void charge(Capacity capacity, int amount) {
        capacity.add(state.owner(), (long) amount - charged.getOrDefault(capacity, 0));
        charged.put(capacity, amount);
    }

    /** Returns the number of consumers that are members or hold leases. */
    int consumerCount() {
        Set<String> consumers = new HashSet<>(members.keySet());
        state.index().leased().forEach(message -> consumers.add(message.delivery.getMemberId()));
        return consumers.size();
    }

    MessageInspector inspector() {
        return new MessageInspector(
                state, id -> members.containsKey(id) ? members.get(id).clientId() : "");
    }

    ShareReply.GroupSummary summary() {
        return new ShareReply.GroupSummary(
                state.name, members.size(), breaker.isOpen(), state.header.getSettingsOnly());
    }

    private ShareReply describe(int brokerId) {
        Map<String, Integer> leased = new HashMap<>();
        state.index().leased().forEach(message -> leased.merge(message.delivery.getMemberId(), 1, Integer::sum));
        List<ShareReply.MemberSummary> summaries = new ArrayList<>();
        members.forEach((id, session) -> summaries.add(new ShareReply.MemberSummary(
                ShareContext.memberIdOf(id),
                session.clientId(),
                session.host(),
                session.topicIds(),
                leased.getOrDefault(id, 0))));
        Map<PartitionKey, List<TrackedMessage>> tracked =
                state.messages.values().stream().collect(Collectors.groupingBy(TrackedMessage::partition));
        List<ShareReply.PartitionProgress> partitions = new ArrayList<>();
        Map<Long, ShareReply.RedriveProgress> resolved = new TreeMap<>();
        state.cursors.forEach((key, cursor) -> {
            if (cursor.getDeadLetterTopicId() != 0) {
                resolved.put(cursor.getDeadLetterTopicId(), ShareReply.RedriveProgress.of(cursor));
            } else if (cursor.getPosition() != ShareEffect.UNDECIDED) {
                partitions.add(progress(cursor, tracked.getOrDefault(key, List.of())));
            }
        });
        return new ShareReply.Described(
                state.settings.values(),
                state.header.getOverridesMap().keySet(),
                state.header.getSettingsOnly(),
                breaker.isOpen(),
                summaries,
                partitions,
                state.cursors.keySet().stream()
                        .map(PartitionKey::topicId)
                        .distinct()
                        .toList(),
                resolved,
                brokerId);
    }

    private static ShareReply.PartitionProgress progress(StoredCursor cursor, List<TrackedMessage> tracked) {
        return new ShareReply.PartitionProgress(
                ShareGroupState.keyOf(cursor),
                tracked.stream()
                        .mapToLong(message -> message.stored.getOffset())
                        .reduce(cursor.getPosition(), Math::min),
                cursor.getPosition(),
                tracked.size(),
                tracked.stream()
                        .filter(message -> message.status() == Status.LEASED)
                        .count(),
                tracked.stream()
                        .filter(message -> message.status() == Status.DELAYED)
                        .count(),
                cursor.getDeadLettered(),
                cursor.getLost());
    }
}
