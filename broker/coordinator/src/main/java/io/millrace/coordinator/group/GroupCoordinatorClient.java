package io.millrace.coordinator.group;

import io.millrace.common.memory.MemoryPool;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.classic.ClassicReply;
import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.StoredMarker;
import io.millrace.coordinator.format.StoredMember;
import io.millrace.coordinator.group.assign.AssignorRegistry;
import io.millrace.coordinator.group.state.GroupMessages;
import io.millrace.coordinator.group.state.GroupStateMachine;
import io.millrace.coordinator.group.state.GroupTable;
import io.millrace.coordinator.group.state.Member;
import io.millrace.coordinator.group.state.OffsetAndMetadata;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.CoordinatorClient;
import io.millrace.coordinator.runtime.CoordinatorClient.CommandKind;
import io.millrace.coordinator.runtime.Listing;
import io.millrace.errors.ApiException;
import io.millrace.errors.GroupError;
import io.millrace.node.capacity.Owner;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.node.security.Authorizer;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.protocol.OffsetGaps;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.v1.GroupPartition;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/** A client that routes requests to the group coordinators on any broker. Thread-safe. */
public final class GroupCoordinatorClient {
    private static final GroupCommand LIST_GROUPS = GroupCommand.newBuilder()
            .setListGroups(StoredMarker.getDefaultInstance())
            .build();
    private static final GroupCommand LIST_PENDING = GroupCommand.newBuilder()
            .setListPending(StoredMarker.getDefaultInstance())
            .build();

    private final CoordinatorClient<GroupCommand, GroupReply> coordinators;
    private final PartitionGateway gateway;
    private final Supplier<ClusterMetadata> metadata;
    private final GroupStateMachine.Limits limits;
    private final MemoryPool inFlight;

    /**
     * Creates a client.
     *
     * @param metadata supplies the cluster metadata, and throws if this broker has not loaded it yet
     */
    public GroupCoordinatorClient(
            Supplier<ClusterMetadata> metadata,
            PartitionGateway gateway,
            ControllerClient controllerClient,
            GroupStateMachine.Limits limits,
            MemoryPool inFlight) {
        this.coordinators =
                new CoordinatorClient<>(TopicName.GROUPS, GroupReply.parser(), metadata, gateway, controllerClient);
        this.gateway = gateway;
        this.metadata = metadata;
        this.limits = limits;
        this.inFlight = inFlight;
    }

    /** A transaction that has pending offsets in a group. */
    public record PendingTransaction(String group, long producerId, long transactionNumber) {}

    /** Sends a command to the group's coordinator. Returns the response, or fails with an {@link ApiException}. */
    public CompletionStage<GroupReply> ask(GroupCommand command, long timeoutMillis) {
        return ask(command, 0, timeoutMillis);
    }

    /**
     * Sends a command whose response the coordinator may delay.
     *
     * @param maxWaitMillis the maximum delay
     */
    public CompletionStage<GroupReply> ask(GroupCommand command, long maxWaitMillis, long timeoutMillis) {
        long deadline = gateway.nowMillis() + timeoutMillis;
        return topic(command, timeoutMillis)
                .thenCompose(existing -> {
                    if (existing.isEmpty()) {
                        return CompletableFuture.completedFuture(replyWithoutGroups(command));
                    }
                    int partition = CoordinatorClient.partitionOf(GroupMessages.groupOf(command), existing.get());
                    return send(existing.get(), partition, command, maxWaitMillis, deadline);
                })
                .thenApply(GroupCoordinatorClient::accepted);
    }

    /**
     * Adds offsets to an open transaction. Returns {@code offsets_committed}, or {@code classic}
     * if a classic group rejects the sender.
     *
     * @param deadlineMillis a time on the gateway's clock
     */
    public CompletionStage<GroupReply> commitInTransaction(
            GroupCommand.TransactionalCommit commit, long deadlineMillis) {
        GroupCommand command =
                GroupCommand.newBuilder().setTransactionalCommit(commit).build();
        return ask(command, Math.max(1, deadlineMillis - gateway.nowMillis()));
    }

