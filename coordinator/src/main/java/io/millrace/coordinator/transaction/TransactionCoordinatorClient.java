package io.millrace.coordinator.transaction;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.runtime.CoordinatorClient;
import io.millrace.coordinator.runtime.CoordinatorClient.CommandKind;
import io.millrace.coordinator.runtime.CoordinatorJson;
import io.millrace.coordinator.transaction.state.Participants;
import io.millrace.coordinator.transaction.state.Participation;
import io.millrace.coordinator.transaction.state.ProducerIdentity;
import io.millrace.coordinator.transaction.state.TransactionCommand;
import io.millrace.coordinator.transaction.state.TransactionReply;
import io.millrace.coordinator.transaction.state.TransactionSummary;
import io.millrace.node.capacity.Owner;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.cluster.controller.ProducerIdManager;
import io.millrace.node.error.ApiError;
import io.millrace.node.error.ApiException;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * A client that routes requests to the transaction coordinators on any broker. Thread-safe.
 *
 * <p>The returned stages fail with an {@link ApiException}. Deadlines are times on the gateway's clock.
 */
public final class TransactionCoordinatorClient {
    static final CoordinatorJson<TransactionCommand, TransactionReply> MESSAGES =
            new CoordinatorJson<>(TransactionCommand.class, TransactionReply.class);

    private final CoordinatorClient<TransactionCommand, TransactionReply> coordinators;
    private final PartitionGateway gateway;
    private final ProducerIdManager producerIds;
    private final int maxTimeoutMillis;

    /** @param metadata supplies the cluster metadata, and throws if this broker has not loaded it yet */
    public TransactionCoordinatorClient(
            Supplier<ClusterMetadata> metadata,
            PartitionGateway gateway,
            ControllerClient controller,
            ProducerIdManager producerIds,
            int maxTimeoutMillis) {
        this.coordinators = new CoordinatorClient<>(TopicName.TRANSACTIONS, MESSAGES, metadata, gateway, controller);
        this.gateway = gateway;
        this.producerIds = producerIds;
        this.maxTimeoutMillis = maxTimeoutMillis;
    }

    private TransactionCoordinatorClient(TransactionCoordinatorClient base, Owner caller) {
        this.coordinators = base.coordinators.as(caller);
        this.gateway = base.gateway;
        this.producerIds = base.producerIds;
        this.maxTimeoutMillis = base.maxTimeoutMillis;
    }

    /** Returns a client that sends its commands on behalf of a principal. */
    public TransactionCoordinatorClient as(Owner caller) {
        return new TransactionCoordinatorClient(this, caller);
    }

    /** Returns the longest transaction timeout that {@link #init} accepts. */
    public int maxTimeoutMillis() {
        return maxTimeoutMillis;
    }

    /** Returns the current time on the clock that deadlines use. */
    public long nowMillis() {
        return gateway.nowMillis();
    }

    /**
     * Fences the earlier producers of an id, aborts its open transaction, and waits for the markers. Safe to repeat.
     *
     * @param previous if present, the call fails instead of taking the id back from another producer
     */
    public CompletionStage<ProducerIdentity> init(
            String id, int timeoutMillis, Optional<ProducerIdentity> previous, long deadlineMillis) {
        if (timeoutMillis < 1 || timeoutMillis > maxTimeoutMillis) {
            String problem = "is " + timeoutMillis + ", but must be between 1 and " + maxTimeoutMillis
                    + " (millrace.transactions.max-timeout)";
            return CompletableFuture.failedFuture(new ApiError.InvalidRequest("timeout_millis", problem).asException());
        }
        return sendWithSpare(
                        id,
                        spare -> new TransactionCommand.Init(id, timeoutMillis, previous, spare),
                        CommandKind.IDEMPOTENT_WRITE,
                        deadlineMillis)
                .thenApply(reply -> ((TransactionReply.Initialized) reply).producer());
    }

    /**
     * Adds participants, opens a transaction if necessary, and returns its number. Waits while the previous transaction
     * is being completed.
     */
    public CompletionStage<Long> add(
            String id, ProducerIdentity producer, Participants participants, long deadlineMillis) {
        return add(new TransactionCommand.Add(id, producer, participants), deadlineMillis);
    }

    /** Like {@link #add}, for a producer that uses one epoch for several transactions (before KIP-890). */
    public CompletionStage<Long> addInSharedEpoch(
            String id, ProducerIdentity producer, Participants participants, long deadlineMillis) {
        return add(new TransactionCommand.Add(id, producer, participants, true), deadlineMillis);
    }

    private CompletionStage<Long> add(TransactionCommand.Add add, long deadlineMillis) {
        return send(add.id(), add, CommandKind.IDEMPOTENT_WRITE, deadlineMillis)
                .thenApply(reply -> ((TransactionReply.Added) reply).transactionNumber());
    }

    /** Returns the number of the open transaction. Fails unless that transaction has all the participants. */
    public CompletionStage<Long> verify(
            String id, ProducerIdentity producer, Participants participants, long deadlineMillis) {
        return send(id, new TransactionCommand.Verify(id, producer, participants), CommandKind.READ, deadlineMillis)
                .thenApply(reply -> ((TransactionReply.Added) reply).transactionNumber());
    }

