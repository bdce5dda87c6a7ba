package io.millrace.broker.coordinator.group.state;

import io.millrace.broker.coordinator.group.assign.AssignorRegistry;
import io.millrace.broker.error.ApiError;
import io.millrace.broker.routing.PartitionKey;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The state machine for the groups of one coordinator. It takes a command and the current time, and returns coordinator
 * records and a reply. The records are applied locally at once, but the reply may be sent only after they are
 * committed. If the commit fails, the caller must rebuild the state machine from the log.
 *
 * <p>All times are milliseconds on the coordinator's monotonic clock. Wall clocks are never used.
 *
 * <p><b>Why two members never process the same partition.</b> A partition is granted only when no member owns it or is
 * still revoking it, and each grant has a higher group epoch. A partition counts as revoked in two cases:
 *
 * <ul>
 *   <li>The owner's heartbeat omits it, and the heartbeat's epoch shows that the owner knew of the grant. A heartbeat
 *       with an earlier epoch may be delayed, and proves nothing.
 *   <li>The owner's timeout has expired. The member has then stopped by itself, because its timer started before the
 *       coordinator's.
 * </ul>
 *
 * <p>See {@code groups.proto} for the member's side of the protocol.
 */
public final class GroupStateMachine {
    /** The maximum interval between records of how long groups have been empty. */
    private static final long EMPTY_RECORD_INTERVAL_MILLIS = 3_600_000;

    /**
     * The limits of a coordinator.
     *
     * @param groupsMax the maximum number of groups per coordinator
     * @param membersMax the maximum number of members per group
     * @param offsetsRetentionMillis how long a group without members is kept
     * @param deposedMillisMax how long a deposed coordinator may keep acknowledging heartbeats before it notices; its
     *     successor extends all sessions by this time
     */
    public record Limits(int groupsMax, int membersMax, long offsetsRetentionMillis, long deposedMillisMax) {
        private long emptyRecordIntervalMillis() {
            return Math.max(1, Math.min(EMPTY_RECORD_INTERVAL_MILLIS, offsetsRetentionMillis / 10));
        }
    }

    /**
     * The result of a command.
     *
     * @param records must be committed before the reply is sent
     */
    public record Decision(List<CoordinatorRecord> records, GroupReply reply) {}

    private final GroupTable table;
    private final AssignorRegistry assignors;
    private final Limits limits;
    private final TargetAssignmentBuilder targets;
    private final SessionTracker sessions = new SessionTracker();
    /** For each empty group, the local time since which its emptiness has not been recorded in the log. */
    private final Map<String, Long> emptySince = new HashMap<>();

    private TopicsSnapshot topics = TopicsSnapshot.NONE;
    private long emptyRecordedMillis;

    /** Creates a state machine that takes over the groups in the table, if there are any. */
    public GroupStateMachine(GroupTable table, AssignorRegistry assignors, Limits limits, long nowMillis) {
        this.table = table;
        this.assignors = assignors;
        this.targets = new TargetAssignmentBuilder(assignors);
        this.limits = limits;
        this.emptyRecordedMillis = nowMillis;
        table.groups().values().forEach(group -> takeOver(group, nowMillis + limits.deposedMillisMax(), nowMillis));
    }

    private void takeOver(ConsumerGroup group, long sinceMillis, long nowMillis) {
        if (group.members().isEmpty()) {
            emptySince.put(group.name(), nowMillis);
        }
        group.members().forEach((id, member) -> {
            SessionTracker.Key key = new SessionTracker.Key(group.name(), id);
            sessions.renew(key, sinceMillis + member.settings().sessionTimeoutMillis());
            if (!member.revoking().isEmpty()) {
                sessions.startRevocation(key, member.settings(), sinceMillis);
            }
        });
    }

    public GroupTable table() {
        return table;
    }

    /** Returns the next time at which {@link #expire} has work to do, unless another event comes first. */
    public OptionalLong nextDeadlineMillis() {
        OptionalLong next = sessions.nextDeadlineMillis();
        if (emptySince.isEmpty()) {
            return next;
        }
        long recordAtMillis = emptyRecordedMillis + limits.emptyRecordIntervalMillis();
        return OptionalLong.of(next.isPresent() ? Math.min(next.getAsLong(), recordAtMillis) : recordAtMillis);
    }