    /**
     * Commits or discards the offsets of a transaction. Idempotent. The group need not exist.
     *
     * @param owner the transaction's owner, which pays for the marker that the group keeps
     * @param deadlineMillis a time on the gateway's clock
     */
    public CompletionStage<Void> endTransaction(
            String group, long producerId, long transactionNumber, boolean commit, Owner owner, long deadlineMillis) {
        GroupCommand end = GroupCommand.newBuilder()
                .setEndTransaction(GroupCommand.EndTransaction.newBuilder()
                        .setGroup(group)
                        .setProducerId(producerId)
                        .setTransactionNumber(transactionNumber)
                        .setCommit(commit)
                        .setAccount(owner.account()))
                .build();
        return ask(end, Math.max(1, deadlineMillis - gateway.nowMillis())).thenAccept(done -> {});
    }

    /** Returns the groups of each coordinator that consume a partition, or empty for one that is unavailable. */
    public CompletionStage<List<Optional<List<GroupReply.Position>>>> positions(
            PartitionKey partition, long deadlineMillis) {
        return coordinators.queryAll(
                GroupCommand.newBuilder()
                        .setListPositions(CommonMessages.encode(partition))
                        .build(),
                reply -> accepted(reply).getPositionsListed().getPositionsList(),
                deadlineMillis);
    }

    /**
     * Lists the groups of some coordinators.
     *
     * @param selected selects the partitions of {@code __groups} to query
     */
    public CompletionStage<List<GroupReply.Summary>> list(Predicate<PartitionKey> selected, long timeoutMillis) {
        long deadline = gateway.nowMillis() + timeoutMillis;
        return Listing.collect(
                inFlight,
                listing -> collect(
                        selected,
                        (topic, partition) -> listFrom("", topic, partition, new ArrayList<>(), listing, deadline)));
    }

    /** Adds the groups of one coordinator to a list, one page after another. */
    private CompletionStage<List<GroupReply.Summary>> listFrom(
            String first,
            TopicMetadata topic,
            int partition,
            List<GroupReply.Summary> found,
            Listing listing,
            long deadline) {
        return send(topic, partition, LIST_GROUPS.toBuilder().setListFrom(first).build(), 0, deadline)
                .thenCompose(reply -> {
                    GroupReply.Listed.Builder listed = accepted(reply).getListed().toBuilder();
                    for (GroupReply.Summary.Builder group : listed.getGroupsBuilderList()) {
                        group.getSummaryBuilder().setCoordinatorPartition(partition);
                        listing.addEvenIfTooLong(group.getSummary().getGroup());
                    }
                    found.addAll(listed.build().getGroupsList());
                    return listed.getNext().isEmpty()
                            ? CompletableFuture.completedFuture(found)
                            : listFrom(listed.getNext(), topic, partition, found, listing, deadline);
                });
    }

    /**
     * Lists the transactions that have pending offsets. A coordinator that does not respond is left out.
     *
     * @param selected selects the partitions of {@code __groups} to query
     */
    public CompletionStage<List<PendingTransaction>> pendingTransactions(
            Predicate<PartitionKey> selected, long deadlineMillis) {
        return collect(
                selected,
                (topic, partition) -> send(topic, partition, LIST_PENDING, 0, deadlineMillis)
                        .thenApply(reply -> accepted(reply).getPendingListed().getTransactionsList().stream()
                                .map(it -> new PendingTransaction(
                                        it.getGroup(), it.getProducerId(), it.getTransactionNumber()))
                                .toList())
                        .exceptionally(thrown -> List.of()));
    }

    /** Queries the selected coordinators in parallel, and concatenates their results. */
    private <T> CompletionStage<List<T>> collect(
            Predicate<PartitionKey> selected, BiFunction<TopicMetadata, Integer, CompletionStage<List<T>>> query) {
        List<CompletionStage<List<T>>> results = new ArrayList<>();
        coordinators
                .topic()
                .ifPresent(topic -> IntStream.range(0, topic.partitionCount())
                        .filter(partition -> selected.test(new PartitionKey(topic.id(), partition)))
                        .forEach(partition -> results.add(query.apply(topic, partition))));
        return Stages.all(results)
                .thenApply(lists -> lists.stream().flatMap(List::stream).toList());
    }

