package io.millrace.coordinator.scheduler;

import static io.millrace.coordinator.scheduler.state.IndexEntries.isHalf;

import com.google.protobuf.Parser;
import io.millrace.coordinator.format.SchedulerCommand;
import io.millrace.coordinator.format.SchedulerReply;
import io.millrace.coordinator.format.StoredSchedulerRecord;
import io.millrace.coordinator.format.StoredSchedulerRecord.IndexEntry;
import io.millrace.coordinator.format.StoredSchedulerRecord.MessageStatus;
import io.millrace.coordinator.runtime.CoordinatorKind;
import io.millrace.coordinator.runtime.CoordinatorStateMachine;
import io.millrace.coordinator.runtime.CoordinatorType;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.RecordCodec;
import io.millrace.coordinator.scheduler.state.SchedulerClock;
import io.millrace.coordinator.scheduler.state.SchedulerEffect;
import io.millrace.coordinator.scheduler.state.SchedulerStateMachine;
import io.millrace.coordinator.scheduler.state.SchedulerTable;
import io.millrace.errors.ApiError;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The definition of the scheduler for the coordinator runtime. Thread-safe. */
public final class SchedulerCoordinator
        implements CoordinatorType<SchedulerCommand, KeyedRecord<StoredSchedulerRecord>, SchedulerReply> {
    private static final Logger LOG = LoggerFactory.getLogger(SchedulerCoordinator.class);

    /** The receiver of durable outcomes. */
    public interface Observer {
        void onFinished(MessageStatus outcome);

        void onDelayedDelivery(long latenessMillis);

        void onDeletedWithTopic(long count);
    }

    private final SchedulerStateMachine.Limits limits;
    private final int historyMax;
    private final SchedulerClock clock;
    private final Observer observer;
    private final CompletableFuture<SchedulerEffects> effects = new CompletableFuture<>();
    private final Set<SchedulerStateMachine> loaded = ConcurrentHashMap.newKeySet();

    /** @param historyMax the number of finished messages, and of requests, that each scheduler remembers */
    public SchedulerCoordinator(
            SchedulerStateMachine.Limits limits, int historyMax, SchedulerClock clock, Observer observer) {
        this.limits = limits;
        this.historyMax = historyMax;
        this.clock = clock;
        this.observer = observer;
    }

    /** Supplies the executor of effects, which needs the request routers and so is created later. */
    public void connect(SchedulerEffects executor) {
        effects.complete(executor);
    }

    /** Returns the number of unfinished messages that this broker coordinates. */
    public long pending() {
        return loaded.stream().mapToLong(SchedulerStateMachine::pending).sum();
    }

    /** Returns the payload bytes of those messages, by the id of their topic. */
    public Map<Long, Long> payloadBytes() {
        Map<Long, Long> bytes = new HashMap<>();
        loaded.forEach(machine -> bytes.putAll(machine.payloadBytes())); // Each topic has one coordinator.
        return bytes;
    }

    @Override
    public CoordinatorKind kind() {
        return CoordinatorKind.SCHEDULER;
    }

    @Override
    public RecordCodec<KeyedRecord<StoredSchedulerRecord>> records() {
        return SchedulerTable.CODEC;
    }

    @Override
    public Parser<SchedulerCommand> commands() {
        return SchedulerCommand.parser();
    }

    @Override
    public SchedulerReply rejected(ApiError error) {
        return SchedulerStateMachine.rejected(error);
    }

    @Override
    public Loader<SchedulerCommand, KeyedRecord<StoredSchedulerRecord>, SchedulerReply> newLoader() {
        SchedulerTable table = new SchedulerTable(historyMax);
        return new Loader<>() {
            @Override
            public void replay(KeyedRecord<StoredSchedulerRecord> record) {
                table.apply(record.value());
            }

            @Override
            public SchedulerStateMachine finish(long nowMillis) {
                SchedulerStateMachine machine = new SchedulerStateMachine(table, limits, clock, nowMillis);
                loaded.add(machine);
                return machine;
            }
        };
    }

    @Override
    public void onUnloaded(
            CoordinatorStateMachine<SchedulerCommand, KeyedRecord<StoredSchedulerRecord>, SchedulerReply> machine) {
        loaded.remove((SchedulerStateMachine) machine);
    }

    @Override
    public CompletionStage<Optional<Effect.Result>> perform(Effect effect, int partition) {
        if (effect instanceof SchedulerEffect.ReportFinished it) {
            it.entries().forEach(this::report);
        } else if (effect instanceof SchedulerEffect.ReportDeleted it) {
            LOG.warn(
                    "Deleted {} scheduled messages, because their topic with id {} was deleted",
                    it.count(),
                    it.topicId());
            observer.onDeletedWithTopic(it.count());
        } else {
            return effects.thenCompose(executor -> executor.perform(effect, partition));
        }
        return CompletableFuture.completedFuture(Optional.empty());
    }

    /** The state machine repeats a write itself, because its payloads may move and its messages may be skipped. */
    @Override
    public Optional<Effect.Result> failureResult(Effect effect, Throwable cause) {
        return effect instanceof SchedulerEffect.Write write
                ? Optional.of(SchedulerEffects.failed(write, cause))
                : Optional.empty();
    }

    private void report(IndexEntry entry) {
        observer.onFinished(entry.getStatus());
        if (entry.getStatus() == MessageStatus.DELIVERED && !isHalf(entry)) {
            observer.onDelayedDelivery(Math.max(0, clock.lowerMillis() - entry.getDueMillis()));
        }
    }
}
