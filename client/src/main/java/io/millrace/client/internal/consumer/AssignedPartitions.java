package io.millrace.client.internal.consumer;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerStats;
import io.millrace.client.internal.network.ClientErrors;
import io.millrace.protocol.TopicPartition;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The partitions that a consumer currently reads, each with the {@link PartitionFetcher} that prefetches its records.
 *
 * <p>A partition's position is stored both in its fetcher and in {@link HandledOffsetTracker}. Code that changes one or
 * reads both holds the monitor of the {@code HandledOffsetTracker}. Otherwise a commit could use a position from before
 * a seek. Only the polling thread may take records; the other methods are thread-safe.
 */
final class AssignedPartitions {
    private final Map<TopicPartition, PartitionFetcher> fetchers = new ConcurrentHashMap<>();
    private final HandledOffsetTracker offsetTracker;
    private final Consumer<TopicPartition> onSeek;
    private final LongAdder recordsConsumed = new LongAdder();

    /**
     * For each partition, the record that did not fit into its worker's queue. Later records of the partition wait
     * behind it. Guarded by {@link #offsetTracker}.
     */
    private final Map<TopicPartition, ConsumerRecord> deferred = new HashMap<>();

    /** Determines which partition is served first in the next round. */
    private int rotation;

    /**
     * Creates an empty assignment.
     *
     * @param onSeek called for each seek, with the monitor of {@code offsetTracker} held
     */
    AssignedPartitions(HandledOffsetTracker offsetTracker, Consumer<TopicPartition> onSeek) {
        this.offsetTracker = offsetTracker;
        this.onSeek = onSeek;
    }

    void put(PartitionFetcher fetcher) {
        fetchers.put(fetcher.partition(), fetcher);
    }

    void addIfAbsent(TopicPartition partition, Function<TopicPartition, PartitionFetcher> newFetcher) {
        fetchers.computeIfAbsent(partition, newFetcher);
    }

    void remove(TopicPartition partition) {
        synchronized (offsetTracker) {
            PartitionFetcher removed = fetchers.remove(partition);
            if (removed != null) {
                removed.close();
            }
            deferred.remove(partition);
        }
    }

    int size() {
        return fetchers.size();
    }

    ConsumerStats stats() {
        LongSummaryStatistics lags = fetchers.values().stream()
                .mapToLong(fetcher -> fetcher.lag().orElse(0))
                .summaryStatistics();
        return new ConsumerStats(recordsConsumed.sum(), lags.getCount(), lags.getSum(), Math.max(0, lags.getMax()));
    }

    Set<TopicPartition> snapshot() {
        return Set.copyOf(fetchers.keySet());
    }

    Set<TopicPartition> paused() {
        Set<TopicPartition> paused = new LinkedHashSet<>();
        fetchers.values().stream()
                .filter(PartitionFetcher::isPaused)
                .forEach(fetcher -> paused.add(fetcher.partition()));
        return paused;
    }

    /** Returns a partition's fetcher, or throws {@link IllegalStateException} if the partition is not assigned. */
    PartitionFetcher get(TopicPartition partition) {
        PartitionFetcher fetcher = fetchers.get(partition);
        if (fetcher == null) {
            throw new IllegalStateException(partition + " is not assigned to this consumer");
        }
        return fetcher;
    }

    /** Looks up all fetchers at once, so that an unassigned partition fails a call before it has any effect. */
    List<PartitionFetcher> getAll(Collection<TopicPartition> partitions) {
        return partitions.stream().map(this::get).toList();
    }

    void seek(PartitionFetcher fetcher, StartPosition position) {
        synchronized (offsetTracker) {
            offsetTracker.onSeek(fetcher.partition());
            onSeek.accept(fetcher.partition());
            deferred.remove(fetcher.partition());
            fetcher.seek(position);
        }
    }

