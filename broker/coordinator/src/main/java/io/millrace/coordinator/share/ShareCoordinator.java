package io.millrace.coordinator.share;

import com.google.protobuf.Parser;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredShareRecord;
import io.millrace.coordinator.runtime.CoordinatorKind;
import io.millrace.coordinator.runtime.CoordinatorStateMachine;
import io.millrace.coordinator.runtime.CoordinatorType;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.RecordCodec;
import io.millrace.coordinator.schema.SchemaResolver;
import io.millrace.coordinator.share.group.BacklogReport;
import io.millrace.coordinator.share.group.ShareStateMachine;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareLimits;
import io.millrace.coordinator.share.protocol.ShareMessages;
import io.millrace.coordinator.share.protocol.ShareResult;
import io.millrace.coordinator.transfer.BackgroundAccess;
import io.millrace.coordinator.transfer.InternalProducer;
import io.millrace.coordinator.transfer.PartitionReader;
import io.millrace.coordinator.transfer.TopicResolver;
import io.millrace.errors.ApiError;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.function.ObjLongConsumer;
import java.util.function.Supplier;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;

/** The definition of the share coordinator for the coordinator runtime. Thread-safe. */
public final class ShareCoordinator
        implements CoordinatorType<ShareCommand, KeyedRecord<StoredShareRecord>, ShareReply> {
    private static final RecordCodec<KeyedRecord<StoredShareRecord>> RECORDS =
            RecordCodec.of(StoredShareRecord.newBuilder().setDamaged(true).build(), ShareStateMachine::validate);

    /** The receiver of the topics that consumers ask for. It is notified of each heartbeat and poll. */
    @FunctionalInterface
    public interface SubscriptionListener {
        void onSubscribed(String group, long topicId, boolean isKafka);
    }

    private final ShareLimits limits;
    private final int brokerId;
    private final LongSupplier wallMillis;
    private final ObjLongConsumer<ShareEffect.Outcome> counter;
    private final SubscriptionListener subscriptions;
    private final CompletableFuture<ShareScanner> scanner = new CompletableFuture<>();
    private final CompletableFuture<DeadLetterWriter> deadLetters = new CompletableFuture<>();
    private final CompletableFuture<DeadLetterMover> mover = new CompletableFuture<>();
    private final Set<ShareStateMachine> loaded = ConcurrentHashMap.newKeySet();

    /** @param counter receives the number of messages with an outcome, once that is durable */
    public ShareCoordinator(
            ShareLimits limits,
            int brokerId,
            LongSupplier wallMillis,
            ObjLongConsumer<ShareEffect.Outcome> counter,
            SubscriptionListener subscriptions) {
        this.limits = limits;
        this.brokerId = brokerId;
        this.wallMillis = wallMillis;
        this.counter = counter;
        this.subscriptions = subscriptions;
    }

    /** Supplies the access to other partitions, which is created later. Effects wait for it. */
    public void connect(
            Supplier<ClusterMetadata> metadata,
            PartitionReader reader,
            SchemaResolver schemas,
            InternalProducer producer,
            DeadLetterTopics deadLetterTopics,
            BackgroundAccess access) {
        TopicResolver topics = new TopicResolver(metadata);
        scanner.complete(new ShareScanner(topics, reader, schemas, access, counter));
        mover.complete(new DeadLetterMover(topics, reader, schemas, producer, access));
        deadLetters.complete(new DeadLetterWriter(
                topics,
                deadLetterTopics,
                owner -> new MessageReader(reader.as(owner), /* readCommitted= */ false),
                producer,
                access));
    }

    /** Returns the sum of one figure over this broker's coordinators. */
    public int total(ToIntFunction<ShareStateMachine.Load> figure) {
        return loaded.stream().map(ShareStateMachine::load).mapToInt(figure).sum();
    }

    /** Returns the names of the groups that this broker coordinates. */
    public Stream<String> groupNames() {
        return loaded.stream().flatMap(ShareStateMachine::groupNames);
    }

    /** Returns the names of this broker's groups that have reached their limit on memory. */
    public Stream<String> fullGroups() {
        return loaded.stream().flatMap(machine -> machine.load().fullGroups().stream());
    }

    /** Returns the names of this broker's groups in which an expression has recently failed on a record. */
    public Stream<String> groupsWithFailingExpressions() {
        return loaded.stream().flatMap(machine -> machine.load().groupsWithFailingExpressions().stream());
    }

    /** Returns the backlogs of this broker's groups, which are up to 5 s old. */
    public Stream<BacklogReport> backlogs() {
        return loaded.stream().flatMap(machine -> machine.load().backlogs().stream());
    }

    @Override
    public CoordinatorKind kind() {
        return CoordinatorKind.SHARES;
    }

    @Override
    public RecordCodec<KeyedRecord<StoredShareRecord>> records() {
        return RECORDS;
    }

    @Override
    public Parser<ShareCommand> commands() {
        return ShareCommand.parser();
    }

    @Override
    public void onCommand(ShareCommand command) {
        for (ShareCommand.SubscribedTopic topic : command.getHeartbeat().getTopicsList()) {
            subscriptions.onSubscribed(command.getGroup(), topic.getId(), command.getKafka());
        }
        if (command.getAcquire().hasPoll()) {
            subscriptions.onSubscribed(
                    command.getGroup(),
                    command.getAcquire().getPoll().getTopic().getId(),
                    /* isKafka= */ false);
        }
    }

    @Override
    public ShareReply rejected(ApiError error) {
        return ShareMessages.rejected(error);
    }

    @Override
    public Loader<ShareCommand, KeyedRecord<StoredShareRecord>, ShareReply> newLoader() {
        ShareStateMachine machine = new ShareStateMachine(limits, brokerId);
        return new Loader<>() {
            @Override
            public void replay(KeyedRecord<StoredShareRecord> record) {
                machine.replay(record);
            }

            @Override
            public ShareStateMachine finish(long nowMillis) {
                machine.start(nowMillis, wallMillis.getAsLong());
                loaded.add(machine);
                return machine;
            }
        };
    }

    @Override
    public void onUnloaded(CoordinatorStateMachine<ShareCommand, KeyedRecord<StoredShareRecord>, ShareReply> machine) {
        loaded.remove((ShareStateMachine) machine);
    }

    @Override
    public CompletionStage<Optional<Effect.Result>> perform(Effect effect) {
        return switch (effect) {
            case ShareEffect.Scan scan ->
                scanner.thenCompose(it -> it.scan(scan)).thenApply(Optional::of);
            case ShareEffect.WriteDeadLetters write ->
                deadLetters.thenCompose(it -> it.write(write)).thenApply(Optional::of);
            case ShareEffect.SelectLetters select ->
                mover.thenCompose(it -> it.select(select)).thenApply(Optional::of);
            case ShareEffect.MoveLetters move ->
                mover.thenCompose(it -> it.move(move)).thenApply(Optional::of);
            case ShareEffect.Count count -> {
                counter.accept(count.outcome(), count.messages());
                yield CompletableFuture.completedFuture(Optional.empty());
            }
            default -> throw new IllegalStateException("unexpected effect: " + effect);
        };
    }

    @Override
    public Optional<Effect.Result> failureResult(Effect effect, Throwable cause) {
        return switch (effect) {
            case ShareEffect.WriteDeadLetters write -> Optional.of(DeadLetterWriter.failed(write, cause));
            case ShareEffect.MoveLetters move -> Optional.of(new ShareResult.MoveFailed(move.group(), move.id()));
            default -> Optional.empty();
        };
    }
}
