package io.millrace.coordinator.share;

import static io.millrace.coordinator.share.protocol.ShareMessages.command;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.filter.RecordClassifier;
import io.millrace.coordinator.format.Fence;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareCommand.LeaseAction;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.CoordinatorClient;
import io.millrace.coordinator.runtime.CoordinatorClient.CommandKind;
import io.millrace.coordinator.schema.SchemaLookup;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.errors.ApiException;
import io.millrace.errors.GroupError;
import io.millrace.errors.RequestError;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.v1.ShareGroupSummary;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.IntConsumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The client of the share coordinators. {@code share_commands.proto} describes the operations. A rejected one fails
 * with an {@code ApiException}. Deadlines are times on the gateway's clock. Thread-safe.
 */
public final class ShareCoordinatorClient {

    /** Keeps a command and its records within one message between brokers. */
    private static final int ACTIONS_PER_COMMAND = 500;

    private final CoordinatorClient<ShareCommand, ShareReply> coordinators;
    private final PartitionGateway gateway;
    private final IntConsumer onLeaseMillis;

    public ShareCoordinatorClient(
            Supplier<ClusterMetadata> metadata, PartitionGateway gateway, ControllerClient controller) {
        this(
                new CoordinatorClient<>(TopicName.SHARES, ShareReply.parser(), metadata, gateway, controller),
                gateway,
                millis -> {});
    }

    private ShareCoordinatorClient(
            CoordinatorClient<ShareCommand, ShareReply> coordinators,
            PartitionGateway gateway,
            IntConsumer onLeaseMillis) {
        this.onLeaseMillis = onLeaseMillis;
        this.coordinators = coordinators;
        this.gateway = gateway;
    }

    /** Returns a client that reports the group's lease duration after each acquisition and settlement. */
    public ShareCoordinatorClient reportingLeaseMillis(IntConsumer listener) {
        return new ShareCoordinatorClient(coordinators, gateway, listener);
    }

    /** Sends a command to a group that must exist. */
    public CompletionStage<ShareReply> send(ShareCommand.Builder command, long deadlineMillis) {
        return send(command.build(), 0, deadlineMillis);
    }

    /** Sends a command that creates its group if necessary. The first group also creates the internal topic. */
    public CompletionStage<ShareReply> sendOrCreate(ShareCommand.Builder command, long deadlineMillis) {
        // The coordinator limits the wait of a heartbeat.
        return sendOrCreate(command, command.hasHeartbeat() ? Long.MAX_VALUE : 0, deadlineMillis);
    }

    private CompletionStage<ShareReply> sendOrCreate(
            ShareCommand.Builder command, long waitMillis, long deadlineMillis) {
        ShareCommand creating = command.setNonce(UUID.randomUUID().toString()).build();
        return coordinators
                .ensureTopic(Math.max(1, deadlineMillis - gateway.nowMillis()))
                .thenCompose(topic -> send(topic, creating, waitMillis, deadlineMillis));
    }

    /**
     * Leases at most 2,000 messages. If there are none, it waits for at most 2 s. A poll creates its group. If the
     * reply is lost, the caller must {@link #cancel} the request.
     */
    public CompletionStage<ShareReply.Acquired> acquire(
            String group, ShareCommand.Acquire request, long waitMillis, long deadlineMillis) {
        ShareCommand.Builder command = command(group).setAcquire(request);
        return (request.hasPoll()
                        ? sendOrCreate(command, waitMillis, deadlineMillis)
                        : send(command.build(), waitMillis, deadlineMillis))
                .thenApply(ShareReply::getAcquired);
    }