    public Decision handle(GroupCommand command, long nowMillis) {
        DecisionBuilder decision = new DecisionBuilder(table, nowMillis);
        GroupReply reply = reply(command, decision);
        return decision.build(reply);
    }

    private GroupReply reply(GroupCommand command, DecisionBuilder decision) {
        if (command instanceof GroupCommand.Heartbeat heartbeat) {
            return heartbeat(heartbeat, decision);
        } else if (command instanceof GroupCommand.Commit commit) {
            return commit(commit, decision);
        } else if (command instanceof GroupCommand.FetchOffsets fetch) {
            return fetchOffsets(fetch);
        } else if (command instanceof GroupCommand.Leave leave) {
            return leave(leave, decision);
        } else if (command instanceof GroupCommand.ListGroups) {
            return new GroupReply.Listed(table.groups().values().stream()
                    .map(group -> new GroupReply.Summary(
                            group.name(), group.state(), group.members().size()))
                    .toList());
        } else if (command instanceof GroupCommand.Describe describe) {
            return table.group(describe.group())
                    .map(this::describe)
                    .orElseGet(() -> error(new ApiError.UnknownGroup(describe.group())));
        } else if (command instanceof GroupCommand.Delete delete) {
            return delete(delete, decision);
        }
        throw new IllegalStateException("unexpected command: " + command);
    }

    // Members.

    private GroupReply heartbeat(GroupCommand.Heartbeat heartbeat, DecisionBuilder decision) {
        SessionTracker.Key key = new SessionTracker.Key(heartbeat.group(), heartbeat.memberId());
        Optional<ConsumerGroup> group = table.group(heartbeat.group());
        Optional<Member> found = group.flatMap(known -> known.member(heartbeat.memberId()));
        if (found.isEmpty() && heartbeat.epoch() == 0) {
            return join(heartbeat, decision);
        } else if (found.isEmpty() || found.get().temporarilyLeft()) {
            return error(new ApiError.UnknownMember(key.group(), key.memberId()));
        }
        Member member = found.get();
        boolean isRejoin = heartbeat.epoch() == 0;
        if (heartbeat.epoch() > member.epoch()) {
            return error(epochAheadError(key.memberId(), heartbeat.epoch(), member));
        } else if (!isRejoin && heartbeat.epoch() < sessions.seenEpoch(key)) {
            return error(
                    new ApiError.FencedMemberEpoch(key.group(), key.memberId(), heartbeat.epoch(), member.epoch()));
        }
        MemberSettings membership = heartbeat
                .settings()
                .map(changed -> changed.withTimeoutsNotBelow(member.settings()))
                .orElse(member.settings());
        Optional<ApiError> problem = heartbeat.settings().flatMap(changed -> validate(changed, member.settings()));
        if (problem.isPresent()) {
            return error(problem.get());
        }
        sessions.renew(key, decision.nowMillis + membership.sessionTimeoutMillis());
        sessions.observeEpoch(key, heartbeat.epoch());
        if (heartbeat.epoch() == member.epoch()) {
            sessions.acknowledgeRevocation(key, decision.nowMillis + membership.rebalanceTimeoutMillis());
        }
        boolean changed = !isRejoin && !membership.equals(member.settings());
        if (changed) {
            decision.emit(new CoordinatorRecord.MemberRecord(key.group(), key.memberId(), member.with(membership)));
            updateTargets(group.orElseThrow(), decision);
        }
        boolean released = !isRejoin && confirmRevocations(key, heartbeat, decision);
        if (changed || released) {
            reconcile(group.orElseThrow(), decision);
        }
        return assigned(key.group(), key.memberId());
    }

    /**
     * Returns the error for a member epoch that is ahead of this coordinator. Either the epoch comes from a newer
     * coordinator, and a retry will succeed, or it is invalid, and the session will expire.
     */
    private static ApiError epochAheadError(String memberId, long epoch, Member known) {
        return new ApiError.CoordinatorUnavailable(
                "member '" + memberId + "' sent epoch " + epoch + ", but this coordinator has epoch " + known.epoch()
                        + "; either the coordinator is being replaced, or the epoch is invalid"
                        + " and the member must rejoin with epoch 0");
    }