    /** Returns the group's partition of {@code __groups}, and creates the topic first if necessary. */
    public CompletionStage<PartitionKey> locate(String group, long timeoutMillis) {
        return coordinators
                .ensureTopic(timeoutMillis)
                .thenApply(topic -> new PartitionKey(topic.id(), CoordinatorClient.partitionOf(group, topic)));
    }

    /** Returns the group's partition of {@code __groups}, or -1 if this broker does not know the topic yet. */
    public int coordinatorPartition(String group) {
        return coordinators
                .topic()
                .map(topic -> CoordinatorClient.partitionOf(group, topic))
                .orElse(-1);
    }

    private static GroupReply accepted(GroupReply reply) {
        if (reply.hasRejected()) {
            throw CommonMessages.decode(reply.getRejected()).asException();
        } else if (reply.getTypeCase() == GroupReply.TypeCase.TYPE_NOT_SET
                || (reply.hasClassic() && reply.getClassic().getTypeCase() == ClassicReply.TypeCase.TYPE_NOT_SET)) {
            // The getters would return empty messages, and a consumer would take those for "no offsets".
            throw new IllegalArgumentException("cannot decode a GroupReply");
        }
        return reply;
    }

    private CompletionStage<GroupReply> send(
            TopicMetadata topic, int partition, GroupCommand command, long maxWaitMillis, long deadlineMillis) {
        return coordinators.send(topic, partition, command, kindOf(command), maxWaitMillis, deadlineMillis);
    }

    private static CommandKind kindOf(GroupCommand command) {
        return switch (command.getTypeCase()) {
            case FETCH_OFFSETS, DESCRIBE, DESCRIBE_CLASSIC, LIST_GROUPS, LIST_PENDING, LIST_POSITIONS, FIND_READERS ->
                CommandKind.READ;
            case HEARTBEAT, CONSUMER_HEARTBEAT, LEAVE, END_TRANSACTION, DELETE_OFFSETS -> CommandKind.IDEMPOTENT_WRITE;
            case CLASSIC, KAFKA_COMMIT, DELETE, TYPE_NOT_SET -> CommandKind.WRITE;
            case CONFIGURE -> command.getConfigure().getValidateOnly() ? CommandKind.READ : CommandKind.WRITE;
            case COMMIT -> kindOf(command.getCommit());
            case TRANSACTIONAL_COMMIT -> kindOf(command.getTransactionalCommit().getCommit());
        };
    }

    /** The retry of a commit that may rewind could undo a later commit. */
    private static CommandKind kindOf(GroupCommand.Commit commit) {
        return commit.getAllowRewind() ? CommandKind.WRITE : CommandKind.IDEMPOTENT_WRITE;
    }

    /** Returns the reply of a coordinator without groups, which is correct while the groups topic does not exist. */
    private GroupReply replyWithoutGroups(GroupCommand command) {
        return new GroupStateMachine(new GroupTable(), AssignorRegistry.builtIn(), Authorizer.ALLOW_ALL, limits, 0, 0)
                .handle(command, 0)
                .reply();
    }

    private CompletionStage<Optional<TopicMetadata>> topic(GroupCommand command, long timeoutMillis) {
        boolean createsGroup = switch (command.getTypeCase()) {
            case CLASSIC, COMMIT, KAFKA_COMMIT, TRANSACTIONAL_COMMIT, END_TRANSACTION -> true;
            case HEARTBEAT -> command.getHeartbeat().getEpoch() == 0;
            case CONSUMER_HEARTBEAT -> command.getConsumerHeartbeat().getEpoch() == 0;
            case CONFIGURE -> !command.getConfigure().getValidateOnly();
            // This broker may not have heard of the topic yet.
            case FETCH_OFFSETS -> command.getFetchOffsets().getRequireStable();
            case LEAVE, DELETE_OFFSETS, DELETE, DESCRIBE, DESCRIBE_CLASSIC -> false;
            case LIST_GROUPS, LIST_PENDING, LIST_POSITIONS, FIND_READERS, TYPE_NOT_SET -> false;
        };
        return createsGroup
                ? coordinators.ensureTopic(timeoutMillis).thenApply(Optional::of)
                : CompletableFuture.completedFuture(coordinators.topic());
    }