    /**
     * Starts a fetch for each partition that needs one, and returns the fetchers in an order that rotates with each
     * call.
     */
    List<PartitionFetcher> nextRound() {
        List<PartitionFetcher> round = new ArrayList<>(fetchers.values());
        for (PartitionFetcher fetcher : round) {
            fetcher.maybeFetch();
            synchronized (offsetTracker) {
                if (isCurrent(fetcher) && !deferred.containsKey(fetcher.partition())) {
                    fetcher.position().ifPresent(position -> offsetTracker.initPosition(fetcher.partition(), position));
                }
            }
        }
        if (!round.isEmpty()) {
            Collections.rotate(round, -Math.floorMod(rotation++, round.size()));
        }
        return round;
    }

    /** Takes up to the given number of prefetched records, in one round over the partitions. */
    List<ConsumerRecord> take(int recordsMax) {
        List<ConsumerRecord> records = new ArrayList<>();
        long bytesLeft = FetchedBatches.DECODED_BYTES_MAX;
        for (PartitionFetcher fetcher : nextRound()) {
            bytesLeft -= fetcher.take(records, recordsMax - records.size(), bytesLeft);
        }
        recordsConsumed.add(records.size());
        return records;
    }

    /**
     * Passes a fetcher's next record to the workers. Returns false if there is none, or if its worker's queue is full.
     */
    boolean offerNext(PartitionFetcher fetcher, WorkerPool workers) {
        synchronized (offsetTracker) {
            ConsumerRecord first = deferred.remove(fetcher.partition());
            ConsumerRecord record = first == null ? fetcher.take() : first;
            if (record == null) {
                return false;
            }
            offsetTracker.start(record);
            boolean accepted = workers.offer(record);
            if (accepted) {
                recordsConsumed.increment();
            } else {
                offsetTracker.undoStart(record);
                deferred.put(fetcher.partition(), record);
            }
            return accepted;
        }
    }

    /** Rewinds the partitions to redeliver deferred records and those that workers dropped after a failure. */
    void rewindUnprocessed() {
        synchronized (offsetTracker) {
            deferred.values().forEach(offsetTracker::start);
            deferred.clear();
            offsetTracker.discardInProgress().forEach((partition, firstOffset) -> {
                PartitionFetcher fetcher = fetchers.get(partition);
                if (fetcher != null && fetcher.position().orElse(0) > firstOffset) {
                    fetcher.seek(new StartPosition.At(firstOffset));
                }
            });
        }
    }

    /** Marks all records before the current positions as processed. */
    void markDeliveredAsProcessed() {
        for (PartitionFetcher fetcher : fetchers.values()) {
            synchronized (offsetTracker) {
                if (isCurrent(fetcher)) {
                    fetcher.position().ifPresent(position -> offsetTracker.advanceTo(fetcher.partition(), position));
                }
            }
        }
    }

    /** Throws a partition's error once, so that it is reported even while other partitions always have records. */
    void throwNewFailure() {
        throwFirst(PartitionFetcher::takeNewFailure);
    }

    /** Throws the error of any partition that has failed permanently. */
    void throwFailure() {
        throwFirst(PartitionFetcher::failure);
    }

    /** Returns whether an error is about a record, and the workers have not finished the records before it. */
    private boolean awaitsHandlers(TopicPartition partition, MillraceException failure) {
        synchronized (offsetTracker) {
            return failure.errorCode() == ErrorCode.FILTER_FAILED
                    && (deferred.containsKey(partition) || offsetTracker.hasRecordsInProgress(partition));
        }
    }

    private void throwFirst(Function<PartitionFetcher, @Nullable MillraceException> failureOf) {
        for (PartitionFetcher fetcher : fetchers.values()) {
            MillraceException failure = failureOf.apply(fetcher);
            if (failure != null && !awaitsHandlers(fetcher.partition(), failure)) {
                fetcher.onFailureReported(failure);
                throw ClientErrors.withCallerStack(failure);
            }
        }
    }

    /** Returns false if another thread has changed the assignment and removed or replaced this fetcher. */
    @SuppressWarnings("ReferenceEquality")
    private boolean isCurrent(PartitionFetcher fetcher) {
        return fetchers.get(fetcher.partition()) == fetcher;
    }
}