    private GroupReply join(GroupCommand.Heartbeat heartbeat, DecisionBuilder decision) {
        if (heartbeat.settings().isEmpty()) {
            return error(new ApiError.InvalidRequest("subscription", "is required when joining"));
        }
        MemberSettings membership = heartbeat.settings().get();
        Optional<ApiError> problem = validate(membership, membership);
        if (problem.isPresent()) {
            return error(problem.get());
        }
        String name = heartbeat.group();
        Optional<Map.Entry<String, Member>> previousInstance =
                membership.isStatic() ? instance(name, membership.instanceId()) : Optional.empty();
        if (previousInstance.isPresent() && !previousInstance.get().getValue().temporarilyLeft()) {
            return error(new ApiError.InstanceIdInUse(
                    name, membership.instanceId(), previousInstance.get().getKey()));
        }
        if (!hasCapacityFor(name)) {
            return tooManyGroups(name);
        }
        int members = table.group(name).map(group -> group.members().size()).orElse(0);
        if (previousInstance.isEmpty() && members >= limits.membersMax()) {
            return error(new ApiError.GroupFull(name, limits.membersMax()));
        }
        long epoch = decision.newEpoch(name);
        Member member = Member.joining(membership, epoch);
        if (previousInstance.isPresent()) {
            // Keep the targets unchanged, so that the other members are not affected.
            member = member.withTarget(previousInstance.get().getValue().target());
            remove(name, previousInstance.get().getKey(), decision);
        }
        decision.emit(new CoordinatorRecord.MemberRecord(name, heartbeat.memberId(), member));
        emptySince.remove(name);
        SessionTracker.Key key = new SessionTracker.Key(name, heartbeat.memberId());
        sessions.renew(key, decision.nowMillis + membership.sessionTimeoutMillis());
        // This may be a delayed duplicate of a join whose member has expired. This fences that member's earlier epoch.
        sessions.observeEpoch(key, epoch);
        ConsumerGroup group = table.group(name).orElseThrow();
        if (previousInstance.isEmpty()
                || !previousInstance.get().getValue().settings().equals(membership)) {
            updateTargets(group, decision);
        }
        reconcile(group, decision);
        return assigned(name, heartbeat.memberId());
    }

    private boolean hasCapacityFor(String group) {
        return table.group(group).isPresent() || table.groups().size() < limits.groupsMax();
    }

    private GroupReply tooManyGroups(String group) {
        return error(new ApiError.TooManyGroups(group, limits.groupsMax()));
    }

    private Optional<Map.Entry<String, Member>> instance(String group, String instanceId) {
        return table.group(group).flatMap(known -> known.members().entrySet().stream()
                .filter(entry -> entry.getValue().settings().instanceId().equals(instanceId))
                .findFirst());
    }

    private Optional<ApiError> validate(MemberSettings membership, MemberSettings before) {
        if (!membership.instanceId().equals(before.instanceId())) {
            return Optional.of(new ApiError.InvalidRequest("instance_id", "cannot be changed after joining"));
        } else if (!membership.assignor().isEmpty() && !assignors.names().contains(membership.assignor())) {
            return Optional.of(new ApiError.InvalidRequest(
                    "assignor", "'" + membership.assignor() + "' is not one of " + assignors.names()));
        }
        return SubscriptionPatterns.validate(membership.pattern())
                .map(problem -> new ApiError.InvalidRequest("pattern", problem));
    }

    /**
     * Completes the revocations that a heartbeat confirms, and returns whether there were any. A heartbeat confirms
     * only partitions that were granted in its epoch or earlier.
     */
    private boolean confirmRevocations(
            SessionTracker.Key key, GroupCommand.Heartbeat heartbeat, DecisionBuilder decision) {
        Member member = table.group(key.group())
                .flatMap(group -> group.member(key.memberId()))
                .orElseThrow();
        SortedMap<PartitionKey, Long> remaining = member.revokingSince();
        boolean released = remaining
                .entrySet()
                .removeIf(held -> held.getValue() <= heartbeat.epoch()
                        && !heartbeat.owned().contains(held.getKey()));
        if (released) {
            updateRevoking(key, member, remaining, decision);
        }
        return released;
    }

    private void updateRevoking(
            SessionTracker.Key key, Member member, SortedMap<PartitionKey, Long> remaining, DecisionBuilder decision) {
        decision.emit(new CoordinatorRecord.MemberRecord(key.group(), key.memberId(), member.withRevoking(remaining)));
        if (remaining.isEmpty()) {
            sessions.finishRevocation(key);
        }
    }

