package io.millrace.coordinator.group.state;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.SecurityMetadata;
import io.millrace.coordinator.classic.ClassicGroupMetadata;
import io.millrace.coordinator.group.assign.AssignorRegistry;
import io.millrace.coordinator.runtime.CoordinatorStateMachine;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.node.error.ApiError;
import io.millrace.node.security.Authorizer;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The state machine for the groups of one coordinator. It manages the life cycle of groups, and passes commits to
 * {@link OffsetCommits} and membership commands to {@link GroupMembership} and {@link ClassicMembership}.
 */
public final class GroupStateMachine implements CoordinatorStateMachine<GroupCommand, CoordinatorRecord, GroupReply> {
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
     * @param initialRebalanceDelayMillis how long the first rebalance of a classic group waits for another member
     * @param bytesMax the estimated heap size of all members and offsets, without classic members
     */
    public record Limits(
            int groupsMax,
            int membersMax,
            long offsetsRetentionMillis,
            long deposedMillisMax,
            long initialRebalanceDelayMillis,
            long bytesMax) {
        /** Creates limits without an initial rebalance delay or a limit on bytes. */
        public Limits(int groupsMax, int membersMax, long offsetsRetentionMillis, long deposedMillisMax) {
            this(groupsMax, membersMax, offsetsRetentionMillis, deposedMillisMax, 0, Long.MAX_VALUE);
        }

        private long emptyRecordIntervalMillis() {
            return Math.max(1, Math.min(EMPTY_RECORD_INTERVAL_MILLIS, offsetsRetentionMillis / 10));
        }
    }

    private final GroupTable table;
    private final Authorizer authorizer;
    private final Limits limits;
    private final GroupMembership membership;
    private final KafkaConsumerMembership kafkaConsumers;
    private final ClassicMembership classic;
    private final MixedGroups mixed;
    private final TransactionalOffsets transactions;
    private final OffsetCommits commits;
    private final GroupAdmission admission;
    /** For each empty group, the local time since which its emptiness has not been recorded in the log. */
    private final Map<String, Long> emptySince = new HashMap<>();

    private TopicsSnapshot topics = TopicsSnapshot.NONE;
    private SecurityMetadata security = SecurityMetadata.EMPTY;
    private long emptyRecordedMillis;

    /**
     * Creates a state machine that takes over the groups in the table, if there are any.
     *
     * @param authorizer limits a pattern subscription to the topics that its subscriber may read
     */
    public GroupStateMachine(
            GroupTable table, AssignorRegistry assignors, Authorizer authorizer, Limits limits, long nowMillis) {
        this.table = table;
        this.authorizer = authorizer;
        this.membership = new GroupMembership(table, assignors, limits);
        this.classic = new ClassicMembership(table, limits);
        this.mixed = new MixedGroups(table, membership, classic);
        this.kafkaConsumers = new KafkaConsumerMembership(table, membership, mixed);
        this.transactions = new TransactionalOffsets(table, nowMillis);
        this.commits = new OffsetCommits(table, classic, transactions, this::markInUse);
        this.admission = new GroupAdmission(table, membership, classic.groups, limits.groupsMax());
        this.limits = limits;
        table.setLimits(limits);
        this.emptyRecordedMillis = nowMillis;
        for (ConsumerGroup group : table.groups().values()) {
            membership.takeOver(group, nowMillis + limits.deposedMillisMax());
            classic.takeOver(group, nowMillis + limits.deposedMillisMax());
            trackEmptiness(group.name(), nowMillis);
        }
    }

    @Override
    public List<Capacity> capacities() {
        return List.of(table.groupCount, table.bytes, classic.groups.capacity(), table.patternCost);
    }

    public GroupTable table() {
        return table;
    }

