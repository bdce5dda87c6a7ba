package io.millrace.partition.replica;

import io.millrace.partition.raft.ReadOutcome;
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
final class FreshReads {
    private final int max;
    private final Map<Long, PartitionCommand> asked = new HashMap<>();
    /** Reads keyed by the index that must be committed locally first. */
    private final TreeMap<Long, List<PartitionCommand>> behind = new TreeMap<>();

    private int count;
    private long lastReadId;
    /** The highest index that a read was waiting for at the last {@link #giveUp}. */
    private long waitedAtLast;

    FreshReads(int max) {
        this.max = max;
    }

    boolean isFull() {
        return count >= max;
    }

    /** Registers a read and returns the id for its ReadIndex request. */
    long add(PartitionCommand read) {
        count++;
        asked.put(++lastReadId, read);
        return lastReadId;
    }

    /**
     * Handles Raft's response to a ReadIndex request.
     *
     * @param commitIndex the replica's current commit index
     */
    void answered(
            long readId,
            ReadOutcome outcome,
            long committed,
            Consumer<PartitionCommand> ready,
            BiConsumer<PartitionCommand, ReadOutcome.Reason> refused) {
        PartitionCommand read = asked.remove(readId);
        if (read == null) {
            return; // already rejected
        }
        if (outcome instanceof ReadOutcome.Ready known && known.index() > committed) {
            behind.computeIfAbsent(known.index(), index -> new ArrayList<>()).add(read);
            return;
        }
        count--;
        if (outcome instanceof ReadOutcome.Refused refusal) {
            refused.accept(read, refusal.reason());
        } else {
            ready.accept(read);
        }
    }

    void committed(long index, Consumer<PartitionCommand> ready) {
        while (!behind.isEmpty() && behind.firstKey() <= index) {
            List<PartitionCommand> reads = behind.pollFirstEntry().getValue();
            count -= reads.size();
            reads.forEach(ready);
        }
    }

    /** Returns whether any read is waiting for the local commit index to advance. */
    boolean isBehind() {
        return !behind.isEmpty();
    }

    /**
     * Removes the reads that have been waiting since the previous call. This replica may be far behind, and another one
     * can serve them.
     */
    void giveUp(Consumer<PartitionCommand> each) {
        long last = behind.isEmpty() ? 0 : behind.lastKey();
        committed(waitedAtLast, each);
        waitedAtLast = last;
    }

    void takeAll(Consumer<PartitionCommand> each) {
        List<PartitionCommand> all = new ArrayList<>(asked.values());
        behind.values().forEach(all::addAll);
        asked.clear();
        behind.clear();
        count = 0;
        all.forEach(each);
    }
}
