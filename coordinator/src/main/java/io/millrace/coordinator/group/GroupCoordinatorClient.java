package io.millrace.coordinator.group;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.StoredMarker;
import io.millrace.coordinator.group.assign.AssignorRegistry;
import io.millrace.coordinator.group.state.GroupMessages;
import io.millrace.coordinator.group.state.GroupStateMachine;
import io.millrace.coordinator.group.state.GroupTable;
import io.millrace.coordinator.group.state.Member;
import io.millrace.coordinator.group.state.OffsetAndMetadata;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.CoordinatorClient;
import io.millrace.coordinator.runtime.CoordinatorClient.CommandKind;
import io.millrace.node.capacity.Owner;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.error.ApiError;
import io.millrace.node.error.ApiException;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.node.security.Authorizer;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;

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
    private final GroupStateMachine.Limits limits;

    /**
     * Creates a client.
     *
     * @param metadata supplies the cluster metadata, and throws if this broker has not loaded it yet
     */
    public GroupCoordinatorClient(
            Supplier<ClusterMetadata> metadata,
            PartitionGateway gateway,
            ControllerClient controllerClient,
            GroupStateMachine.Limits limits) {
        this.coordinators = new CoordinatorClient<>(
                TopicName.GROUPS, GroupCoordinator.MESSAGES, metadata, gateway, controllerClient);
        this.gateway = gateway;
        this.limits = limits;
    }

    private GroupCoordinatorClient(GroupCoordinatorClient base, Owner caller) {
        this.coordinators = base.coordinators.as(caller);
        this.gateway = base.gateway;
        this.limits = base.limits;
    }

    /** Returns a client that sends its commands on behalf of a principal. */
    public GroupCoordinatorClient as(Owner caller) {
        return new GroupCoordinatorClient(this, caller);
    }

    /** A transaction that has pending offsets in a group. */
    public record PendingTransaction(String group, long producerId, long transactionNumber) {}

    /** The groups of one coordinator. */
    public record CoordinatorGroups(int partition, List<GroupReply.Summary> groups) {}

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
        String group = GroupMessages.groupOf(command);
        long deadline = gateway.nowMillis() + timeoutMillis;
        return topic(command, timeoutMillis)
                .thenCompose(existing -> existing.isPresent()
                        ? send(
                                existing.get(),
                                CoordinatorClient.partitionOf(group, existing.get()),
                                command,
                                maxWaitMillis,
                                deadline)
                        : CompletableFuture.completedFuture(replyWithoutGroups(command)))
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
     * @param deadlineMillis a time on the gateway's clock
     */
    public CompletionStage<Void> endTransaction(
            String group, long producerId, long transactionNumber, boolean commit, long deadlineMillis) {
        GroupCommand end = GroupCommand.newBuilder()
                .setEndTransaction(GroupCommand.EndTransaction.newBuilder()
                        .setGroup(group)
                        .setProducerId(producerId)
                        .setTransactionNumber(transactionNumber)
                        .setCommit(commit))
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

    public CompletionStage<List<CoordinatorGroups>> list(long timeoutMillis) {
        return list(partition -> true, timeoutMillis);
    }

    /**
     * Lists the groups of some coordinators.
     *
     * @param selected selects the partitions of {@code __groups} to query
     */
    public CompletionStage<List<CoordinatorGroups>> list(Predicate<PartitionKey> selected, long timeoutMillis) {
        CompletionStage<List<CoordinatorGroups>> all = CompletableFuture.completedFuture(new ArrayList<>());
        TopicMetadata topic = coordinators.topic().orElse(null);
        if (topic == null) {
            return all;
        }
        long deadline = gateway.nowMillis() + timeoutMillis;
        Map<Integer, CompletionStage<GroupReply>> requests = new TreeMap<>();
        for (int i = 0; i < topic.partitionCount(); i++) {
            if (selected.test(new PartitionKey(topic.id(), i))) {
                requests.put(i, send(topic, i, LIST_GROUPS, 0, deadline));
            }
        }
        for (Map.Entry<Integer, CompletionStage<GroupReply>> each : requests.entrySet()) {
            int partition = each.getKey();
            all = all.thenCombine(each.getValue(), (list, reply) -> {
                list.add(new CoordinatorGroups(
                        partition, accepted(reply).getListed().getGroupsList()));
                return list;
            });
        }
        return all;
    }

    /**
     * Lists the transactions that have pending offsets. A coordinator that does not respond is left out.
     *
     * @param selected selects the partitions of {@code __groups} to query
     */
    public CompletionStage<List<PendingTransaction>> pendingTransactions(
            Predicate<PartitionKey> selected, long deadlineMillis) {
        CompletionStage<List<PendingTransaction>> all = CompletableFuture.completedFuture(new ArrayList<>());
        TopicMetadata topic = coordinators.topic().orElse(null);
        for (int i = 0; topic != null && i < topic.partitionCount(); i++) {
            if (selected.test(new PartitionKey(topic.id(), i))) {
                var listed = send(topic, i, LIST_PENDING, 0, deadlineMillis)
                        .thenApply(reply -> accepted(reply).getPendingListed().getTransactionsList().stream()
                                .map(it -> new PendingTransaction(
                                        it.getGroup(), it.getProducerId(), it.getTransactionNumber()))
                                .toList())
                        .exceptionally(thrown -> List.of());
                all = all.thenCombine(listed, (list, more) -> {
                    list.addAll(more);
                    return list;
                });
            }
        }
        return all;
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
        } else if (reply.getTypeCase() == GroupReply.TypeCase.TYPE_NOT_SET) {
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
            case FETCH_OFFSETS, DESCRIBE, DESCRIBE_CLASSIC, LIST_GROUPS, LIST_PENDING, LIST_POSITIONS ->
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
        return new GroupStateMachine(new GroupTable(), AssignorRegistry.builtIn(), Authorizer.ALLOW_ALL, limits, 0)
                .handle(command, 0)
                .reply();
    }

    private CompletionStage<Optional<TopicMetadata>> topic(GroupCommand command, long timeoutMillis) {
        boolean createsGroup =
                switch (command.getTypeCase()) {
                    case CLASSIC, COMMIT, KAFKA_COMMIT, TRANSACTIONAL_COMMIT, END_TRANSACTION -> true;
                    case HEARTBEAT -> command.getHeartbeat().getEpoch() == 0;
                    case CONSUMER_HEARTBEAT -> command.getConsumerHeartbeat().getEpoch() == 0;
                    case CONFIGURE -> !command.getConfigure().getValidateOnly();
                    // This broker may not have heard of the topic yet.
                    case FETCH_OFFSETS -> command.getFetchOffsets().getRequireStable();
                    case LEAVE, DELETE_OFFSETS, DELETE, DESCRIBE, DESCRIBE_CLASSIC -> false;
                    case LIST_GROUPS, LIST_PENDING, LIST_POSITIONS, TYPE_NOT_SET -> false;
                };
        return createsGroup
                ? coordinators.ensureTopic(timeoutMillis).thenApply(Optional::of)
                : CompletableFuture.completedFuture(coordinators.topic());
    }

    // Descriptions with log end offsets.

    /**
     * A partition that a group owns or has committed an offset for.
     *
     * @param owner the owning member, or empty if there is none
     * @param range the readable offsets, or empty if the leader did not respond
     */
    public record ConsumedPartition(
            PartitionKey partition,
            String topic,
            Optional<String> owner,
            Optional<OffsetAndMetadata> committed,
            Optional<OffsetRange> range) {
        /**
         * Returns the number of readable records after the committed offset, or empty if the offset or the range is
         * unknown.
         */
        public Optional<Long> lag() {
            return range.flatMap(known ->
                    committed.map(from -> Math.max(0, known.latest() - Math.max(from.offset(), known.earliest()))));
        }
    }

    public record OffsetRange(long earliest, long latest) {}

    public record Description(GroupReply.Described group, List<ConsumedPartition> partitions) {}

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
                        .map(known -> new OffsetRange(known.logStartOffset(), known.highWatermark())));
    }

    private static CompletionStage<Description> withRanges(
            GroupReply.Described group, Function<PartitionTarget, CompletionStage<Optional<OffsetRange>>> ranges) {
        Map<PartitionKey, OffsetAndMetadata> committed = new TreeMap<>();
        group.getOffsetsList()
                .forEach(offset -> committed.put(GroupMessages.partitionOf(offset), OffsetAndMetadata.of(offset)));
        Map<PartitionKey, String> owners = new TreeMap<>();
        Member.byId(group.getMembersList()).forEach((id, member) -> {
            member.revoking().forEach(held -> owners.put(held.partition(), id));
            member.owned().forEach(held -> owners.put(held.partition(), id));
        });
        TreeSet<PartitionKey> all = new TreeSet<>(committed.keySet());
        all.addAll(owners.keySet());
        CompletionStage<List<ConsumedPartition>> partitions = CompletableFuture.completedFuture(new ArrayList<>());
        for (PartitionKey key : all) {
            String topic = group.getTopicNamesMap().getOrDefault(key.topicId(), "");
            PartitionTarget target = new PartitionTarget(topic, key.topicId(), key.partition());
            partitions = partitions.thenCombine(ranges.apply(target), (list, known) -> {
                list.add(new ConsumedPartition(
                        key,
                        topic,
                        Optional.ofNullable(owners.get(key)),
                        Optional.ofNullable(committed.get(key)),
                        known));
                return list;
            });
        }
        return partitions.thenApply(list -> {
            list.sort(Comparator.comparing(ConsumedPartition::topic).thenComparing(ConsumedPartition::partition));
            return new Description(group, list);
        });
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
    public record ResetTarget(OptionalLong timestampMillis, Function<PartitionReply.Offsets, Long> selector) {}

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
                .handle((described, thrown) -> {
                    if (thrown == null) {
                        return Optional.of(described);
                    } else if (ApiException.unwrap(thrown) instanceof ApiException known
                            && known.error() instanceof ApiError.UnknownGroup) {
                        return Optional.<GroupReply.Described>empty();
                    }
                    throw new CompletionException(ApiException.unwrap(thrown));
                })
                .thenCompose(described -> {
                    described.filter(known -> known.getMembersCount() > 0).ifPresent(known -> {
                        throw new ApiError.GroupNotEmpty(group, known.getMembersCount()).asException();
                    });
                    return planReset(described, chosen, to, deadline - gateway.nowMillis());
                })
                .thenCompose(plan -> dryRun || plan.isEmpty()
                        ? CompletableFuture.completedFuture(plan)
                        : ask(commitOf(group, plan), deadline - gateway.nowMillis())
                                .thenApply(GroupReply::getOffsetsCommitted)
                                .thenApply(done -> requireAllCommitted(done, plan)));
    }

    private CompletionStage<List<Reset>> planReset(
            Optional<GroupReply.Described> group,
            Function<List<PartitionTarget>, List<PartitionTarget>> chosen,
            ResetTarget to,
            long timeoutMillis) {
        Map<PartitionKey, Long> before = new TreeMap<>();
        List<PartitionTarget> committedPartitions = new ArrayList<>();
        group.ifPresent(known -> known.getOffsetsList().forEach(offset -> {
            PartitionKey key = GroupMessages.partitionOf(offset);
            before.put(key, offset.getOffset());
            committedPartitions.add(new PartitionTarget(
                    known.getTopicNamesMap().getOrDefault(key.topicId(), ""), key.topicId(), key.partition()));
        }));
        return planReset(chosen.apply(committedPartitions), before, to, timeoutMillis);
    }

    /** Looks up the new offset of each partition. */
    public CompletionStage<List<Reset>> planReset(
            List<PartitionTarget> targets, Map<PartitionKey, Long> before, ResetTarget to, long timeoutMillis) {
        CompletionStage<List<Reset>> plan = CompletableFuture.completedFuture(new ArrayList<>());
        for (PartitionTarget target : targets) {
            plan = plan.thenCombine(offsets(target, to.timestampMillis(), timeoutMillis), (list, offsets) -> {
                list.add(new Reset(
                        target,
                        Optional.ofNullable(before.get(target.key())),
                        to.selector().apply(offsets)));
                return list;
            });
        }
        return plan;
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
