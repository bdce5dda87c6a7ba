package io.millrace.coordinator.share;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.filter.RecordFilter;
import io.millrace.coordinator.runtime.CoordinatorClient;
import io.millrace.coordinator.runtime.CoordinatorClient.CommandKind;
import io.millrace.coordinator.runtime.CoordinatorJson;
import io.millrace.coordinator.share.state.PortableShareState;
import io.millrace.coordinator.share.state.ShareCommand;
import io.millrace.coordinator.share.state.ShareCommand.LeaseAction;
import io.millrace.coordinator.share.state.ShareReply;
import io.millrace.coordinator.share.state.ShareSettings;
import io.millrace.node.capacity.Owner;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.error.ApiError;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.security.RunAs;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The client of the share coordinators. {@link ShareCommand} describes the operations. They fail with an
 * {@code ApiException}. Deadlines are times on the gateway's clock. Thread-safe.
 */
public final class ShareCoordinatorClient {
    static final CoordinatorJson<ShareCommand, ShareReply> MESSAGES =
            new CoordinatorJson<>(ShareCommand.class, ShareReply.class);
    /** Keeps a command and its records within one message between brokers. */
    private static final int ACTIONS_PER_COMMAND = 500;

    private final CoordinatorClient<ShareCommand, ShareReply> coordinators;
    private final PartitionGateway gateway;

    public ShareCoordinatorClient(
            Supplier<ClusterMetadata> metadata, PartitionGateway gateway, ControllerClient controller) {
        this(new CoordinatorClient<>(TopicName.SHARES, MESSAGES, metadata, gateway, controller), gateway);
    }

    private ShareCoordinatorClient(CoordinatorClient<ShareCommand, ShareReply> coordinators, PartitionGateway gateway) {
        this.coordinators = coordinators;
        this.gateway = gateway;
    }

    /** Returns a client that sends its commands on behalf of a principal. */
    public ShareCoordinatorClient as(Owner caller) {
        return new ShareCoordinatorClient(coordinators.as(caller), gateway);
    }

    /** Joins, or stays for the session timeout. Waits briefly for the start offsets of new topics. */
    public CompletionStage<ShareReply.Joined> heartbeat(
            String group,
            String memberId,
            String clientId,
            List<TopicMetadata> topics,
            RunAs runAs,
            Optional<String> kafkaHost,
            long deadlineMillis) {
        var subscribed = topics.stream()
                .map(topic -> new ShareCommand.SubscribedTopic(topic.name(), topic.id(), topic.partitionCount()))
                .toList();
        return create(
                        new ShareCommand.Heartbeat(group, memberId, clientId, subscribed, nonce(), runAs, kafkaHost),
                        deadlineMillis)
                .thenApply(ShareReply.Joined.class::cast);
    }

    public CompletionStage<?> leave(ShareCommand.Leave command, long deadlineMillis) {
        return send(command, CommandKind.IDEMPOTENT_WRITE, 0, deadlineMillis);
    }

    public CompletionStage<?> endSession(ShareCommand.EndSession command, long deadlineMillis) {
        return send(command, CommandKind.IDEMPOTENT_WRITE, 0, deadlineMillis);
    }

    /** Leases at most 2,000 messages. After an empty reply, call it again. Waits for at most 2 s. */
    public CompletionStage<ShareReply.Acquired> acquire(
            ShareCommand.Acquire command, long waitMillis, long deadlineMillis) {
        return send(command, CommandKind.IDEMPOTENT_WRITE, waitMillis, deadlineMillis)
                .thenApply(ShareReply.Acquired.class::cast);
    }

    /** Returns, for each action, the offsets that the member does not hold. After a failure, some may be applied. */
    public CompletionStage<List<List<Long>>> settle(
            String group, String memberId, List<LeaseAction> actions, boolean kafka, long deadlineMillis) {
        CompletionStage<List<List<Long>>> result = CompletableFuture.completedFuture(new ArrayList<>());
        for (int i = 0; i < actions.size(); i += ACTIONS_PER_COMMAND) {
            var command = new ShareCommand.Settle(
                    group, memberId, actions.subList(i, Math.min(actions.size(), i + ACTIONS_PER_COMMAND)), kafka);
            result = result.thenCompose(notLeased -> send(command, CommandKind.WRITE, 0, deadlineMillis)
                    .thenApply(reply -> {
                        notLeased.addAll(((ShareReply.Settled) reply).notLeased());
                        return notLeased;
                    }));
        }
        return result;
    }

    /** Validates and changes settings. It compiles the filter, so do not call it on an actor or I/O thread. */
    public CompletionStage<ShareReply.Described> alter(
            String group, Map<String, String> changes, List<String> reset, boolean kafka, long deadlineMillis) {
        validate(changes, reset);
        return create(
                        new ShareCommand.Alter(
                                group, changes, reset.stream().distinct().toList(), nonce(), kafka),
                        deadlineMillis)
                .thenApply(ShareReply.Described.class::cast);
    }

    public CompletionStage<ShareReply.Described> describe(String group, long deadlineMillis) {
        return send(new ShareCommand.Describe(group), CommandKind.READ, 0, deadlineMillis)
                .thenApply(ShareReply.Described.class::cast);
    }

    public CompletionStage<?> delete(String group, boolean keepsKafkaConfigs, long deadlineMillis) {
        return send(new ShareCommand.Delete(group, keepsKafkaConfigs), CommandKind.WRITE, 0, deadlineMillis);
    }

