package io.millrace.coordinator.scheduler;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.runtime.CoordinatorClient;
import io.millrace.coordinator.runtime.CoordinatorClient.CommandKind;
import io.millrace.coordinator.runtime.CoordinatorJson;
import io.millrace.coordinator.scheduler.state.IndexEntry;
import io.millrace.coordinator.scheduler.state.SchedulerCommand;
import io.millrace.coordinator.scheduler.state.SchedulerReply;
import io.millrace.coordinator.scheduler.state.SchedulerStateMachine;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.capacity.Owner;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.StoredRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/** The client of the cluster's schedulers. Its stages fail with an {@link ApiException}. Thread-safe. */
public final class SchedulerClient {
    static final CoordinatorJson<SchedulerCommand, SchedulerReply> MESSAGES =
            new CoordinatorJson<>(SchedulerCommand.class, SchedulerReply.class);
    private static final long LOAD_REFRESH_MILLIS = 1_000;

    /** A validated message. See {@link SchedulerCommand.NewMessage}. */
    public record Submission(
            StoredRecord record, int sizeBytes, int partition, boolean relative, long millis, long restoredId) {
        /** Returns a copy that keeps its id from a backup. A {@code restoredId} of 0 requests a new id. */
        public Submission restoredAs(long id) {
            return new Submission(record, sizeBytes, partition, relative, millis, id);
        }
    }

    private final CoordinatorClient<SchedulerCommand, SchedulerReply> coordinators;

    /** Only creates the payload topic, which must have the same partitions as the index. */
    private final CoordinatorClient<SchedulerCommand, SchedulerReply> payloadTopic;

    private final PartitionGateway gateway;
    private final PayloadStore payloads;
    private final Map<Integer, SchedulerReply.Load> loads = new ConcurrentHashMap<>();
    private final AtomicLong refreshAtMillis = new AtomicLong(Long.MIN_VALUE);

    public SchedulerClient(
            Supplier<ClusterMetadata> metadata,
            PartitionGateway gateway,
            ControllerClient controller,
            PayloadStore payloads) {
        this.coordinators = new CoordinatorClient<>(TopicName.SCHEDULER, MESSAGES, metadata, gateway, controller);
        this.payloadTopic =
                new CoordinatorClient<>(TopicName.SCHEDULER_PAYLOADS, MESSAGES, metadata, gateway, controller);
        this.gateway = gateway;
        this.payloads = payloads;
    }

    /** Stores all messages or none. A repeated request key returns the first result. */
    public CompletionStage<SchedulerReply.Stored> store(
            TopicMetadata topic,
            UUID requestKey,
            List<Submission> messages,
            Optional<IndexEntry.Half> half,
            Owner caller,
            long timeoutMillis) {
        long deadlineMillis = gateway.nowMillis() + timeoutMillis;
        List<StoredRecord> records = messages.stream().map(Submission::record).toList();
        // The records stay in memory until the coordinator has responded.
        Runnable release = gateway.as(caller)
                .hold(messages.stream().mapToInt(Submission::sizeBytes).sum());
        return CompletableFuture.completedFuture(timeoutMillis)
                .thenCompose(this::ensureTopics)
                .thenCompose(index -> {
                    int partition = CoordinatorClient.partitionOf(topic.name(), index);
                    refreshLoads(index);
                    Capacity elsewhere = loadExcept(partition, 0);
                    return payloads.append(partition, topic.id(), records, deadlineMillis)
                            .thenApply(offsets -> new SchedulerCommand.Store(
                                    topic.id(),
                                    requestKey,
                                    located(messages, offsets),
                                    half,
                                    elsewhere.used(),
                                    elsewhere.heldBy(caller)))
                            .thenCompose(command -> send(index, topic, command, caller, 0, deadlineMillis))
                            .thenApply(stored -> {
                                addLoad(partition, caller, messages.size());
                                return stored;
                            });
                })
                .thenApply(SchedulerReply.Stored.class::cast)
                .whenComplete((stored, thrown) -> release.run());
    }

    /** Sends a command that returns entries. There are none if the cluster has never stored a message. */
    public CompletionStage<SchedulerReply.Found> find(
            TopicMetadata topic, SchedulerCommand command, long timeoutMillis) {
        return coordinators
                .topic()
                .map(index -> send(index, topic, command, Owner.NONE, 0, gateway.nowMillis() + timeoutMillis)
                        .thenApply(SchedulerReply.Found.class::cast))
                .orElseGet(() -> CompletableFuture.completedFuture(new SchedulerReply.Found(List.of(), 0)));
    }