    /**
     * Applies actions in order, also if the coordinator changes meanwhile. After a failure, some may be applied.
     *
     * @param acquire a request that shares the commit of the last actions, and does not wait. It gets no messages if
     *     the actions have to be repeated.
     * @param mayLinger whether acknowledgements may wait for the group's next commit
     */
    public CompletionStage<ShareReply.Settled> settle(
            String group,
            String memberId,
            List<LeaseAction> actions,
            boolean kafka,
            Optional<ShareCommand.Acquire> acquire,
            boolean mayLinger,
            long deadlineMillis) {
        CompletionStage<ShareReply.Settled.Builder> result =
                CompletableFuture.completedFuture(ShareReply.Settled.newBuilder());
        for (int from = 0; from < actions.size(); from += ACTIONS_PER_COMMAND) {
            int until = Math.min(actions.size(), from + ACTIONS_PER_COMMAND);
            ShareCommand.Builder command = command(group).setKafka(kafka);
            command.getSettleBuilder().setMemberId(memberId).addAllActions(actions.subList(from, until));
            if (actions.subList(from, until).stream().anyMatch(ShareCoordinatorClient::mayMatchLaterDelivery)) {
                command.getSettleBuilder().setId(ThreadLocalRandom.current().nextLong() | 1);
            }
            if (until == actions.size()) {
                acquire.ifPresent(command.getSettleBuilder()::setAcquire);
                command.getSettleBuilder().setMayLinger(mayLinger);
            }
            // One command at a time, so that a later action on a message cannot overtake an earlier one.
            result = result.thenCompose(
                    earlier -> settle(command, deadlineMillis).thenApply(earlier::mergeFrom));
        }
        return result.thenApply(ShareReply.Settled.Builder::build);
    }

    /** The next delivery of a returned message has the same count. Kafka's acknowledgements have no count at all. */
    private static boolean mayMatchLaterDelivery(LeaseAction action) {
        return action.getDeliveryCount() == 0 || action.getAction() == ShareCommand.Action.RETURN;
    }

    /** Ends the wait of a request for messages, and returns its leases without counting their delivery. */
    public CompletionStage<ShareReply.Settled> cancel(
            String group, String memberId, long requestId, long deadlineMillis) {
        ShareCommand.Builder command = command(group);
        command.getSettleBuilder().setMemberId(memberId).setCancelledRequestId(requestId);
        return settle(command, deadlineMillis);
    }

    /** Repeats a settlement until its outcome is known. A Kafka consumer would not, and its jobs would run again. */
    private CompletionStage<ShareReply.Settled> settle(ShareCommand.Builder command, long deadlineMillis) {
        return settleOnce(command, deadlineMillis).exceptionallyCompose(thrown -> {
            boolean isUnknown = ApiException.unwrap(thrown) instanceof ApiException known
                    && known.error() instanceof RequestError.OutcomeUnknown;
            if (!isUnknown || gateway.nowMillis() >= deadlineMillis) {
                return CompletableFuture.failedFuture(thrown);
            }
            ShareCommand.Settle.Builder repeated = command.getSettleBuilder().setIsRepeated(true);
            if (repeated.hasAcquire()) {
                repeated.setCancelledRequestId(repeated.getAcquire().getRequestId())
                        .clearAcquire();
            }
            return settle(command, deadlineMillis);
        });
    }

    /** Sends a settlement that has lingered without a result a second time, so that it gets a commit of its own. */
    private CompletionStage<ShareReply.Settled> settleOnce(ShareCommand.Builder command, long deadlineMillis) {
        // The coordinator limits the wait.
        long waitMillis = command.getSettle().getMayLinger() ? Long.MAX_VALUE : 0;
        CompletionStage<ShareReply> first = send(command.build(), waitMillis, deadlineMillis);
        command.getSettleBuilder().clearMayLinger();
        return first.thenCompose(reply -> reply.hasNotApplied() ? send(command, deadlineMillis) : first)
                .thenApply(ShareReply::getSettled);
    }

    /**
     * Changes settings. The caller must {@link #validate} the change first.
     *
     * @param command names the group and the rules that apply
     * @param mustExist whether to fail with {@code UNKNOWN_GROUP} instead of creating the group
     */
    public CompletionStage<ShareReply.Described> alter(
            ShareCommand.Builder command,
            Map<String, String> changes,
            List<String> reset,
            boolean mustExist,
            long deadlineMillis) {
        command.getAlterBuilder().putAllChanges(changes).addAllReset(new TreeSet<>(reset));
        return (mustExist ? send(command, deadlineMillis) : sendOrCreate(command, deadlineMillis))
                .thenApply(ShareReply::getDescribed);
    }

