package io.millrace.requests.fetch;

import io.millrace.errors.ApiException;
import io.millrace.partition.replica.api.LoadGate;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.PartitionKey;
import io.millrace.raft.log.LogSlice;
import io.millrace.requests.memory.ResponseMemoryPool;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The response memory of one fetch. The fetch reserves a budget before it reads, and every read passes a {@link Gate}.
 * Only the first partition with records may exceed the budget (KIP-74), and only if the pool has the memory.
 *
 * <p>A fetch that lacks memory drops all that it has read, waits for the size that it needs, and starts again.
 * Thread-safe.
 */
final class ReadMemory {
    private final ResponseMemoryPool.Reservation reservation;
    private final Executor executor;
    private final long requestBytes;
    private final LongSupplier remainingWaitMillis;

    // The current attempt
    /** In the order of the response. Emptied when the attempt ends, which closes the gates to late reads. */
    private final Map<PartitionKey, Gate> gates = new LinkedHashMap<>();

    private long budgetBytes;
    private long loadedBytes;
    private boolean hasRefused;

    /** The size that the attempt could not reserve, or 0. */
    private long neededBytes;

    /** The partition for whose first batch the fetch has waited. No other one may take that memory. */
    private @Nullable PartitionKey awaited;

    /**
     * Creates the memory of a fetch.
     *
     * @param executor continues the fetch after a wait
     * @param requestBytes the heap that the request occupies while it waits
     */
    ReadMemory(
            ResponseMemoryPool.Reservation reservation,
            Executor executor,
            long requestBytes,
            LongSupplier remainingWaitMillis) {
        this.reservation = reservation;
        this.executor = executor;
        this.requestBytes = requestBytes;
        this.remainingWaitMillis = remainingWaitMillis;
    }

    /** Repeats an attempt until it has had enough memory. Fails with OVERLOADED if that takes too long. */
    <T> CompletionStage<T> run(Supplier<CompletionStage<T>> attempt) {
        return run(attempt, () -> CompletableFuture.failedFuture(reservation.overloaded()));
    }

    /** Like {@link #run(Supplier)}, with another result for a wait that takes too long. */
    <T> CompletionStage<T> run(Supplier<CompletionStage<T>> attempt, Supplier<CompletionStage<T>> onTimeout) {
        return CompletableFuture.completedFuture(attempt)
                .thenCompose(Supplier::get)
                .exceptionallyCompose(thrown -> {
                    long needed = endFailedAttempt();
                    if (needed == 0) {
                        return CompletableFuture.failedFuture(thrown);
                    }
                    long waitMillis = remainingWaitMillis.getAsLong();
                    return reservation
                            .await(needed, requestBytes, waitMillis)
                            .thenComposeAsync(
                                    reserved -> reserved && waitMillis > 0 ? run(attempt, onTimeout) : onTimeout.get(),
                                    executor);
                });
    }

    private synchronized long endFailedAttempt() {
        closeGates();
        long needed = neededBytes;
        neededBytes = 0;
        return needed;
    }

    /**
     * Reserves the budget of an attempt, and returns its size, which may be less than requested.
     *
     * @param expectedBytes the likely size of a first batch, or 0. With less memory, it would be loaded twice.
     * @throws ApiException if the attempt must wait
     */
    synchronized int reserve(int requested, int expectedBytes) {
        int granted = reservation.advisedBytes(requested);
        int size = Math.max(granted, expectedBytes);
        if (!reservation.tryReserve(size)) {
            throw lacks(size);
        }
        budgetBytes = granted;
        return granted;
    }

    /** Releases the unused part of the budget, because the fetch waits for new records or for a download. */
    synchronized void releaseUnused() {
        if (awaited == null) {
            reservation.resize(loadedBytes);
        }
    }

    /** Returns the gate for the reads of a partition. The first calls determine the order of the partitions. */
    synchronized Gate gate(PartitionKey partition) {
        return gates.computeIfAbsent(partition, Gate::new);
    }

    /** Returns whether the response can take no more records, so that waiting for them would add nothing. */
    synchronized boolean isFull() {
        return hasRefused || awaited != null;
    }

    /**
     * Ends the reads of an attempt, and sets the reservation to the size of their result.
     *
     * @throws ApiException if the attempt must wait
     */
    synchronized void complete(long sizeBytes) {
        Gate first = gates.values().stream()
                .filter(gate -> gate.foundBytes > 0)
                .findFirst()
                .orElse(null);
        awaited = null;
        if (first != null && first.admittedBytes == 0) {
            // Responding with later partitions instead could starve this one.
            awaited = first.partition;
            throw lacks(first.foundBytes);
        }
        closeGates();
        try {
            reservation.resize(sizeBytes);
        } catch (ApiException e) { // Decoded records are larger than their batches.
            throw lacks(sizeBytes);
        }
    }

    /** Releases all memory, because the response has been sent or is dropped. */
    void release() {
        reservation.release();
    }

    /** Starts the fetch, and releases the memory if it throws or its stage fails. */
    <T> CompletionStage<T> releaseOnFailure(Supplier<CompletionStage<T>> fetch) {
        return reservation.releaseOnFailure(fetch);
    }

    private ApiException lacks(long bytes) {
        neededBytes = bytes;
        return reservation.overloaded();
    }

    private void closeGates() {
        gates.clear();
        loadedBytes = 0;
        hasRefused = false;
    }

    /** The memory check for one partition. The result of a later read replaces that of an earlier one. */
    final class Gate implements LoadGate {
        private final PartitionKey partition;
        private int foundBytes;
        private int admittedBytes;

        private Gate(PartitionKey partition) {
            this.partition = partition;
        }

        /** Returns false if the memory is reserved for another partition, so that a read is useless. */
        boolean isOpen() {
            synchronized (ReadMemory.this) {
                return equals(gates.get(partition)) && (awaited == null || awaited.equals(partition));
            }
        }

        /** Returns the size of the latest read, even if it was refused. */
        int foundBytes() {
            synchronized (ReadMemory.this) {
                return foundBytes;
            }
        }

        @Override
        public boolean admits(LogSlice batches) {
            int size = batches.sizeBytes();
            if (size == 0 || batches.files() != null) {
                return true;
            }
            synchronized (ReadMemory.this) {
                if (!isOpen()) {

                    return false;
                }
                long total = loadedBytes - admittedBytes + size;
                boolean fits = size <= admittedBytes
                        || ((total <= budgetBytes || fitsAfterEarlierPartitions(size))
                                && reservation.tryReserve(total));
                foundBytes = size;
                admittedBytes = fits ? size : 0;
                loadedBytes = total - size + admittedBytes;
                hasRefused |= !fits;
                return fits;
            }
        }

        /** Reads complete in any order. A partition on disk must not lose its place to later ones in the cache. */
        private boolean fitsAfterEarlierPartitions(int size) {
            long earlierBytes = gates.values().stream()
                    .takeWhile(gate -> !gate.equals(this))
                    .mapToLong(gate -> gate.admittedBytes)
                    .sum();
            return earlierBytes == 0 || earlierBytes + size <= budgetBytes;
        }

        /** Checks a reply, because records from a cache or from another broker have not passed the gate yet. */
        PartitionReply filter(PartitionReply reply) {
            return reply instanceof PartitionReply.Fetched fetched && !admits(fetched.batches())
                    ? fetched.withoutBatches()
                    : reply;
        }
    }
}
