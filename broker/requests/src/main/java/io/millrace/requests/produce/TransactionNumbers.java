package io.millrace.requests.produce;

import io.millrace.coordinator.transaction.state.ProducerIdentity;
import io.millrace.errors.ApiException;
import io.millrace.errors.RecordError;
import io.millrace.errors.RequestError;
import io.millrace.errors.TransactionError;
import io.millrace.protocol.PartitionKey;
import io.millrace.requests.memory.StateAllowance;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The transaction numbers for the writes of one call or connection. A write waits until the coordinator has returned
 * the number, and a producer's writes to a partition are sent in the order of their arrival.
 *
 * <p>A stale number is safe, because the partition rejects it after the transaction's marker. A rejected write is never
 * sent again with a newer number, so it cannot join the next transaction. Thread-safe.
 */
final class TransactionNumbers {
    /** How long a number is reused. This is far shorter than a partition's memory of the last marker. */
    static final long REUSE_MILLIS = 5_000;

    /** The limit on entries without a write in flight. The limits on requests bound the other entries. */
    static final int IDLE_ENTRIES_MAX = 128;

    /** The approximate heap size of an entry with a long transactional id. */
    static final int ENTRY_BYTES = 512;

    record Key(TransactionalWrite transaction, PartitionKey partition) {}

    private record Lookup(ProducerIdentity producer, long startMillis, CompletableFuture<Long> number) {
        boolean isReusable(ProducerIdentity writer, long nowMillis) {
            return producer.equals(writer)
                    && !number.isCompletedExceptionally()
                    && nowMillis - startMillis <= REUSE_MILLIS;
        }
    }

    /** Guarded by the enclosing instance. */
    private static final class Entry {
        @Nullable Lookup lookup;
        /** Completes when the latest write has been sent, or has failed without being sent. */
        CompletableFuture<Boolean> lastSent = CompletableFuture.completedFuture(true);

        int inFlight;
        /** Whether the entry is charged to the allowance, which it needs to outlast its writes. */
        boolean isCharged;
    }

    private final LongSupplier clockMillis;
    /** The least recently used entry is first. */
    private final Map<Key, Entry> entries = new LinkedHashMap<>(2, 0.75f, true);

    private final StateAllowance allowance;

    TransactionNumbers(LongSupplier clockMillis, StateAllowance allowance) {
        this.allowance = allowance;
        this.clockMillis = clockMillis;
    }

    /**
     * Sends a write as soon as its transaction number is known. Never throws: an error fails the stage.
     *
     * @param coordinator requests the number from the coordinator
     * @param send sends the write to the partition
     */
    <T> CompletionStage<T> write(
            Key key,
            ProducerIdentity producer,
            Supplier<CompletionStage<Long>> coordinator,
            LongFunction<CompletionStage<T>> send) {
        Lookup fresh = new Lookup(producer, clockMillis.getAsLong(), new CompletableFuture<>());
        CompletableFuture<Void> unlocked = new CompletableFuture<>();
        Entry entry;
        boolean needsLookup;
        CompletableFuture<CompletionStage<T>> sent;
        synchronized (this) {
            entry = entries.computeIfAbsent(key, absent -> new Entry());
            Lookup known = entry.lookup;
            Lookup lookup = known != null && known.isReusable(producer, fresh.startMillis()) ? known : fresh;
            needsLookup = lookup.equals(fresh);
            entry.lookup = lookup;
            entry.inFlight++;
            // A chain of dependent stages completes in order and without recursion.
            sent = CompletableFuture.allOf(unlocked, entry.lastSent, lookup.number())
                    .thenApply(ready -> lookup.number().join())
                    .thenApply(number -> send.apply(number).exceptionallyCompose(thrown -> {
                        if (!isStaleNumber(thrown)) {
                            return CompletableFuture.failedFuture(thrown);
                        }
                        forget(entry, lookup);
                        return explain(thrown, key, number, coordinator);
                    }));
            entry.lastSent = sent.handle((response, thrown) -> true);
        }
        if (needsLookup) {
            var _ = ask(coordinator).whenComplete((number, thrown) -> {
                if (thrown == null) {
                    fresh.number().complete(number);
                } else {
                    fresh.number().completeExceptionally(thrown);
                }
            });
        }
        unlocked.complete(null);
        return sent.thenCompose(response -> response).whenComplete((response, thrown) -> finish(key, entry));
    }

    private static boolean isStaleNumber(Throwable thrown) {
        return ApiException.unwrap(thrown) instanceof ApiException failure
                && (failure.error() instanceof TransactionError.InvalidTransactionState
                        || failure.error() instanceof RecordError.ProducerFenced);
    }

    /**
     * Fails with the coordinator's error, because only the coordinator knows why the transaction has ended. If the
     * producer has a newer transaction with the same epoch, the client decides whether to send the write again.
     */
    private static <T> CompletionStage<T> explain(
            Throwable rejection, Key key, long rejected, Supplier<CompletionStage<Long>> coordinator) {
        return ask(coordinator)
                .thenCompose(current -> CompletableFuture.failedFuture(
                        current == rejected
                                ? rejection
                                : new TransactionError.ConcurrentTransactions(
                                                key.transaction().transactionalId())
                                        .asException()));
    }

    /** The records have not been written, whatever the outcome of the request to the coordinator is. */
    private static CompletionStage<Long> ask(Supplier<CompletionStage<Long>> coordinator) {
        return CompletableFuture.completedFuture(coordinator)
                .thenCompose(Supplier::get)
                .exceptionallyCompose(thrown -> CompletableFuture.failedFuture(
                        ApiException.unwrap(thrown) instanceof ApiException failure
                                        && failure.error() instanceof RequestError.OutcomeUnknown unknown
                                ? new RequestError.CoordinatorUnavailable(unknown.problem()).asException()
                                : thrown));
    }

    private synchronized void forget(Entry entry, Lookup lookup) {
        if (lookup.equals(entry.lookup)) {
            entry.lookup = null;
        }
    }

    private synchronized void finish(Key key, Entry entry) {
        if (--entry.inFlight > 0) {
            return;
        }
        if (!key.transaction().addPartition()) {
            remove(key); // The epoch does not change, so the next write may belong to another transaction.
            return;
        }
        entry.isCharged = entry.isCharged || allowance.tryAdd(ENTRY_BYTES);
        if (!entry.isCharged) {
            remove(key);
        } else if (entries.size() > IDLE_ENTRIES_MAX) {
            Map.Entry<Key, Entry> eldest = entries.entrySet().iterator().next();
            remove(eldest.getValue().inFlight == 0 ? eldest.getKey() : key);
        }
    }

    private void remove(Key key) {
        Entry removed = entries.remove(key);
        if (removed != null && removed.isCharged) {
            allowance.release(ENTRY_BYTES);
        }
    }
}
