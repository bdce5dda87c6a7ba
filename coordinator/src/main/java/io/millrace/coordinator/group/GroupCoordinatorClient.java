package io.millrace.coordinator.group;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.group.assign.AssignorRegistry;
import io.millrace.coordinator.group.state.GroupCommand;
import io.millrace.coordinator.group.state.GroupReply;
import io.millrace.coordinator.group.state.GroupStateMachine;
import io.millrace.coordinator.group.state.GroupTable;
import io.millrace.coordinator.group.state.OffsetAndMetadata;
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

    /** The groups of one coordinator. */
    public record CoordinatorGroups(int partition, List<GroupReply.Summary> groups) {}

    /** Sends a command to the group's coordinator. Returns the response, or fails with an {@link ApiException}. */
    public <T extends GroupReply> CompletionStage<T> ask(
            String group, GroupCommand command, Class<T> responseType, long timeoutMillis) {
        return ask(group, command, responseType, 0, timeoutMillis);
    }

    /**
     * Sends a command whose response the coordinator may delay.
     *
     * @param maxWaitMillis the maximum delay
     */
    public <T extends GroupReply> CompletionStage<T> ask(
            String group, GroupCommand command, Class<T> responseType, long maxWaitMillis, long timeoutMillis) {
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
                .thenApply(reply -> unwrapReply(reply, responseType));
    }

    /**
     * Adds offsets to an open transaction. Returns {@link GroupReply.OffsetsCommitted}, or {@link GroupReply.Classic}
     * if a classic group rejects the sender.
     *
     * @param deadlineMillis a time on the gateway's clock
     */
    public CompletionStage<GroupReply> commitInTransaction(
            GroupCommand.TransactionalCommit commit, long deadlineMillis) {
        return ask(commit.group(), commit, GroupReply.class, Math.max(1, deadlineMillis - gateway.nowMillis()));
    }

    /**
     * Commits or discards the offsets of a transaction. Idempotent. The group need not exist.
     *
     * @param deadlineMillis a time on the gateway's clock
     */
    public CompletionStage<Void> endTransaction(
            String group, long producerId, long transactionNumber, boolean commit, long deadlineMillis) {
        GroupCommand end = new GroupCommand.EndTransaction(group, producerId, transactionNumber, commit);
        return ask(group, end, GroupReply.Done.class, Math.max(1, deadlineMillis - gateway.nowMillis()))
                .thenAccept(done -> {});
    }

    /** Returns the groups of each coordinator that consume a partition, or empty for one that is unavailable. */
    public CompletionStage<List<Optional<List<GroupReply.Position>>>> positions(
            PartitionKey partition, long deadlineMillis) {
        return coordinators.queryAll(
                new GroupCommand.ListPositions(partition),
                reply -> unwrapReply(reply, GroupReply.PositionsListed.class).positions(),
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
                requests.put(i, send(topic, i, new GroupCommand.ListGroups(), 0, deadline));
            }
        }
        for (Map.Entry<Integer, CompletionStage<GroupReply>> each : requests.entrySet()) {
            int partition = each.getKey();
            all = all.thenCombine(each.getValue(), (list, reply) -> {
                list.add(new CoordinatorGroups(
                        partition, unwrapReply(reply, GroupReply.Listed.class).groups()));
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
    public CompletionStage<List<GroupReply.PendingTransaction>> pendingTransactions(
            Predicate<PartitionKey> selected, long deadlineMillis) {
        CompletionStage<List<GroupReply.PendingTransaction>> all = CompletableFuture.completedFuture(new ArrayList<>());
        TopicMetadata topic = coordinators.topic().orElse(null);
        for (int i = 0; topic != null && i < topic.partitionCount(); i++) {
            if (selected.test(new PartitionKey(topic.id(), i))) {
                var listed = send(topic, i, new GroupCommand.ListPending(), 0, deadlineMillis)
                        .thenApply(reply -> unwrapReply(reply, GroupReply.PendingListed.class)
                                .transactions())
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

    private static <T extends GroupReply> T unwrapReply(GroupReply reply, Class<T> responseType) {
        if (reply instanceof GroupReply.Rejected refused) {
            throw refused.error().asException();
        }
        return responseType.cast(reply);
    }

    private CompletionStage<GroupReply> send(
            TopicMetadata topic, int partition, GroupCommand command, long maxWaitMillis, long deadlineMillis) {
        return coordinators.send(topic, partition, command, kindOf(command), maxWaitMillis, deadlineMillis);
    }

    private static CommandKind kindOf(GroupCommand command) {
        if (command instanceof GroupCommand.FetchOffsets
                || (command instanceof GroupCommand.Configure query && query.validateOnly())
                || command instanceof GroupCommand.ListGroups
                || command instanceof GroupCommand.ListPending
                || command instanceof GroupCommand.DescribeClassic
                || command instanceof GroupCommand.Describe) {
            return CommandKind.READ;
        }
        return command instanceof GroupCommand.Delete
                        || command instanceof GroupCommand.Configure
                        || command instanceof GroupCommand.Classic
                        || command instanceof GroupCommand.KafkaCommit
                        || (command instanceof GroupCommand.Commit commit && commit.allowRewind())
                        || (command instanceof GroupCommand.TransactionalCommit pending
                                && pending.commit().allowRewind())
                ? CommandKind.WRITE
                : CommandKind.IDEMPOTENT_WRITE;
    }

    /** Returns the reply of a coordinator without groups, which is correct while the groups topic does not exist. */
    private GroupReply replyWithoutGroups(GroupCommand command) {
        return new GroupStateMachine(new GroupTable(), AssignorRegistry.builtIn(), Authorizer.ALLOW_ALL, limits, 0)
                .handle(command, 0)
                .reply();
    }

    private CompletionStage<Optional<TopicMetadata>> topic(GroupCommand command, long timeoutMillis) {
        boolean createsGroup = command instanceof GroupCommand.Commit
                || (command instanceof GroupCommand.Heartbeat heartbeat && heartbeat.epoch() == 0)
                || (command instanceof GroupCommand.ConsumerHeartbeat consumer && consumer.epoch() == 0)
                || command instanceof GroupCommand.Classic
                || command instanceof GroupCommand.KafkaCommit
                || command instanceof GroupCommand.TransactionalCommit
                || command instanceof GroupCommand.EndTransaction
                || (command instanceof GroupCommand.Configure change && !change.validateOnly())
                // This broker may not have heard of the topic yet.
                || (command instanceof GroupCommand.FetchOffsets fetch && fetch.requireStable());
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
        return ask(group, new GroupCommand.Describe(group), GroupReply.Described.class, timeoutMillis)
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
        group.offsets().forEach(offset -> committed.put(offset.partition(), offset.committed()));
        Map<PartitionKey, String> owners = new TreeMap<>();
        group.members().forEach((id, member) -> {
            member.revoking().forEach(held -> owners.put(held.partition(), id));
            member.owned().forEach(held -> owners.put(held.partition(), id));
        });
        TreeSet<PartitionKey> all = new TreeSet<>(committed.keySet());
        all.addAll(owners.keySet());
        CompletionStage<List<ConsumedPartition>> partitions = CompletableFuture.completedFuture(new ArrayList<>());
        for (PartitionKey key : all) {
            String topic = group.topicNames().getOrDefault(key.topicId(), "");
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
        return ask(group, new GroupCommand.Describe(group), GroupReply.Described.class, timeoutMillis)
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
                    described.filter(known -> !known.members().isEmpty()).ifPresent(known -> {
                        throw new ApiError.GroupNotEmpty(group, known.members().size()).asException();
                    });
                    return planReset(described, chosen, to, deadline - gateway.nowMillis());
                })
                .thenCompose(plan -> dryRun || plan.isEmpty()
                        ? CompletableFuture.completedFuture(plan)
                        : ask(
                                        group,
                                        commitOf(group, plan),
                                        GroupReply.OffsetsCommitted.class,
                                        deadline - gateway.nowMillis())
                                .thenApply(done -> requireAllCommitted(done, plan)));
    }

    private CompletionStage<List<Reset>> planReset(
            Optional<GroupReply.Described> group,
            Function<List<PartitionTarget>, List<PartitionTarget>> chosen,
            ResetTarget to,
            long timeoutMillis) {
        Map<PartitionKey, Long> before = new TreeMap<>();
        List<PartitionTarget> committedPartitions = new ArrayList<>();
        group.ifPresent(known -> known.offsets().forEach(offset -> {
            PartitionKey key = offset.partition();
            before.put(key, offset.committed().offset());
            committedPartitions.add(new PartitionTarget(
                    known.topicNames().getOrDefault(key.topicId(), ""), key.topicId(), key.partition()));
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

    private static GroupCommand.Commit commitOf(String group, List<Reset> plan) {
        return new GroupCommand.Commit(
                group,
                "",
                0,
                plan.stream()
                        .map(reset -> new GroupCommand.PartitionOffset(
                                reset.partition().key(),
                                reset.partition().topic(),
                                new OffsetAndMetadata(reset.after(), "")))
                        .toList(),
                true);
    }

    private static List<Reset> requireAllCommitted(GroupReply.OffsetsCommitted done, List<Reset> plan) {
        done.outcomes().stream()
                .flatMap(outcome -> outcome.error().stream())
                .findFirst()
                .ifPresent(refusal -> {
                    throw refusal.asException();
                });
        return plan;
    }
}