    public CompletionStage<?> resolveDeadLetters(ShareCommand.ResolveDeadLetters command, long deadlineMillis) {
        return send(command, CommandKind.IDEMPOTENT_WRITE, 0, deadlineMillis);
    }

    public CompletionStage<?> redriveOne(ShareCommand.RedriveOne command, long deadlineMillis) {
        return send(command, CommandKind.WRITE, 0, deadlineMillis);
    }

    /** Creates the group if necessary. It is not repeated, because consumers may have made progress in between. */
    public CompletionStage<?> setStartOffsets(
            String group, List<ShareCommand.StartOffsets> starts, boolean kafka, long deadlineMillis) {
        var command = new ShareCommand.Reset(group, starts, List.of(), Optional.of(nonce()), kafka);
        return coordinators
                .ensureTopic(Math.max(1, deadlineMillis - gateway.nowMillis()))
                .thenCompose(topic -> send(topic, command, CommandKind.WRITE, 0, deadlineMillis));
    }

    /** Returns those of the topics in which the group had start offsets. */
    public CompletionStage<Set<Long>> deleteStartOffsets(String group, List<Long> topicIds, long deadlineMillis) {
        var command = new ShareCommand.Reset(group, List.of(), topicIds, Optional.empty(), /* kafka= */ true);
        return send(command, CommandKind.WRITE, 0, deadlineMillis)
                .thenApply(reply -> ((ShareReply.WasReset) reply).removedTopicIds());
    }

    /** Returns the groups of the selected coordinators, ordered by name. */
    public CompletionStage<List<ShareReply.GroupSummary>> list(Predicate<PartitionKey> selected, long deadlineMillis) {
        CompletionStage<Stream<ShareReply.GroupSummary>> all = CompletableFuture.completedFuture(Stream.empty());
        TopicMetadata topic = coordinators.topic().orElse(null);
        for (int i = 0; topic != null && i < topic.partitionCount(); i++) {
            if (!selected.test(new PartitionKey(topic.id(), i))) {
                continue;
            }
            all = all.thenCombine(
                    coordinators.send(topic, i, new ShareCommand.ListGroups(""), CommandKind.READ, 0, deadlineMillis),
                    (groups, reply) -> Stream.concat(groups, ((ShareReply.Listed) accepted(reply)).groups().stream()));
        }
        return all.thenApply(groups -> groups.sorted(Comparator.comparing(ShareReply.GroupSummary::group))
                .toList());
    }

    public CompletionStage<ShareReply.MessagesListed> listMessages(String group, int limit, long deadlineMillis) {
        return send(new ShareCommand.ListMessages(group, limit), CommandKind.READ, 0, deadlineMillis)
                .thenApply(ShareReply.MessagesListed.class::cast);
    }

    /** Returns the state of a message in the groups of each coordinator, or empty for one that is unavailable. */
    public CompletionStage<List<Optional<List<ShareReply.GroupTrace>>>> trace(
            PartitionKey partition, long offset, long deadlineMillis) {
        return coordinators.queryAll(
                new ShareCommand.TraceMessage("", partition, offset),
                reply -> ((ShareReply.Traced) accepted(reply)).groups(),
                deadlineMillis);
    }

    private CompletionStage<ShareReply> create(ShareCommand command, long deadlineMillis) {
        return coordinators
                .ensureTopic(Math.max(1, deadlineMillis - gateway.nowMillis()))
                .thenCompose(
                        topic -> send(topic, command, CommandKind.IDEMPOTENT_WRITE, Long.MAX_VALUE, deadlineMillis));
    }

    private CompletionStage<ShareReply> send(
            ShareCommand command, CommandKind kind, long waitMillis, long deadlineMillis) {
        return coordinators
                .topic()
                .map(topic -> send(topic, command, kind, waitMillis, deadlineMillis))
                .orElseGet(
                        () -> CompletableFuture.failedFuture(new ApiError.UnknownGroup(command.group()).asException()));
    }

    private CompletionStage<ShareReply> send(
            TopicMetadata topic, ShareCommand command, CommandKind kind, long waitMillis, long deadlineMillis) {
        int partition = CoordinatorClient.partitionOf(command.group(), topic);
        return coordinators
                .send(topic, partition, command, kind, waitMillis, deadlineMillis)
                .thenApply(ShareCoordinatorClient::accepted);
    }

    private static ShareReply accepted(ShareReply reply) {
        if (reply instanceof ShareReply.Rejected rejected) {
            throw rejected.error().asException();
        }
        return reply;
    }

    private static String nonce() {
        return UUID.randomUUID().toString();
    }

    public CompletionStage<ShareReply.Exported> exportState(String group, long afterSequence, long deadlineMillis) {
        return send(new ShareCommand.Export(group, afterSequence), CommandKind.READ, 0, deadlineMillis)
                .thenApply(ShareReply.Exported.class::cast);
    }

    public CompletionStage<ShareReply.Imported> importState(
            String group, PortableShareState state, long deadlineMillis) {
        validate(state.settings(), List.of());
        return create(new ShareCommand.Import(group, state, nonce()), deadlineMillis)
                .thenApply(ShareReply.Imported.class::cast);
    }

    /** Throws if a change of settings is invalid. It compiles the filter. */
    public static void validate(Map<String, String> changes, List<String> reset) {
        ShareSettings.validate(changes, reset).ifPresent(error -> {
            throw error.asException();
        });
        RecordFilter.compile(changes.getOrDefault(ShareSettings.FILTER, ""));
    }
}