    public CompletionStage<ShareReply.Described> describe(String group, long deadlineMillis) {
        return send(command(group).setDescribe(ShareCommand.Describe.getDefaultInstance()), deadlineMillis)
                .thenApply(ShareReply::getDescribed);
    }

    /** Like {@link #describe}, but returns a substitute for an unknown group. */
    public CompletionStage<ShareReply.Described> describeOr(
            ShareReply.Described absent, String group, long deadlineMillis) {
        return describe(group, deadlineMillis)
                .exceptionallyCompose(thrown -> ApiException.unwrap(thrown) instanceof ApiException known
                                && known.error() instanceof GroupError.UnknownGroup
                        ? CompletableFuture.completedFuture(absent)
                        : CompletableFuture.failedFuture(thrown));
    }

    /** Returns the groups of the selected coordinators, ordered by name. Fails if one of them is unavailable. */
    public CompletionStage<List<ShareGroupSummary>> list(
            Predicate<PartitionKey> selected, boolean kafka, long deadlineMillis) {
        return list(
                selected,
                ShareCommand.newBuilder()
                        .setKafka(kafka)
                        .setListGroups(ShareCommand.ListGroups.getDefaultInstance())
                        .build(),
                deadlineMillis);
    }

    /** Returns the groups that override a setting. */
    public CompletionStage<List<ShareGroupSummary>> listConfigured(long deadlineMillis) {
        var query = ShareCommand.ListGroups.newBuilder().setConfigured(true);
        return list(any -> true, ShareCommand.newBuilder().setListGroups(query).build(), deadlineMillis);
    }

    private CompletionStage<List<ShareGroupSummary>> list(
            Predicate<PartitionKey> selected, ShareCommand command, long deadlineMillis) {
        CompletionStage<Stream<ShareGroupSummary>> all = CompletableFuture.completedFuture(Stream.empty());
        TopicMetadata topic = coordinators.topic().orElse(null);
        for (int i = 0; topic != null && i < topic.partitionCount(); i++) {
            if (selected.test(new PartitionKey(topic.id(), i))) {
                all = all.thenCombine(
                        coordinators.send(topic, i, command, CommandKind.READ, 0, deadlineMillis),
                        (groups, reply) -> Stream.concat(groups, accepted(reply).getListed().getGroupsList().stream()));
            }
        }
        return all.thenApply(groups ->
                groups.sorted(Comparator.comparing(ShareGroupSummary::getGroup)).toList());
    }

    /** Returns the state of a message in the groups of each coordinator, or empty for one that is unavailable. */
    public CompletionStage<List<Optional<List<ShareReply.GroupTrace>>>> trace(
            String topic, PartitionKey partition, long offset, long deadlineMillis) {
        ShareCommand.Builder command = ShareCommand.newBuilder();
        command.getTraceMessageBuilder()
                .setTopic(topic)
                .setPartition(CommonMessages.encode(partition))
                .setOffset(offset);
        return coordinators.queryAll(
                command.build(), reply -> accepted(reply).getTraced().getGroupsList(), deadlineMillis);
    }