    @Override
    public OptionalLong nextDeadlineMillis() {
        OptionalLong next = Stream.of(
                        membership.nextDeadlineMillis(),
                        classic.nextDeadlineMillis(),
                        transactions.nextDeadlineMillis())
                .flatMapToLong(OptionalLong::stream)
                .min();
        if (emptySince.isEmpty()) {
            return next;
        }
        long recordAtMillis = emptyRecordedMillis + limits.emptyRecordIntervalMillis();
        return OptionalLong.of(next.isPresent() ? Math.min(next.getAsLong(), recordAtMillis) : recordAtMillis);
    }

    @Override
    public Optional<String> keyAfter(String key) {
        return table.keyAfter(key);
    }

    @Override
    public List<CoordinatorRecord> snapshot(String key) {
        return table.records(CoordinatorRecord.groupOf(key));
    }

    @Override
    public Decision<CoordinatorRecord, GroupReply> handle(GroupCommand command, long nowMillis) {
        return handle(command, Owner.NONE, nowMillis);
    }

    @Override
    public Decision<CoordinatorRecord, GroupReply> handle(GroupCommand command, Owner caller, long nowMillis) {
        DecisionBuilder decision = new DecisionBuilder(table, nowMillis);
        decision.caller = caller;
        GroupReply reply = admission
                .check(command, caller)
                .map(GroupStateMachine::error)
                .orElseGet(() -> reply(command, decision));
        return new Decision<>(finish(decision), reply, decision.deferral());
    }

    private StateChange<CoordinatorRecord, GroupReply> finish(DecisionBuilder decision) {
        mixed.finish(decision);
        StateChange<CoordinatorRecord, GroupReply> change = decision.build();
        change.records().forEach(record -> trackEmptiness(record.group(), decision.nowMillis));
        return change;
    }

    private void trackEmptiness(String group, long nowMillis) {
        if (table.group(group).filter(ConsumerGroup::isEmpty).isPresent()) {
            emptySince.putIfAbsent(group, nowMillis);
        } else {
            emptySince.remove(group);
        }
    }

    private GroupReply reply(GroupCommand command, DecisionBuilder decision) {
        if (command instanceof GroupCommand.EndTransaction end) { // never rejected, so that no transaction hangs
            transactions.end(end, decision);
            return new GroupReply.Done();
        } else if (command instanceof GroupCommand.ListPositions list) {
            return positions(list.partition());
        } else if (command instanceof GroupCommand.ListPending) {
            return new GroupReply.PendingListed(transactions.listPending());
        } else if (command instanceof GroupCommand.ListGroups) {
            return new GroupReply.Listed(
                    table.groups().values().stream().map(this::summary).toList());
        } else if (table.group(command.group()).filter(ConsumerGroup::isDamaged).isPresent()
                && !(command instanceof GroupCommand.Describe
                        || command instanceof GroupCommand.DescribeClassic
                        || command instanceof GroupCommand.Delete)) {
            return error(new ApiError.CoordinatorUnavailable("a stored record of group '" + command.group()
                    + "' is malformed; check the group's offsets, delete the group, and set the offsets again"));
        } else if (command instanceof GroupCommand.Heartbeat heartbeat) {
            return membership.heartbeat(heartbeat, decision);
        } else if (command instanceof GroupCommand.ConsumerHeartbeat heartbeat) {
            return kafkaConsumers.heartbeat(heartbeat, decision);
        } else if (command instanceof GroupCommand.Commit commit) {
            return commits.commit(commit, decision);
        } else if (command instanceof GroupCommand.TransactionalCommit commit) {
            return commits.commit(commit, decision);
        } else if (command instanceof GroupCommand.FetchOffsets fetch) {
            if (fetch.requireStable()) {
                decision.emit(new CoordinatorRecord.Barrier(fetch.group()));
            }
            return fetchOffsets(fetch);
        } else if (command instanceof GroupCommand.Leave leave) {
            return membership.leave(leave, decision);

        } else if (command instanceof GroupCommand.Classic request) {
            return mixed.handle(request, decision);
        } else if (command instanceof GroupCommand.KafkaCommit commit) {
            return commits.commit(commit, decision);
        } else if (command instanceof GroupCommand.DeleteOffsets delete) {
            return deleteOffsets(delete, decision);
        } else if (command instanceof GroupCommand.DescribeClassic describe) {
            return table.group(describe.group())
                    .map(group -> asClassic(group)
                            .<GroupReply>map(GroupReply.ClassicDescribed::new)
                            .orElseGet(() -> describe(group)))
                    .orElseGet(() -> error(new ApiError.UnknownGroup(describe.group())));
        } else if (command instanceof GroupCommand.Describe describe) {
            return table.group(describe.group())
                    .map(this::describe)
                    .orElseGet(() -> error(new ApiError.UnknownGroup(describe.group())));
        } else if (command instanceof GroupCommand.Configure change) {
            return configure(change, decision);
        } else if (command instanceof GroupCommand.Delete delete) {
            return delete(delete, decision);
        }
        throw new IllegalStateException("unexpected command: " + command);
    }

