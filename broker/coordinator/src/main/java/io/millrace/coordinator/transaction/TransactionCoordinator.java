package io.millrace.coordinator.transaction;

import com.google.protobuf.Parser;
import io.millrace.common.net.ClientText;
import io.millrace.coordinator.format.StoredEndedTransaction.Outcome;
import io.millrace.coordinator.format.StoredTransactionRecord;
import io.millrace.coordinator.format.TransactionCommand;
import io.millrace.coordinator.format.TransactionReply;
import io.millrace.coordinator.runtime.CoordinatorKind;
import io.millrace.coordinator.runtime.CoordinatorStateMachine;
import io.millrace.coordinator.runtime.CoordinatorType;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.RecordCodec;
import io.millrace.coordinator.transaction.state.Rejections;
import io.millrace.coordinator.transaction.state.TransactionEffect;
import io.millrace.coordinator.transaction.state.TransactionStateMachine;
import io.millrace.coordinator.transaction.state.TransactionTable;
import io.millrace.errors.ApiError;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The definition of the transaction coordinator for the coordinator runtime. Thread-safe. */
public final class TransactionCoordinator
        implements CoordinatorType<TransactionCommand, KeyedRecord<StoredTransactionRecord>, TransactionReply> {
    private static final Logger LOG = LoggerFactory.getLogger(TransactionCoordinator.class);
    private static final int LOGGED_IDS_MAX = 100;

    private static final long RECENT_MILLIS = 3_600_000;

    private final TransactionStateMachine.Limits limits;
    private final int brokerId;
    private final LongSupplier wallMillis;
    private final Consumer<Outcome> onDecided;
    private final CompletableFuture<MarkerWriter> markers = new CompletableFuture<>();
    private final Set<TransactionStateMachine> loaded = ConcurrentHashMap.newKeySet();

    private final Runnable onEvicted;
    private volatile long evictedAtMillis = Long.MIN_VALUE;

    /** @param onDecided receives the outcome of each transaction once it is durable */
    public TransactionCoordinator(
            TransactionStateMachine.Limits limits,
            int brokerId,
            LongSupplier wallMillis,
            Consumer<Outcome> onDecided,
            Runnable onEvicted) {
        this.limits = limits;
        this.brokerId = brokerId;
        this.wallMillis = wallMillis;
        this.onDecided = onDecided;
        this.onEvicted = onEvicted;
    }

    /** Supplies the marker writer, which needs the request routers and so is created later. Markers wait for it. */
    public void connect(MarkerWriter writer) {
        markers.complete(writer);
    }

    /** Returns the number of transactions that are open or being completed on this broker. */
    public long inProgress() {
        return loaded.stream().mapToLong(machine -> machine.load().inProgress()).sum();
    }

    /** Returns the age of the oldest transaction in progress, or 0, at a time on the coordinators' monotonic clock. */
    public long oldestAgeMillis(long nowMillis) {
        return loaded.stream()
                .map(TransactionStateMachine::load)
                .filter(load -> load.inProgress() > 0)
                .mapToLong(load -> nowMillis - load.oldestStartMillis())
                .reduce(0, Math::max);
    }

    /** Returns whether this broker has evicted an id in the last hour. */
    public boolean hasEvictedRecently() {
        return evictedAtMillis > wallMillis.getAsLong() - RECENT_MILLIS;
    }

    @Override
    public CoordinatorKind kind() {
        return CoordinatorKind.TRANSACTIONS;
    }

    @Override
    public RecordCodec<KeyedRecord<StoredTransactionRecord>> records() {
        return TransactionTable.RECORDS;
    }

    @Override
    public Parser<TransactionCommand> commands() {
        return TransactionCommand.parser();
    }

    @Override
    public TransactionReply rejected(ApiError error) {
        return Rejections.rejected(error);
    }

    @Override
    public Loader<TransactionCommand, KeyedRecord<StoredTransactionRecord>, TransactionReply> newLoader() {
        TransactionTable table = new TransactionTable();
        return new Loader<>() {
            @Override
            public void replay(KeyedRecord<StoredTransactionRecord> record) {
                table.apply(record);
            }

            @Override
            public TransactionStateMachine finish(long nowMillis) {
                logDamagedIds(table);
                TransactionStateMachine machine =
                        new TransactionStateMachine(table, limits, brokerId, nowMillis, wallMillis.getAsLong());
                loaded.add(machine);
                return machine;
            }
        };
    }

    /** The runtime logs a malformed record only until a checkpoint replaces it, but the id stays damaged. */
    private static void logDamagedIds(TransactionTable table) {
        table.active().entrySet().stream()
                .filter(entry -> entry.getValue().stored().getDamaged())
                .limit(LOGGED_IDS_MAX)
                .forEach(entry -> LOG.error(
                        "The stored state of transactional id '{}' is damaged. Its requests fail, and no broker ends"
                                + " orphaned transactions, until you reset it with `millrace transaction abort`",
                        ClientText.escape(entry.getKey())));
    }

    @Override
    public void onUnloaded(
            CoordinatorStateMachine<TransactionCommand, KeyedRecord<StoredTransactionRecord>, TransactionReply>
                    machine) {
        loaded.remove((TransactionStateMachine) machine);
    }

    @Override
    public CompletionStage<Optional<Effect.Result>> perform(Effect effect) {
        return switch (effect) {
            case TransactionEffect.PartitionMarker it ->
                markers.thenCompose(writer -> writer.write(it.partition(), it.marker()))
                        .thenApply(done -> Optional.of(it.result()));
            case TransactionEffect.GroupMarker it ->
                markers.thenCompose(writer -> writer.write(it.group(), it.marker(), it.owner()))
                        .thenApply(done -> Optional.of(it.result()));
            case TransactionEffect.CountOutcome it -> {
                onDecided.accept(it.outcome());
                yield CompletableFuture.completedFuture(Optional.empty());
            }
            case TransactionEffect.CountEviction _ -> {
                onEvicted.run();
                evictedAtMillis = wallMillis.getAsLong();
                yield CompletableFuture.completedFuture(Optional.empty());
            }
            default -> throw new IllegalStateException("unexpected effect: " + effect);
        };
    }
}
