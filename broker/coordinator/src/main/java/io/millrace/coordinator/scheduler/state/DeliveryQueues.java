package io.millrace.coordinator.scheduler.state;

import static io.millrace.coordinator.scheduler.state.IndexEntries.isInWrite;
import static io.millrace.coordinator.scheduler.state.IndexEntries.needsDeadLetter;

import io.millrace.coordinator.format.StoredSchedulerRecord.IndexEntry;
import io.millrace.coordinator.runtime.InvariantViolation;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * The messages that wait to be written, in one queue per target partition and one per dead-letter topic. A queue has
 * at most one unfinished write. A retry takes no slot, so an unavailable partition does not stop the others.
 * Times are cluster times. Not thread-safe.
 */
final class DeliveryQueues {
    private static final int ATTEMPTS_MAX = 32;
    private static final long ATTEMPT_BYTES_MAX = 2 << 20;

    /** The partition number in the key of a topic's queue of dead letters. */
    private static final int DEAD_LETTERS = -1;

    private static final Comparator<TargetQueue> BY_TIME =
            Comparator.<TargetQueue>comparingLong(queue -> queue.readyMillis).thenComparing(queue -> queue.target);

    private static final class TargetQueue {
        final PartitionKey target;
        final NavigableSet<IndexEntry> waiting = new TreeSet<>(IndexEntries.BY_TIME);

        /**
         * The messages of the unfinished write. No waiting message gets a number until this is empty: after a higher
         * number, the partition would discard the retry of a lower one.
         */
        final NavigableSet<IndexEntry> writing = new TreeSet<>(IndexEntries.BY_TIME);

        boolean inFlight;

        /** When the unfinished write may be repeated, or 0 if the latest attempt did not fail. */
        long retryMillis;

        /** The sort key. Invariant: it changes only while the queue is in no sorted set. */
        long readyMillis;

        String tenant = "";

        TargetQueue(PartitionKey target) {
            this.target = target;
        }

        NavigableSet<IndexEntry> setOf(IndexEntry entry) {
            return isInWrite(entry) ? writing : waiting;
        }
    }

    /** Invariant: each queue has messages or an attempt in flight. */
    private final Map<PartitionKey, TargetQueue> queues = new HashMap<>();

    /** Invariant: exactly the queues without an attempt in flight. */
    private final NavigableSet<TargetQueue> idle = new TreeSet<>(BY_TIME);

    /** The idle queues that are not in {@link #turns}. */
    private final NavigableSet<TargetQueue> upcoming = new TreeSet<>(BY_TIME);

    /** The idle queues that are due, by tenant. A tenant keeps its place until its turn, even without queues. */
    private final Map<String, NavigableSet<TargetQueue>> turns = new LinkedHashMap<>();

    /** The messages of the attempts in flight, by write number. */
    private final Map<Long, List<IndexEntry>> attempts = new HashMap<>();
    /** The attempts that are not retries. The runtime limits the retries. */
    private final Set<Long> slots = new HashSet<>();

    /** Invariant: the total size of the attempts in {@link #slots}. */
    private long attemptBytes;

    void add(IndexEntry entry) {
        update(entry, queue -> queue.setOf(entry).add(entry));
    }

    void remove(IndexEntry entry) {
        update(entry, queue -> queue.setOf(entry).remove(entry));
    }

    /** Returns when the next attempt can start, or {@code Long.MAX_VALUE}. */
    long nextMillis() {
        boolean full = slots.size() >= ATTEMPTS_MAX || attemptBytes >= ATTEMPT_BYTES_MAX;
        return full || idle.isEmpty() ? Long.MAX_VALUE : idle.first().readyMillis;
    }

    /** Returns an unfinished write, or else the messages for a new one. {@link #nextMillis} must have passed. */
    List<IndexEntry> nextBatch(long clusterMillis) {
        TargetQueue queue = takeTurn(clusterMillis);
        int countMax = queue.target.partition() == DEAD_LETTERS ? Batches.DEAD_LETTERS_MAX : Batches.MESSAGES_MAX;
        return queue.writing.isEmpty()
                ? Batches.prefix(queue.waiting, countMax, entry -> entry.getDueMillis() <= clusterMillis)
                : List.copyOf(queue.writing);
    }

    /** Serves the tenants in turn, because clients choose the due times. */
    private TargetQueue takeTurn(long clusterMillis) {
        while (!upcoming.isEmpty() && upcoming.first().readyMillis <= clusterMillis) {
            turns.computeIfAbsent(upcoming.first().tenant, key -> new TreeSet<>(BY_TIME))
                    .add(upcoming.pollFirst());
        }
        while (true) {
            String tenant = turns.keySet().iterator().next();
            NavigableSet<TargetQueue> due = Objects.requireNonNull(turns.remove(tenant));
            if (!due.isEmpty() && due.first().readyMillis <= clusterMillis) {
                turns.put(tenant, due);
                return due.first();
            }
            upcoming.addAll(due); // empty, unless the cluster time has gone back
        }
    }

    void startAttempt(SchedulerEffect.Write write) {
        attempts.put(write.number(), write.entries());
        update(write.entries().get(0), queue -> {
            InvariantViolation.check(!queue.inFlight, SchedulerTable.KEY, "a target has one attempt in flight");
            queue.inFlight = true;
            if (queue.retryMillis == 0) {
                slots.add(write.number());
                attemptBytes += Batches.sizeBytes(write.entries());
            }
        });
    }

    /** Returns the messages of the write, except deleted ones. Unless they are removed, the write is retried. */
    List<IndexEntry> endAttempt(long number, long retryMillis) {
        List<IndexEntry> entries = Objects.requireNonNull(attempts.remove(number));
        if (slots.remove(number)) {
            attemptBytes -= Batches.sizeBytes(entries);
        }
        List<IndexEntry> remaining = new ArrayList<>();
        update(entries.get(0), queue -> {
            queue.inFlight = false;
            queue.retryMillis = retryMillis;
            remaining.addAll(queue.writing);
        });
        return remaining;
    }

    /** Changes an entry's queue. The queue leaves the sorted sets first, because its time and tenant may change. */
    private void update(IndexEntry entry, Consumer<TargetQueue> change) {
        int partition = needsDeadLetter(entry) ? DEAD_LETTERS : entry.getPartition();
        TargetQueue queue = queues.computeIfAbsent(new PartitionKey(entry.getTopicId(), partition), TargetQueue::new);
        idle.remove(queue);
        Optional.ofNullable(turns.get(queue.tenant)).ifPresent(due -> due.remove(queue));
        upcoming.remove(queue);
        change.accept(queue);
        if (queue.inFlight) {
            return; // also if its messages were skipped, so that the result cannot be taken for that of a later write
        } else if (queue.waiting.isEmpty() && queue.writing.isEmpty()) {
            queues.remove(queue.target);
        } else {
            queue.readyMillis = queue.writing.isEmpty() ? queue.waiting.first().getDueMillis() : queue.retryMillis;
            queue.tenant = IndexEntries.tenant((queue.writing.isEmpty() ? queue.waiting : queue.writing).first());
            idle.add(queue);
            upcoming.add(queue);
        }
    }
}
