package io.millrace.partition.replica.fetch;

import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.raft.message.ReadOutcome;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Pending linearizable reads (ReadIndex, §6.4 of the Raft dissertation). A read first obtains a read index from Raft,
 * then waits until the replica's commit index reaches it. Raft responds to every request, with a refusal after an
 * election timeout if necessary.
 */
final class LinearizableReads {
    private final int max;
    private final Map<Long, PartitionCommand> awaitingReadIndex = new HashMap<>();
    /** Reads keyed by the index that must be committed locally first. */
    private final TreeMap<Long, List<PartitionCommand>> awaitingCommit = new TreeMap<>();

    private int count;
    private long lastReadId;
    /** The highest index that a read was waiting for at the last {@link #expire}. */
    private long expiryIndex;

    LinearizableReads(int max) {
        this.max = max;
    }

    boolean isEmpty() {
        return count == 0;
    }

    boolean isFull() {
        return count >= max;
    }

    /** Registers a read and returns the id for its ReadIndex request. */
    long add(PartitionCommand read) {
        count++;
        awaitingReadIndex.put(++lastReadId, read);
        return lastReadId;
    }

    /**
     * Handles Raft's response to a ReadIndex request.
     *
     * @param commitIndex the replica's current commit index
     */
    void onReadIndex(
            long readId,
            ReadOutcome outcome,
            long commitIndex,
            Consumer<PartitionCommand> ready,
            BiConsumer<PartitionCommand, ReadOutcome.Reason> refused) {
        PartitionCommand read = awaitingReadIndex.remove(readId);
        if (read == null) {
            return; // already rejected
        }
        if (outcome instanceof ReadOutcome.Ready known && known.index() > commitIndex) {
            awaitingCommit
                    .computeIfAbsent(known.index(), index -> new ArrayList<>())
                    .add(read);
            return;
        }
        count--;
        if (outcome instanceof ReadOutcome.Rejected refusal) {
            refused.accept(read, refusal.reason());
        } else if (outcome instanceof ReadOutcome.Ready) {
            ready.accept(read);
        } else {
            throw new IllegalStateException("Unhandled outcome: " + outcome);
        }
    }

    void onCommitted(long index, Consumer<PartitionCommand> ready) {
        while (!awaitingCommit.isEmpty() && awaitingCommit.firstKey() <= index) {
            List<PartitionCommand> reads = awaitingCommit.pollFirstEntry().getValue();
            count -= reads.size();
            reads.forEach(ready);
        }
    }

    /** Returns whether any read is waiting for the local commit index to advance. */
    boolean hasReadsAwaitingCommit() {
        return !awaitingCommit.isEmpty();
    }

    /**
     * Removes the reads that have been waiting since the previous call. This replica may be far behind, and another one
     * can serve them.
     */
    void expire(Consumer<PartitionCommand> action) {
        long last = awaitingCommit.isEmpty() ? 0 : awaitingCommit.lastKey();
        onCommitted(expiryIndex, action);
        expiryIndex = last;
    }

    void drain(Consumer<PartitionCommand> action) {
        List<PartitionCommand> all = new ArrayList<>(awaitingReadIndex.values());
        awaitingCommit.values().forEach(all::addAll);
        awaitingReadIndex.clear();
        awaitingCommit.clear();
        count = 0;
        all.forEach(action);
    }
}