    private GroupReply leave(GroupCommand.Leave leave, DecisionBuilder decision) {
        Optional<ConsumerGroup> group = table.group(leave.group());
        Optional<Member> found = group.flatMap(known -> known.member(leave.memberId()));
        if (found.isEmpty()) {
            return new GroupReply.Done();
        }
        if (leave.retainAssignment() && found.get().settings().isStatic()) {
            SessionTracker.Key key = new SessionTracker.Key(leave.group(), leave.memberId());
            decision.emit(new CoordinatorRecord.MemberRecord(
                    leave.group(), leave.memberId(), found.get().leftTemporarily()));
            sessions.finishRevocation(key);
            sessions.renew(key, decision.nowMillis + found.get().settings().sessionTimeoutMillis());
        } else {
            remove(leave.group(), leave.memberId(), decision);
            updateTargets(group.orElseThrow(), decision);
        }
        reconcile(group.orElseThrow(), decision);
        return new GroupReply.Done();
    }

    private void remove(String group, String memberId, DecisionBuilder decision) {
        long epoch = decision.newEpoch(group);
        decision.emit(new CoordinatorRecord.MemberTombstone(group, memberId));
        sessions.remove(new SessionTracker.Key(group, memberId));
        if (table.group(group).orElseThrow().members().isEmpty()) {
            decision.emit(new CoordinatorRecord.GroupRecord(group, epoch, 0));
            emptySince.put(group, decision.nowMillis);
        }
    }

    /** Returns a member's current assignment, for example for a delayed heartbeat. */
    public GroupReply assigned(String group, String memberId) {
        return table.group(group)
                .flatMap(known -> known.member(memberId))
                .filter(member -> !member.temporarilyLeft())
                .<GroupReply>map(member -> {
                    Set<PartitionKey> owned = member.ownedSince().keySet();
                    return new GroupReply.Assigned(
                            member.epoch(),
                            List.copyOf(owned),
                            names(owned),
                            member.settings().sessionTimeoutMillis(),
                            member.settings().rebalanceTimeoutMillis());
                })
                .orElseGet(() -> error(new ApiError.UnknownMember(group, memberId)));
    }

    // Assignment.

    /** Recomputes the target assignment, and emits records only for the members whose target changed. */
    private void updateTargets(ConsumerGroup group, DecisionBuilder decision) {
        targets.of(group, topics).forEach((id, target) -> {
            Member member = group.member(id).orElseThrow();
            if (!member.target().equals(target)) {
                decision.emit(new CoordinatorRecord.MemberRecord(group.name(), id, member.withTarget(target)));
            }
        });
    }

    /**
     * Revokes the partitions that are not in a member's target, and grants those that are, if no other member holds
     * them.
     */
    private void reconcile(ConsumerGroup group, DecisionBuilder decision) {
        Map<PartitionKey, String> owners = group.owners();
        for (String id : List.copyOf(group.members().keySet())) {
            Member member = group.member(id).orElseThrow();
            if (member.temporarilyLeft()) {
                continue;
            }
            SortedMap<PartitionKey, Long> owned = member.ownedSince();
            SortedMap<PartitionKey, Long> revoking = member.revokingSince();
            boolean revokes = owned.entrySet().removeIf(held -> {
                boolean isRevoked = !member.target().contains(held.getKey());
                if (isRevoked) {
                    revoking.put(held.getKey(), held.getValue());
                }
                return isRevoked;
            });
            boolean grants = false;
            for (PartitionKey partition : member.target()) {
                if (!owners.containsKey(partition)) {
                    owners.put(partition, id);
                    owned.put(partition, decision.newEpoch(group.name()));
                    grants = true;
                }
            }
            if (revokes || grants) {
                decision.emit(new CoordinatorRecord.MemberRecord(
                        group.name(), id, member.withOwned(owned, revoking, decision.newEpoch(group.name()))));
            }
            if (revokes) {
                sessions.startRevocation(
                        new SessionTracker.Key(group.name(), id), member.settings(), decision.nowMillis);
            }
        }
    }

    // Offsets.

