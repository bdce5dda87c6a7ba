package io.millrace.coordinator.scheduler;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.SchedulerCommand;
import io.millrace.coordinator.format.SchedulerCommand.Half;
import io.millrace.coordinator.format.SchedulerCommand.NewMessage;
import io.millrace.coordinator.format.SchedulerReply;
import io.millrace.coordinator.format.SchedulerReply.Found;
import io.millrace.coordinator.format.SchedulerReply.Load;
import io.millrace.coordinator.format.StoredSchedulerRecord.IndexEntry;
import io.millrace.coordinator.format.StoredSchedulerRecord.Request;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.CoordinatorClient;
import io.millrace.coordinator.runtime.CoordinatorClient.CommandKind;
import io.millrace.coordinator.scheduler.state.SchedulerStateMachine;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.PerOwner;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.StoredRecord;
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

    private static final long LOAD_REFRESH_MILLIS = 1_000;

    /** A validated message, whose payload offset is not set yet. */
    public record Submission(StoredRecord record, NewMessage message) {}

    private final PerOwner<CoordinatorClient<SchedulerCommand, SchedulerReply>> coordinators;

    /** Only creates the payload topic, which must have the same partitions as the index. */
    private final CoordinatorClient<SchedulerCommand, SchedulerReply> payloadTopic;

    private final PartitionGateway gateway;
    private final PerOwner<PayloadStore> payloads;

    /** The recent load by partition. It can be stale, so concurrent requests may exceed the cluster's limit. */
    private final Map<Integer, Load> loads = new ConcurrentHashMap<>();

    private final AtomicLong refreshAtMillis = new AtomicLong(Long.MIN_VALUE);

    public SchedulerClient(
            Supplier<ClusterMetadata> metadata,
            PartitionGateway gateway,
            ControllerClient controller,
            PerOwner<PayloadStore> payloads) {
        this.coordinators = owner -> new CoordinatorClient<>(
                TopicName.SCHEDULER, SchedulerReply.parser(), metadata, gateway.as(owner), controller);
        this.payloadTopic = new CoordinatorClient<>(
                TopicName.SCHEDULER_PAYLOADS, SchedulerReply.parser(), metadata, gateway, controller);
        this.gateway = gateway;
        this.payloads = payloads;
    }

    /**
     * Stores all messages or none. A repeated request key returns the first result.
     *
     * @param roleVersion 0, except for a standby's copier, whose messages replace those with the same ids
     */
    public CompletionStage<Request> store(
            TopicMetadata topic,
            UUID requestKey,
            List<Submission> messages,
            Optional<Half> half,
            Owner caller,
            long roleVersion,
            long timeoutMillis) {
        long deadlineMillis = gateway.nowMillis() + timeoutMillis;
        List<StoredRecord> records = messages.stream().map(Submission::record).toList();
        // The records stay in memory until the coordinator has responded.
        Runnable release = gateway.as(caller)
                .hold(messages.stream()
                        .mapToInt(it -> it.message().getSizeBytes())
                        .sum());
        return CompletableFuture.completedFuture(timeoutMillis)
                .thenCompose(timeout -> ensureTopics(caller, timeout))
                .thenCompose(index -> {
                    int partition = CoordinatorClient.partitionOf(topic.name(), index);
                    refreshLoads(index, caller);
                    Capacity elsewhere = loadExcept(partition, 0);
                    var store = SchedulerCommand.Store.newBuilder()
                            .setKeyHigh(requestKey.getMostSignificantBits())
                            .setKeyLow(requestKey.getLeastSignificantBits())
                            .setReplaces(roleVersion != 0)
                            .setLoadElsewhere(elsewhere.used())
                            .setOwnElsewhere(elsewhere.heldBy(caller));
                    half.ifPresent(store::setHalf);
                    // The payloads are committed first, so that the index never refers to one that a crash has lost.
                    return payloads.as(caller)
                            .append(partition, topic.id(), records, deadlineMillis)
                            .thenCompose(offsets -> {
                                for (int i = 0; i < messages.size(); i++) {
                                    NewMessage message = messages.get(i).message();
                                    store.addMessages(message.toBuilder().setPayloadOffset(offsets.get(i)));
                                }
                                var command = SchedulerCommand.newBuilder().setStore(store);
                                return send(index, topic, command, caller, roleVersion, 0, deadlineMillis);
                            })
                            .thenApply(reply -> {
                                addLoad(partition, caller, messages.size());
                                return reply.getStored();
                            });
                })
                .whenComplete((stored, thrown) -> release.run());
    }

    /** Sends a command that returns entries. There are none if the cluster has never stored a message. */
    public CompletionStage<Found> find(
            TopicMetadata topic, SchedulerCommand.Builder command, Owner caller, long timeoutMillis) {
        return coordinators
                .as(caller)
                .topic()
                .map(index -> send(index, topic, command, caller, 0, 0, gateway.nowMillis() + timeoutMillis)
                        .thenApply(SchedulerReply::getFound))
                .orElseGet(() -> CompletableFuture.completedFuture(Found.getDefaultInstance()));
    }

    /**
     * Cancels the delayed messages in a range, in as many steps as it takes.
     *
     * @param timeoutMillis applies to each step
     */
    public CompletionStage<Void> cancelDelayed(
            TopicMetadata topic, SchedulerCommand.CancelDelayed range, Owner caller, long timeoutMillis) {
        TopicMetadata index = coordinators.as(caller).topic().orElse(null);
        if (index == null) {
            return CompletableFuture.completedFuture(null);
        }
        var command = SchedulerCommand.newBuilder().setCancelDelayed(range);
        return send(index, topic, command, caller, 0, 0, gateway.nowMillis() + timeoutMillis)
                .thenCompose(reply -> reply.hasRemaining()
                        ? cancelDelayed(topic, reply.getRemaining(), caller, timeoutMillis)
                        : CompletableFuture.completedFuture(null));
    }

    /** Completes when the producer group has checks, or when the wait ends. */
    public CompletionStage<?> awaitChecks(
            TopicMetadata topic, String group, Owner caller, long waitMillis, long timeoutMillis) {
        long deadlineMillis = gateway.nowMillis() + timeoutMillis;
        SchedulerCommand.Builder command = SchedulerCommand.newBuilder();
        command.getAwaitChecksBuilder()
                .setProducerGroup(group)
                .setWaitKey(UUID.randomUUID().toString());
        return ensureTopics(caller, timeoutMillis)
                .thenCompose(index -> send(index, topic, command, caller, 0, waitMillis, deadlineMillis));
    }

    /** Returns the payloads of entries by message id. Omits those that were deleted meanwhile. */
    public CompletionStage<Map<Long, StoredRecord>> read(TopicMetadata topic, List<IndexEntry> entries, Owner caller) {
        if (entries.isEmpty()) {
            return CompletableFuture.completedFuture(Map.of());
        }
        TopicMetadata index = coordinators.as(caller).topic().orElseThrow();
        return payloads.as(caller).read(CoordinatorClient.partitionOf(topic.name(), index), entries);
    }

    private CompletionStage<TopicMetadata> ensureTopics(Owner caller, long timeoutMillis) {
        return payloadTopic
                .ensureTopic(timeoutMillis)
                .thenCompose(created -> coordinators.as(caller).ensureTopic(timeoutMillis));
    }

    private CompletionStage<SchedulerReply> send(
            TopicMetadata index,
            TopicMetadata topic,
            SchedulerCommand.Builder command,
            Owner caller,
            long roleVersion,
            long waitMillis,
            long deadlineMillis) {
        int partition = CoordinatorClient.partitionOf(topic.name(), index);
        boolean writes = command.hasStore()
                || command.hasSkipIds()
                || command.hasCancel()
                || command.hasCancelDelayed()
                || command.hasCommit()
                || command.hasTakeChecks();
        var fence = CommonMessages.fence(roleVersion);
        CommandKind kind = writes ? CommandKind.IDEMPOTENT_WRITE : CommandKind.READ;
        return coordinators
                .as(caller)
                .send(index, partition, command.setTopicId(topic.id()).build(), kind, fence, waitMillis, deadlineMillis)
                .thenApply(SchedulerClient::unlessRejected);
    }

    private static SchedulerReply unlessRejected(SchedulerReply reply) {
        if (reply.hasRejected()) {
            throw CommonMessages.decode(reply.getRejected()).asException();
        }
        return reply;
    }

    /** Updates the loads in the background. An unreachable coordinator keeps its last value. */
    private void refreshLoads(TopicMetadata index, Owner caller) {
        long dueMillis = refreshAtMillis.get();
        long nextMillis = gateway.nowMillis() + LOAD_REFRESH_MILLIS;
        if (gateway.nowMillis() >= dueMillis && refreshAtMillis.compareAndSet(dueMillis, nextMillis)) {
            var command = SchedulerCommand.newBuilder().setGetLoad(SchedulerCommand.GetLoad.getDefaultInstance());
            IntStream.range(0, index.partitionCount())
                    .forEach(partition -> coordinators
                            .as(caller)
                            .send(index, partition, command.build(), CommandKind.READ, 0, nextMillis)
                            .thenAccept(reply ->
                                    loads.put(partition, unlessRejected(reply).getLoad())));
        }
    }

    /** Returns the recent load of all coordinators, and refreshes it for the next call. */
    public CapacityUsage usage(ClusterMetadata metadata, long pendingMax) {
        metadata.topic(TopicName.SCHEDULER).ifPresent(index -> refreshLoads(index, Owner.NONE));
        return loadExcept(-1, pendingMax).usage();
    }

    /** Counts new messages until the next refresh, so that a principal cannot take its share of each coordinator. */
    private void addLoad(int partition, Owner caller, long messages) {
        if (!caller.exempt()) {
            loads.compute(partition, (key, load) -> {
                Load.Builder sum = load == null ? Load.newBuilder() : load.toBuilder();
                sum.putByAccount(caller.account(), sum.getByAccountOrDefault(caller.account(), 0) + messages);
                return sum.setWeight(sum.getWeight() + messages).build();
            });
        }
    }

    private Capacity loadExcept(int partition, long pendingMax) {
        Capacity sum = new Capacity(SchedulerStateMachine.CAPACITY, pendingMax);
        loads.forEach((other, load) -> {
            if (other != partition) {
                long total = sum.used() + load.getWeight();
                load.getByAccountMap().forEach((account, weight) -> sum.add(Owner.ofAccount(account), weight));
                sum.add(Owner.NONE, total - sum.used());
            }
        });
        return sum;
    }

    /** Sends {@link SchedulerCommand.SkipIds} to the topic's coordinator. */
    public CompletionStage<?> skipIds(TopicMetadata topic, Owner caller, long timeoutMillis) {
        var command = SchedulerCommand.newBuilder().setSkipIds(SchedulerCommand.SkipIds.getDefaultInstance());
        long deadlineMillis = gateway.nowMillis() + timeoutMillis;
        return ensureTopics(caller, timeoutMillis)
                .thenCompose(index -> send(index, topic, command, caller, 0, 0, deadlineMillis));
    }
}