    /**
     * Commits or aborts a transaction. Succeeds when the decision is durable.
     *
     * @param awaitMarkers whether to wait for the markers too; the call still succeeds if they take long
     * @return the identity for the next transaction; empty if another producer has taken over the id
     */
    public CompletionStage<Optional<ProducerIdentity>> end(
            String id,
            ProducerIdentity producer,
            boolean commit,
            boolean bumpEpoch,
            boolean awaitMarkers,
            long deadlineMillis) {
        return sendWithSpare(
                        id,
                        spare -> new TransactionCommand.End(id, producer, commit, bumpEpoch, awaitMarkers, spare),
                        CommandKind.WRITE,
                        deadlineMillis)
                .thenApply(reply -> ((TransactionReply.Ended) reply).next());
    }

    /** Aborts the open transaction of an id for an operator, or resets an id whose state is damaged. */
    public CompletionStage<TransactionSummary> forceAbort(String id, long deadlineMillis) {
        if (coordinators.topic().isEmpty()) {
            return unknown(id);
        }
        return sendWithSpare(
                        id, spare -> new TransactionCommand.ForceAbort(id, spare), CommandKind.WRITE, deadlineMillis)
                .thenApply(reply -> ((TransactionReply.Described) reply).transaction());
    }

    public CompletionStage<TransactionSummary> describe(String id, long deadlineMillis) {
        if (coordinators.topic().isEmpty()) {
            return unknown(id);
        }
        return send(id, new TransactionCommand.Describe(id), CommandKind.READ, deadlineMillis)
                .thenApply(reply -> ((TransactionReply.Described) reply).transaction());
    }

    /** Lists all transactional ids, ordered by name and without their participants. */
    public CompletionStage<List<TransactionSummary>> list(long deadlineMillis) {
        CompletionStage<List<TransactionSummary>> all = CompletableFuture.completedFuture(new ArrayList<>());
        TopicMetadata topic = coordinators.topic().orElse(null);
        for (int i = 0; topic != null && i < topic.partitionCount(); i++) {
            all = all.thenCombine(listPages(topic, i, new ArrayList<>(), deadlineMillis), (list, more) -> {
                list.addAll(more);
                return list;
            });
        }
        return all.thenApply(list -> list.stream()
                .sorted(Comparator.comparing(TransactionSummary::id))
                .toList());
    }

    private CompletionStage<List<TransactionSummary>> listPages(
            TopicMetadata topic, int partition, List<TransactionSummary> found, long deadlineMillis) {
        String after = found.isEmpty() ? "" : found.get(found.size() - 1).id();
        return send(topic, partition, new TransactionCommand.ListIds(after), CommandKind.READ, deadlineMillis)
                .thenCompose(reply -> {
                    TransactionReply.Listed page = (TransactionReply.Listed) reply;
                    found.addAll(page.transactions());
                    return page.more()
                            ? listPages(topic, partition, found, deadlineMillis)
                            : CompletableFuture.completedFuture(found);
                });
    }

    /** Returns what the coordinators know about each participation. Fails unless all of them respond. */
    CompletionStage<List<Participation.Status>> statusesOf(List<Participation> participations, long deadlineMillis) {
        TransactionCommand check = new TransactionCommand.CheckParticipations(participations);
        return topic(deadlineMillis).thenCompose(topic -> IntStream.range(0, topic.partitionCount())
                .mapToObj(partition -> send(topic, partition, check, CommandKind.READ, deadlineMillis)
                        .thenApply(reply -> ((TransactionReply.Checked) reply).statuses()))
                .reduce((first, second) -> first.thenCombine(second, (some, more) -> IntStream.range(0, some.size())
                        .mapToObj(i -> some.get(i).combine(more.get(i)))
                        .toList()))
                .orElseThrow());
    }

    /** Returns the id's partition of {@code __transactions}, and creates the topic first if necessary. */
    public CompletionStage<PartitionKey> coordinatorOf(String id, long deadlineMillis) {
        return topic(deadlineMillis)
                .thenApply(topic -> new PartitionKey(topic.id(), CoordinatorClient.partitionOf(id, topic)));
    }

    private CompletionStage<TopicMetadata> topic(long deadlineMillis) {
        return coordinators.ensureTopic(Math.max(1, deadlineMillis - gateway.nowMillis()));
    }

    /** Allocates a producer id only on demand, so that transactions do not depend on the controller. */
    private CompletionStage<TransactionReply> sendWithSpare(
            String id, LongFunction<TransactionCommand> command, CommandKind kind, long deadlineMillis) {
        return send(id, command.apply(TransactionCommand.NO_SPARE), kind, deadlineMillis)
                .thenCompose(reply -> reply instanceof TransactionReply.ProducerIdNeeded
                        ? producerIds.next().thenCompose(spare -> send(id, command.apply(spare), kind, deadlineMillis))
                        : CompletableFuture.completedFuture(reply));
    }

    private CompletionStage<TransactionReply> send(
            String id, TransactionCommand command, CommandKind kind, long deadlineMillis) {
        return topic(deadlineMillis)
                .thenCompose(
                        topic -> send(topic, CoordinatorClient.partitionOf(id, topic), command, kind, deadlineMillis));
    }

    private CompletionStage<TransactionReply> send(
            TopicMetadata topic, int partition, TransactionCommand command, CommandKind kind, long deadlineMillis) {
        return coordinators
                .send(topic, partition, command, kind, Long.MAX_VALUE, deadlineMillis)
                .thenApply(reply -> {
                    if (reply instanceof TransactionReply.Rejected rejected) {
                        throw rejected.error().asException();
                    }
                    return reply;
                });
    }

    private static <T> CompletionStage<T> unknown(String id) {
        return CompletableFuture.failedFuture(new ApiError.UnknownTransactionalId(id).asException());
    }
}