    private GroupReply commit(GroupCommand.Commit commit, DecisionBuilder decision) {
        Optional<ConsumerGroup> group = table.group(commit.group());
        Optional<Member> member =
                group.flatMap(known -> known.member(commit.memberId())).filter(known -> !known.temporarilyLeft());
        boolean fromMember = !commit.memberId().isEmpty();
        int members = group.map(known -> known.members().size()).orElse(0);
        if (!fromMember && members > 0) {
            return error(new ApiError.GroupNotEmpty(commit.group(), members));
        } else if (fromMember && member.isEmpty()) {
            return error(new ApiError.UnknownMember(commit.group(), commit.memberId()));
        } else if (!hasCapacityFor(commit.group())) {
            return tooManyGroups(commit.group());
        } else if (fromMember && commit.epoch() > member.get().epoch()) {
            return error(epochAheadError(commit.memberId(), commit.epoch(), member.get()));
        } else if (fromMember && commit.epoch() < 1) {
            return error(new ApiError.FencedMemberEpoch(
                    commit.group(),
                    commit.memberId(),
                    commit.epoch(),
                    member.get().epoch()));
        }
        SortedMap<PartitionKey, Long> held = member.map(Member::ownedSince).orElseGet(TreeMap::new);
        member.ifPresent(known -> held.putAll(known.revokingSince()));
        List<GroupReply.CommitOutcome> outcomes = new ArrayList<>();
        for (GroupCommand.PartitionOffset offset : commit.offsets()) {
            Long since = held.get(offset.partition());
            if (fromMember && (since == null || since > commit.epoch())) {
                outcomes.add(notCommitted(new ApiError.PartitionNotOwned(
                        commit.group(),
                        commit.memberId(),
                        offset.topic(),
                        offset.partition().partition())));
            } else if (topics.isDeleted(offset.partition())) {
                outcomes.add(notCommitted(new ApiError.UnknownTopic(offset.topic())));
            } else {
                outcomes.add(
                        new GroupReply.CommitOutcome(Optional.of(commit(commit, offset, decision)), Optional.empty()));
            }
        }
        return new GroupReply.OffsetsCommitted(outcomes);
    }

    /** Commits one offset, and returns the offset that is committed afterwards. */
    private long commit(GroupCommand.Commit commit, GroupCommand.PartitionOffset offset, DecisionBuilder decision) {
        String name = commit.group();
        Optional<OffsetAndMetadata> before = table.group(name)
                .flatMap(group -> Optional.ofNullable(group.offsets().get(offset.partition())));
        if (before.isPresent()
                && !commit.allowRewind()
                && offset.committed().offset() < before.get().offset()) {
            return before.get().offset();
        }
        if (commit.memberId().isEmpty()) {
            markInUse(name, decision);
        }
        if (!before.equals(Optional.of(offset.committed()))) {
            decision.emit(new CoordinatorRecord.OffsetRecord(name, offset.partition(), offset.committed()));
        }
        return offset.committed().offset();
    }

    /** Restarts the retention period of an empty group that is still in use. */
    private void markInUse(String name, DecisionBuilder decision) {
        Optional<ConsumerGroup> group = table.group(name);
        if (group.isEmpty() || group.get().emptyMillis() > 0) {
            decision.emit(new CoordinatorRecord.GroupRecord(
                    name, group.map(ConsumerGroup::epoch).orElse(0L), 0));
        }
        emptySince.put(name, decision.nowMillis);
    }

    private static GroupReply.CommitOutcome notCommitted(ApiError failure) {
        return new GroupReply.CommitOutcome(Optional.empty(), Optional.of(failure));
    }

    private GroupReply fetchOffsets(GroupCommand.FetchOffsets fetch) {
        Optional<ConsumerGroup> group = table.group(fetch.group());
        if (!fetch.memberId().isEmpty()) {
            Optional<Member> member = group.flatMap(known -> known.member(fetch.memberId()));
            if (member.isEmpty()) {
                return error(new ApiError.UnknownMember(fetch.group(), fetch.memberId()));
            } else if (fetch.epoch() > member.get().epoch()) {
                return error(epochAheadError(fetch.memberId(), fetch.epoch(), member.get()));
            }
        }
        List<GroupReply.OffsetEntry> offsets =
                group.map(GroupStateMachine::offsetsOf).orElse(List.of());
        return new GroupReply.Offsets(
                offsets,
                names(offsets.stream().map(GroupReply.OffsetEntry::partition).toList()));
    }