    // Offsets.

    /** Restarts the retention period of an empty group that is still in use. */
    private void markInUse(String name, DecisionBuilder decision) {
        Optional<ConsumerGroup> group = table.group(name);
        if (group.isEmpty() || group.get().emptyMillis() > 0) {
            decision.emit(new CoordinatorRecord.GroupRecord(
                    name, group.map(ConsumerGroup::epoch).orElse(0L), 0));
        }
        emptySince.put(name, decision.nowMillis);
    }

    private GroupReply fetchOffsets(GroupCommand.FetchOffsets fetch) {
        Optional<ConsumerGroup> group = table.group(fetch.group());
        if (!fetch.memberId().isEmpty()) {
            Optional<Member> member = group.flatMap(known -> known.member(fetch.memberId()));
            if (member.isEmpty()) {
                return error(new ApiError.UnknownMember(fetch.group(), fetch.memberId()));
            } else if (member.get().isKafkaConsumer()
                    && fetch.epoch() != member.get().epoch()) {
                return error(new ApiError.FencedMemberEpoch(
                        fetch.group(),
                        fetch.memberId(),
                        fetch.epoch(),
                        member.get().epoch()));
            } else if (fetch.epoch() > member.get().epoch()) {
                return error(GroupMembership.epochAheadError(fetch.memberId(), fetch.epoch(), member.get()));
            }
        }
        List<GroupReply.OffsetEntry> offsets =
                group.map(GroupStateMachine::offsetsOf).orElse(List.of());
        List<PartitionKey> unstable = transactions.unstable(fetch.group());
        List<PartitionKey> named = new ArrayList<>(unstable);
        offsets.forEach(offset -> named.add(offset.partition()));
        return new GroupReply.Offsets(offsets, topics.names(named), unstable);
    }

    private static List<GroupReply.OffsetEntry> offsetsOf(ConsumerGroup group) {
        return group.offsets().entrySet().stream()
                .map(entry -> new GroupReply.OffsetEntry(entry.getKey(), entry.getValue()))
                .toList();
    }

    private GroupReply deleteOffsets(GroupCommand.DeleteOffsets delete, DecisionBuilder decision) {
        ConsumerGroup group = table.group(delete.group()).orElse(null);
        if (group == null) {
            return error(new ApiError.UnknownGroup(delete.group()));
        }
        Optional<Set<String>> classicTopics =
                classic.describe(group).map(ClassicMembership::subscribedTopics).orElse(Optional.of(Set.of()));
        if (classicTopics.isEmpty()) {
            return error(new ApiError.GroupNotEmpty(group.name(), memberCount(group)));
        }
        Set<String> subscribed = new HashSet<>(classicTopics.get());
        subscribed.addAll(topics.names(group.owners().keySet()).values()); // includes the matches of patterns
        group.members()
                .values()
                .forEach(member -> subscribed.addAll(member.settings().topics()));
        List<PartitionKey> kept = new ArrayList<>();
        for (PartitionKey partition : delete.partitions()) {
            if (topics.withId(partition.topicId())
                    .filter(topic -> subscribed.contains(topic.name()))
                    .isPresent()) {
                kept.add(partition);
                continue;
            }
            transactions.discard(group.name(), partition, pending -> true, decision);
            if (group.offsets().containsKey(partition)) {
                decision.emit(new CoordinatorRecord.OffsetTombstone(group.name(), partition));
            }
        }
        return new GroupReply.OffsetsDeleted(kept);
    }