    /**
     * Returns the first offset that each group may still read in a partition. The read is linearizable, and sees only
     * committed state. The stage never fails: a query has no entry if its coordinator is unavailable, or if its group
     * is missing, is damaged or has no start offset in the partition. Needs feature level 6.
     *
     * @param queries at most about 500, so that they fit into one message between brokers
     * @param metadataIndex a coordinator responds only once it has applied the metadata up to this index
     */
    public CompletionStage<Map<ShareCommand.GroupPartition, Long>> findFinished(
            List<ShareCommand.GroupPartition> queries, long metadataIndex, long deadlineMillis) {
        Map<ShareCommand.GroupPartition, Long> found = new ConcurrentHashMap<>();
        List<CompletableFuture<?>> replies = new ArrayList<>();
        Fence fence = Fence.newBuilder().setMetadataIndex(metadataIndex).build();
        coordinators
                .topic()
                .ifPresent(topic -> queries.stream()
                        .collect(Collectors.groupingBy(query -> CoordinatorClient.partitionOf(query.getGroup(), topic)))
                        .forEach((partition, own) -> {
                            ShareCommand.Builder command = ShareCommand.newBuilder();
                            command.getFindFinishedBuilder().addAllQueries(own);
                            replies.add(coordinators
                                    .send(topic, partition, command.build(), CommandKind.READ, fence, 0, deadlineMillis)
                                    .thenAccept(reply -> reply.getFinished()
                                            .getOffsetsMap()
                                            .forEach((index, offset) -> found.put(own.get(index), offset)))
                                    .toCompletableFuture());
                        }));
        return CompletableFuture.allOf(replies.toArray(CompletableFuture<?>[]::new))
                .handle((done, unavailable) -> found);
    }

    private CompletionStage<ShareReply> send(ShareCommand command, long waitMillis, long deadlineMillis) {
        return coordinators
                .topic()
                .map(topic -> send(topic, command, waitMillis, deadlineMillis))
                .orElseGet(() ->
                        CompletableFuture.failedFuture(new GroupError.UnknownGroup(command.getGroup()).asException()));
    }

    private CompletionStage<ShareReply> send(
            TopicMetadata topic, ShareCommand command, long waitMillis, long deadlineMillis) {
        int partition = CoordinatorClient.partitionOf(command.getGroup(), topic);
        return coordinators
                .send(topic, partition, command, kindOf(command), waitMillis, deadlineMillis)
                .thenApply(reply -> {
                    int leaseMillis = Math.max(
                            reply.getAcquired().getLeaseMillis(),
                            reply.getSettled().getLeaseMillis());
                    if (leaseMillis > 0) {
                        onLeaseMillis.accept(leaseMillis);
                    }
                    return accepted(reply);
                });
    }

    private static CommandKind kindOf(ShareCommand command) {
        return switch (command.getTypeCase()) {
            case DESCRIBE,
                    LIST_GROUPS,
                    LIST_MESSAGES,
                    TRACE_MESSAGE,
                    FIND_FINISHED,
                    FIND_READERS,
                    EXPORT_STATE,
                    READ_COPY -> CommandKind.READ;
            // A repeated poll gets the leases of the lost reply. Any other request would get further messages.
            case ACQUIRE -> command.getAcquire().hasPoll() ? CommandKind.IDEMPOTENT_WRITE : CommandKind.WRITE;
            case HEARTBEAT, LEAVE, END_SESSION, ALTER, RESOLVE_DEAD_LETTERS, START_TASK, IMPORT_STATE ->
                CommandKind.IDEMPOTENT_WRITE;
            // A repetition could settle a later delivery, undo the progress since a reset, or fail after a success.
            case SETTLE, RESET, PURGE, DELETE, REDRIVE_ONE, MOVE_ONE, CANCEL_TASK, WRITE_COPY, DELETE_COPY ->
                CommandKind.WRITE;
            case TYPE_NOT_SET -> throw new IllegalArgumentException("the command has no type");
        };
    }

    private static ShareReply accepted(ShareReply reply) {
        if (reply.hasRejected()) {
            throw CommonMessages.decode(reply.getRejected()).asException();
        }
        return reply;
    }

    /**
     * Throws if settings cannot be stored. A new expression must also pass {@code RecordFilter.checkSetting}. This
     * method compiles the expressions, so do not call it on an actor or I/O thread.
     */
    public static void validate(Map<String, String> changes, List<String> reset) {
        ShareSettings.validate(changes, reset).ifPresent(error -> {
            throw error.asException();
        });
        var _ = new RecordClassifier(
                changes.getOrDefault(ShareSettings.FILTER, ""),
                changes.getOrDefault(ShareSettings.PRIORITY, ""),
                changes.getOrDefault(ShareSettings.FAIRNESS_KEY, ""),
                SchemaLookup.none());
    }
}