    // Descriptions with log end offsets.

    /** The readable offsets of a partition. */
    record OffsetRange(long earliest, long latest, OffsetGaps gaps) {
        /** Sets the range and, if there is a committed offset, the number of readable records after it. */
        void addTo(GroupPartition.Builder partition) {
            partition.setEarliestOffset(earliest).setLatestOffset(latest);
            if (partition.hasCommittedOffset()) {
                partition.setLag(gaps.countOffsets(Math.max(partition.getCommittedOffset(), earliest), latest));
            }
        }
    }

    /** @param partitions those that the group owns or has an offset for; without a range if the leader is silent */
    public record Description(GroupReply.Described group, List<GroupPartition> partitions) {}

    /** Describes a group, including its lag. */
    public CompletionStage<Description> describe(String group, long timeoutMillis, long lookupTimeoutMillis) {
        return describe(group, timeoutMillis, lookupTimeoutMillis, new ConcurrentHashMap<>());
    }

    /**
     * Describes a group, sharing offset lookups with other calls.
     *
     * @param ranges the lookups so far; missing ones are added, so that each partition is queried, or times out, only
     *     once
     */
    CompletionStage<Description> describe(
            String group,
            long timeoutMillis,
            long lookupTimeoutMillis,
            Map<PartitionKey, CompletionStage<Optional<OffsetRange>>> ranges) {
        return ask(GroupCommand.newBuilder().setDescribe(group).build(), timeoutMillis)
                .thenApply(GroupReply::getDescribed)
                .thenCompose(described -> withRanges(
                        described,
                        partition -> ranges.computeIfAbsent(
                                partition.key(),
                                key -> range(partition, Math.min(lookupTimeoutMillis, timeoutMillis)))));
    }

    private CompletionStage<Optional<OffsetRange>> range(PartitionTarget partition, long lookupTimeoutMillis) {
        return offsets(partition, OptionalLong.empty(), lookupTimeoutMillis)
                .handle((found, thrown) -> Optional.ofNullable(found)
                        .map(known -> new OffsetRange(
                                known.logStartOffset(),
                                known.highWatermark(),
                                metadata.get().offsetGaps(partition.topic(), partition.partition()))));
    }

    private static CompletionStage<Description> withRanges(
            GroupReply.Described group, Function<PartitionTarget, CompletionStage<Optional<OffsetRange>>> ranges) {
        Map<PartitionKey, GroupPartition.Builder> byKey = new TreeMap<>();
        Function<PartitionKey, GroupPartition.Builder> entry =
                key -> byKey.computeIfAbsent(key, first -> GroupPartition.newBuilder());
        group.getOffsetsList()
                .forEach(offset -> entry.apply(GroupMessages.partitionOf(offset))
                        .setCommittedOffset(offset.getOffset())
                        .setMetadata(offset.getMetadata()));
        for (StoredMember member : group.getMembersList()) {
            for (PartitionKey key : Member.of(member).heldSince().keySet()) {
                entry.apply(key).setMemberId(member.getMemberId());
            }
        }
        List<CompletionStage<GroupPartition>> partitions = new ArrayList<>();
        byKey.forEach((key, partition) -> {
            PartitionTarget target = targetOf(key, group);
            partition.setTopic(target.topic()).setTopicId(key.topicId()).setPartition(key.partition());
            partitions.add(ranges.apply(target).thenApply(range -> {
                range.ifPresent(known -> known.addTo(partition));
                return partition.build();
            }));
        });
        return Stages.all(partitions).thenApply(list -> {
            list.sort(Comparator.comparing(GroupPartition::getTopic));
            return new Description(group, list);
        });
    }

    private static PartitionTarget targetOf(PartitionKey key, GroupReply.Described group) {
        return new PartitionTarget(group.getTopicNamesOrDefault(key.topicId(), ""), key.topicId(), key.partition());
    }