    // Administration and expiry.

    private GroupReply configure(GroupCommand.Configure change, DecisionBuilder decision) {
        ConsumerTimeouts before = table.timeouts(change.group());
        var after = new ConsumerTimeouts(
                change.sessionMillis().orElse(before.sessionMillis()),
                change.heartbeatMillis().orElse(before.heartbeatMillis()));
        ConsumerTimeouts effective = after.orElse(change.defaults());
        if (!after.equals(before) && effective.heartbeatMillis() >= effective.sessionMillis()) {
            return error(new ApiError.InvalidRequest(
                    "consumer.heartbeat.interval.ms",
                    "is " + effective.heartbeatMillis() + ", but must be below the session timeout of "
                            + effective.sessionMillis()));
        } else if (!after.equals(before) && !change.validateOnly()) {
            markInUse(change.group(), decision);
            decision.emit(new CoordinatorRecord.TimeoutsRecord(change.group(), after));
        }
        return new GroupReply.Configured(after);
    }

    private int memberCount(ConsumerGroup group) {
        return group.members().size() + classic.memberCount(group.name());
    }

    /** As in Kafka, a group that has only had standalone commits counts as a classic group without a protocol type. */
    private Optional<ClassicGroupMetadata> asClassic(ConsumerGroup group) {
        return classic.describe(group)
                .filter(metadata -> group.members().isEmpty())
                .or(() -> Optional.of(ClassicGroupMetadata.empty(0)).filter(empty -> group.epoch() == 0));
    }

    private GroupReply.Summary summary(ConsumerGroup group) {
        return new GroupReply.Summary(
                group.name(),
                group.state(),
                memberCount(group),
                group.protocol(),
                asClassic(group)
                        .map(metadata -> new GroupReply.ClassicSummary(metadata.phase(), metadata.protocolType())));
    }

    private GroupReply describe(ConsumerGroup group) {
        Optional<ClassicGroupMetadata> metadata = classic.describe(group);
        SortedMap<String, Member> members = membersOf(group, metadata);
        Set<PartitionKey> named = new TreeSet<>(group.owners().keySet());
        members.values().forEach(member -> named.addAll(member.ownedSince().keySet()));
        named.addAll(group.offsets().keySet());
        group.members().values().forEach(member -> named.addAll(member.target()));
        return new GroupReply.Described(
                group.name(),
                group.state(),
                group.epoch(),
                group.protocol(),
                metadata.filter(known -> group.members().isEmpty())
                        .map(ClassicGroupMetadata::protocol)
                        .orElseGet(() -> TargetAssignmentBuilder.assignorOf(group)),
                members,
                members.keySet().stream()
                        .filter(id -> group.member(id).isEmpty())
                        .collect(Collectors.toSet()),
                offsetsOf(group).stream()
                        .filter(entry -> entry.committed().isPosition())
                        .toList(),
                topics.names(named));
    }

    private SortedMap<String, Member> membersOf(ConsumerGroup group, Optional<ClassicGroupMetadata> metadata) {
        SortedMap<String, Member> members = new TreeMap<>(group.members());
        metadata.ifPresent(known -> members.putAll(ClassicMembership.asNativeMembers(known, topics)));
        return members;
    }

    private GroupReply positions(PartitionKey partition) {
        List<GroupReply.Position> positions = new ArrayList<>();
        for (ConsumerGroup group : table.groups().values()) {
            if (consumes(group, partition)) {
                OffsetAndMetadata committed = group.offsets().get(partition);
                positions.add(new GroupReply.Position(
                        group.name(), committed == null ? -1 : Math.max(-1, committed.offset())));
            }
        }
        return new GroupReply.PositionsListed(positions);
    }