    /** Completes when the producer group has checks, or when the wait ends. */
    public CompletionStage<?> awaitChecks(
            TopicMetadata topic, String group, Owner caller, long waitMillis, long timeoutMillis) {
        long deadlineMillis = gateway.nowMillis() + timeoutMillis;
        SchedulerCommand command = new SchedulerCommand.AwaitChecks(topic.id(), group, UUID.randomUUID());
        return ensureTopics(timeoutMillis)
                .thenCompose(index -> send(index, topic, command, caller, waitMillis, deadlineMillis));
    }

    /** Returns the payloads of entries by message id. Omits those that were deleted meanwhile. */
    public CompletionStage<Map<Long, StoredRecord>> read(TopicMetadata topic, List<IndexEntry> entries) {
        return entries.isEmpty()
                ? CompletableFuture.completedFuture(Map.of())
                : payloads.read(
                        CoordinatorClient.partitionOf(
                                topic.name(), coordinators.topic().orElseThrow()),
                        entries);
    }

    private CompletionStage<TopicMetadata> ensureTopics(long timeoutMillis) {
        return payloadTopic.ensureTopic(timeoutMillis).thenCompose(created -> coordinators.ensureTopic(timeoutMillis));
    }

    private CompletionStage<SchedulerReply> send(
            TopicMetadata index,
            TopicMetadata topic,
            SchedulerCommand command,
            Owner caller,
            long waitMillis,
            long deadlineMillis) {
        boolean writes = command instanceof SchedulerCommand.Store
                || command instanceof SchedulerCommand.SkipIds
                || command instanceof SchedulerCommand.Cancel
                || command instanceof SchedulerCommand.Commit;
        CommandKind kind = writes ? CommandKind.IDEMPOTENT_WRITE : CommandKind.READ;
        return coordinators
                .as(caller)
                .send(
                        index,
                        CoordinatorClient.partitionOf(topic.name(), index),
                        command,
                        kind,
                        waitMillis,
                        deadlineMillis)
                .thenApply(reply -> {
                    if (reply instanceof SchedulerReply.Rejected rejected) {
                        throw rejected.error().asException();
                    }
                    return reply;
                });
    }

    private static List<SchedulerCommand.NewMessage> located(List<Submission> messages, List<Long> offsets) {
        List<SchedulerCommand.NewMessage> located = new ArrayList<>();
        for (Submission it : messages) {
            located.add(new SchedulerCommand.NewMessage(
                    it.partition(),
                    it.relative(),
                    it.millis(),
                    offsets.get(located.size()),
                    it.sizeBytes(),
                    it.restoredId()));
        }
        return located;
    }

    /** Updates the loads in the background. An unreachable coordinator keeps its last value. */
    private void refreshLoads(TopicMetadata index) {
        long dueMillis = refreshAtMillis.get();
        long nextMillis = gateway.nowMillis() + LOAD_REFRESH_MILLIS;
        if (gateway.nowMillis() >= dueMillis && refreshAtMillis.compareAndSet(dueMillis, nextMillis)) {
            IntStream.range(0, index.partitionCount()).forEach(partition -> coordinators
                    .send(index, partition, new SchedulerCommand.GetLoad(), CommandKind.READ, 0, nextMillis)
                    .thenAccept(reply -> loads.put(partition, (SchedulerReply.Load) reply)));
        }
    }

    /** Returns the recent load of all coordinators, and refreshes it for the next call. */
    public CapacityUsage usage(ClusterMetadata metadata, long pendingMax) {
        metadata.topic(TopicName.SCHEDULER).ifPresent(this::refreshLoads);
        return loadExcept(-1, pendingMax).usage();
    }

    /** Counts new messages until the next refresh, so that a principal cannot take its share of each coordinator. */
    private void addLoad(int partition, Owner caller, long messages) {
        if (!caller.exempt()) {
            loads.compute(partition, (key, load) -> {
                Map<String, Long> byAccount = new HashMap<>(load == null ? Map.of() : load.byAccount());
                byAccount.merge(caller.account(), messages, Long::sum);
                return new SchedulerReply.Load(messages + (load == null ? 0 : load.weight()), byAccount);
            });
        }
    }

    private Capacity loadExcept(int partition, long pendingMax) {
        Capacity sum = new Capacity(SchedulerStateMachine.CAPACITY, pendingMax);
        loads.forEach((other, load) -> {
            if (other != partition) {
                long total = sum.used() + load.weight();
                load.byAccount().forEach((account, weight) -> sum.add(Owner.ofAccount(account), weight));
                sum.add(Owner.NONE, total - sum.used());
            }
        });
        return sum;
    }

    /** Sends {@link SchedulerCommand.SkipIds} to the topic's coordinator. */
    public CompletionStage<?> skipIds(TopicMetadata topic, long timeoutMillis) {
        long deadlineMillis = gateway.nowMillis() + timeoutMillis;
        return ensureTopics(timeoutMillis)
                .thenCompose(
                        index -> send(index, topic, new SchedulerCommand.SkipIds(), Owner.NONE, 0, deadlineMillis));
    }
}