    CompletionStage<PartitionReply.Offsets> offsets(
            PartitionTarget partition, OptionalLong timestampMillis, long timeoutMillis) {
        return gateway.send(
                        partition,
                        new PartitionRequest.Offsets(timestampMillis, ReadMode.LEADER),
                        gateway.nowMillis() + timeoutMillis)
                .response()
                .thenApply(PartitionReply.Offsets.class::cast);
    }

    // Offset resets.

    /**
     * The target of an offset reset.
     *
     * @param timestampMillis the timestamp to look up, or empty if {@code selector} needs none
     * @param selector picks the new offset from a partition's offsets
     */
    public record ResetTarget(
            OptionalLong timestampMillis, BiFunction<PartitionTarget, PartitionReply.Offsets, Long> selector) {}

    /**
     * The reset of one partition.
     *
     * @param before the previously committed offset, if any
     */
    public record Reset(PartitionTarget partition, Optional<Long> before, long after) {}

    /**
     * Resets the offsets of a group without members.
     *
     * @param chosen maps the partitions that have committed offsets to the partitions to reset
     */
    public CompletionStage<List<Reset>> reset(
            String group,
            Function<List<PartitionTarget>, List<PartitionTarget>> chosen,
            ResetTarget to,
            boolean dryRun,
            long timeoutMillis) {
        long deadline = gateway.nowMillis() + timeoutMillis;
        return ask(GroupCommand.newBuilder().setDescribe(group).build(), timeoutMillis)
                .thenApply(GroupReply::getDescribed)
                .exceptionally(thrown -> {
                    if (ApiException.unwrap(thrown) instanceof ApiException known
                            && known.error() instanceof GroupError.UnknownGroup) {
                        return GroupReply.Described.getDefaultInstance();
                    }
                    throw new CompletionException(ApiException.unwrap(thrown));
                })
                .thenCompose(described -> {
                    if (described.getMembersCount() > 0) {
                        throw new GroupError.GroupNotEmpty(group, described.getMembersCount()).asException();
                    }
                    Map<PartitionKey, Long> before = new TreeMap<>();
                    described.getOffsetsList().forEach(it -> before.put(GroupMessages.partitionOf(it), it.getOffset()));
                    List<PartitionTarget> committed = before.keySet().stream()
                            .map(key -> targetOf(key, described))
                            .toList();
                    return planReset(chosen.apply(committed), before, to, deadline - gateway.nowMillis());
                })
                .thenCompose(plan -> dryRun || plan.isEmpty()
                        ? CompletableFuture.completedFuture(plan)
                        : ask(commitOf(group, plan), deadline - gateway.nowMillis())
                                .thenApply(GroupReply::getOffsetsCommitted)
                                .thenApply(done -> requireAllCommitted(done, plan)));
    }

    /** Looks up the new offset of each partition. */
    public CompletionStage<List<Reset>> planReset(
            List<PartitionTarget> targets, Map<PartitionKey, Long> before, ResetTarget to, long timeoutMillis) {
        return Stages.all(targets.stream()
                .map(target -> offsets(target, to.timestampMillis(), timeoutMillis)
                        .thenApply(found -> to.selector().apply(target, found))
                        .thenApply(after -> new Reset(target, Optional.ofNullable(before.get(target.key())), after)))
                .toList());
    }

    private static GroupCommand commitOf(String group, List<Reset> plan) {
        var commit = GroupCommand.Commit.newBuilder().setGroup(group).setAllowRewind(true);
        plan.forEach(reset -> commit.addOffsets(GroupMessages.partitionOffset(
                reset.partition().key(), reset.partition().topic(), new OffsetAndMetadata(reset.after(), ""))));
        return GroupCommand.newBuilder().setCommit(commit).build();
    }

    private static List<Reset> requireAllCommitted(GroupReply.OffsetsCommitted done, List<Reset> plan) {
        for (GroupReply.CommitOutcome outcome : done.getOutcomesList()) {
            if (outcome.hasError()) {
                throw CommonMessages.decode(outcome.getError()).asException();
            }
        }
        return plan;
    }
}