    private boolean consumes(ConsumerGroup group, PartitionKey partition) {
        long topicId = partition.topicId();
        var offsets = group.offsets().subMap(new PartitionKey(topicId, 0), new PartitionKey(topicId + 1, 0));
        return !offsets.isEmpty()
                || membersOf(group, classic.describe(group)).values().stream()
                        .flatMap(member -> member.owned().stream())
                        .anyMatch(held -> held.partition().equals(partition));
    }

    private GroupReply delete(GroupCommand.Delete delete, DecisionBuilder decision) {
        Optional<ConsumerGroup> group = table.group(delete.group());
        if (group.isEmpty()) {
            return error(new ApiError.UnknownGroup(delete.group()));
        }
        int members = memberCount(group.get());
        if (members > 0) {
            return error(new ApiError.GroupNotEmpty(delete.group(), members));
        } else if (group.get().isDamaged()) { // the lost record may have been a marker
            transactions.discard(pending -> pending.group().equals(delete.group()), decision);
        } else if (hasPendingOffsets(delete.group())) {
            return error(new ApiError.UnstableOffsets(delete.group()));
        }
        deleteGroup(delete.group(), decision);
        return new GroupReply.Done();
    }

    private boolean hasPendingOffsets(String group) {
        return table.transactions(group).hasPending();
    }

    private void deleteGroup(String group, DecisionBuilder decision) {
        decision.emit(new CoordinatorRecord.GroupTombstone(group));
        emptySince.remove(group);
    }

    @Override
    public StateChange<CoordinatorRecord, GroupReply> metadataChanged(ClusterMetadata metadata, long nowMillis) {
        TopicsSnapshot now = TopicsSnapshot.of(metadata, authorizer);
        if (topics != TopicsSnapshot.NONE && now.hasSameTopics(topics) && security.equals(metadata.security())) {
            return StateChange.none();
        }
        security = metadata.security();
        return topicsChanged(now, nowMillis);
    }

    /** Handles a change of topics, partitions or racks. */
    StateChange<CoordinatorRecord, GroupReply> topicsChanged(TopicsSnapshot now, long nowMillis) {
        DecisionBuilder decision = new DecisionBuilder(table, nowMillis);
        topics = now;
        for (ConsumerGroup group : List.copyOf(table.groups().values())) {
            for (PartitionKey partition : List.copyOf(group.offsets().keySet())) {
                if (topics.isDeleted(partition)) {
                    decision.emit(new CoordinatorRecord.OffsetTombstone(group.name(), partition));
                }
            }
        }
        commits.topicsChanged(now, decision);
        membership.topicsChanged(now, decision);
        return finish(decision);
    }

    /** Expires sessions, revocations and empty groups. See {@link #nextDeadlineMillis}. */
    @Override
    public StateChange<CoordinatorRecord, GroupReply> expire(long nowMillis) {
        DecisionBuilder decision = new DecisionBuilder(table, nowMillis);
        membership.expire(decision);
        classic.expire(decision);
        transactions.expire(decision);
        if (nowMillis >= emptyRecordedMillis + limits.emptyRecordIntervalMillis()) {
            recordEmptyGroups(decision);
        }
        return finish(decision);
    }

    /**
     * Records how long each group has been empty, and deletes the expired ones. Only time during which a coordinator
     * was running counts.
     */
    private void recordEmptyGroups(DecisionBuilder decision) {
        emptyRecordedMillis = decision.nowMillis;
        for (Map.Entry<String, Long> since : List.copyOf(emptySince.entrySet())) {
            ConsumerGroup group = table.group(since.getKey()).orElseThrow();
            long empty =
                    hasPendingOffsets(group.name()) ? 0 : group.emptyMillis() + decision.nowMillis - since.getValue();
            if (empty >= limits.offsetsRetentionMillis()) {
                deleteGroup(group.name(), decision);
            } else {
                decision.emit(new CoordinatorRecord.GroupRecord(group.name(), group.epoch(), empty));
                emptySince.put(group.name(), decision.nowMillis);
            }
        }
    }

    private static GroupReply error(ApiError failure) {
        return new GroupReply.Rejected(failure);
    }
}