    private static List<GroupReply.OffsetEntry> offsetsOf(ConsumerGroup group) {
        return group.offsets().entrySet().stream()
                .map(entry -> new GroupReply.OffsetEntry(entry.getKey(), entry.getValue()))
                .toList();
    }

    // Administration and expiry.

    private GroupReply describe(ConsumerGroup group) {
        Set<PartitionKey> named = new TreeSet<>(group.owners().keySet());
        named.addAll(group.offsets().keySet());
        return new GroupReply.Described(
                group.name(),
                group.state(),
                group.epoch(),
                TargetAssignmentBuilder.assignorOf(group),
                new TreeMap<>(group.members()),
                offsetsOf(group),
                names(named));
    }

    private GroupReply delete(GroupCommand.Delete delete, DecisionBuilder decision) {
        Optional<ConsumerGroup> group = table.group(delete.group());
        if (group.isEmpty()) {
            return error(new ApiError.UnknownGroup(delete.group()));
        }
        int members = group.get().members().size();
        if (members > 0) {
            return error(new ApiError.GroupNotEmpty(delete.group(), members));
        }
        deleteGroup(delete.group(), decision);
        return new GroupReply.Done();
    }

    private void deleteGroup(String group, DecisionBuilder decision) {
        decision.emit(new CoordinatorRecord.GroupTombstone(group));
        emptySince.remove(group);
    }

    /** Handles a change of topics, partitions or racks. */
    public Decision topicsChanged(TopicsSnapshot now, long nowMillis) {
        DecisionBuilder decision = new DecisionBuilder(table, nowMillis);
        topics = now;
        for (ConsumerGroup group : List.copyOf(table.groups().values())) {
            for (PartitionKey partition : List.copyOf(group.offsets().keySet())) {
                if (topics.isDeleted(partition)) {
                    decision.emit(new CoordinatorRecord.OffsetTombstone(group.name(), partition));
                }
            }
            if (!group.members().isEmpty()) {
                updateTargets(group, decision);
                reconcile(group, decision);
            }
        }
        return decision.build(new GroupReply.Done());
    }

    /** Expires sessions, revocations and empty groups. See {@link #nextDeadlineMillis}. */
    public Decision expire(long nowMillis) {
        DecisionBuilder decision = new DecisionBuilder(table, nowMillis);
        for (Optional<SessionTracker.Key> due = sessions.due(nowMillis);
                due.isPresent();
                due = sessions.due(nowMillis)) {
            SessionTracker.Key key = due.get();
            ConsumerGroup group = table.group(key.group()).orElseThrow();
            if (sessions.isExpired(key, nowMillis)) {
                remove(key.group(), key.memberId(), decision);
                updateTargets(group, decision);
            } else {
                updateRevoking(key, group.member(key.memberId()).orElseThrow(), new TreeMap<>(), decision);
            }
            reconcile(group, decision);
        }
        if (nowMillis >= emptyRecordedMillis + limits.emptyRecordIntervalMillis()) {
            recordEmptyGroups(decision);
        }
        return decision.build(new GroupReply.Done());
    }

    /**
     * Records how long each group has been empty, and deletes the expired ones. Only time during which a coordinator
     * was running counts.
     */
    private void recordEmptyGroups(DecisionBuilder decision) {
        emptyRecordedMillis = decision.nowMillis;
        for (Map.Entry<String, Long> since : List.copyOf(emptySince.entrySet())) {
            ConsumerGroup group = table.group(since.getKey()).orElseThrow();
            long empty = group.emptyMillis() + decision.nowMillis - since.getValue();
            if (empty >= limits.offsetsRetentionMillis()) {
                deleteGroup(group.name(), decision);
            } else {
                decision.emit(new CoordinatorRecord.GroupRecord(group.name(), group.epoch(), empty));
                emptySince.put(group.name(), decision.nowMillis);
            }
        }
    }

    private SortedMap<Long, String> names(Iterable<PartitionKey> partitions) {
        SortedMap<Long, String> names = new TreeMap<>();
        for (PartitionKey partition : partitions) {
            topics.withId(partition.topicId()).ifPresent(topic -> names.put(topic.id(), topic.name()));
        }
        return names;
    }

    private static GroupReply error(ApiError failure) {
        return new GroupReply.Rejected(failure);
    }
}
