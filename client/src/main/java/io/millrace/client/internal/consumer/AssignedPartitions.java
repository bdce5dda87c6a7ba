package io.millrace.client.internal.consumer;

import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.internal.network.ClientErrors;
import io.millrace.protocol.TopicPartition;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The partitions that a consumer currently reads, each with the {@link PartitionFetcher} that prefetches its records.
 *
 * <p>A partition's position is stored both in its feed and in {@link HandledOffsetTracker}. Code that changes one or reads
 * both holds the monitor of the {@code HandledOffsetTracker}. Otherwise a commit could name a position that the application
 * has just left with a seek. Only the polling thread may take records; the other methods are thread-safe.
 */
final class AssignedPartitions {
    private final Map<TopicPartition, PartitionFetcher> feeds = new ConcurrentHashMap<>();
    private final HandledOffsetTracker handled;
    private final Consumer<TopicPartition> onSeek;

    /**
     * For each partition, the record that did not fit into its worker's queue. Later records of the partition wait
     * behind it. Guarded by {@link #handled}.
     */
    private final Map<TopicPartition, ConsumerRecord> deferred = new HashMap<>();

    /** Determines which partition is served first in the next round. */
    private int rotation;

    /**
     * Creates an empty assignment.
     *
     * @param onSeek called for each seek, with the monitor of {@code handled} held
     */
    AssignedPartitions(HandledOffsetTracker handled, Consumer<TopicPartition> onSeek) {
        this.handled = handled;
        this.onSeek = onSeek;
    }

    void put(PartitionFetcher feed) {
        feeds.put(feed.partition(), feed);
    }

    void addIfAbsent(TopicPartition partition, Function<TopicPartition, PartitionFetcher> newFeed) {
        feeds.computeIfAbsent(partition, newFeed);
    }

    void remove(TopicPartition partition) {
        synchronized (handled) {
            PartitionFetcher removed = feeds.remove(partition);
            if (removed != null) {
                removed.close();
            }
            deferred.remove(partition);
        }
    }

    int size() {
        return feeds.size();
    }

    Set<TopicPartition> snapshot() {
        return Set.copyOf(feeds.keySet());
    }

    Set<TopicPartition> paused() {
        Set<TopicPartition> paused = new LinkedHashSet<>();
        feeds.values().stream().filter(PartitionFetcher::isPaused).forEach(feed -> paused.add(feed.partition()));
        return paused;
    }

    /** Returns a partition's feed, or throws {@link IllegalStateException} if the partition is not assigned. */
    PartitionFetcher get(TopicPartition partition) {
        PartitionFetcher feed = feeds.get(partition);
        if (feed == null) {
            throw new IllegalStateException(partition + " is not assigned to this consumer");
        }
        return feed;
    }

    /** Looks up all feeds at once, so that an unassigned partition fails a call before it has any effect. */
    List<PartitionFetcher> getAll(Collection<TopicPartition> partitions) {
        return partitions.stream().map(this::get).toList();
    }

    void seek(PartitionFetcher feed, StartPosition position) {
        synchronized (handled) {
            handled.onSeek(feed.partition());
            onSeek.accept(feed.partition());
            deferred.remove(feed.partition());
            feed.seek(position);
        }
    }

    /** Lets all feeds fetch, and returns them in an order that rotates with each call. */
    List<PartitionFetcher> nextRound() {
        List<PartitionFetcher> round = new ArrayList<>(feeds.values());
        for (PartitionFetcher feed : round) {
            feed.maybeFetch();
            synchronized (handled) {
                if (isCurrent(feed) && !deferred.containsKey(feed.partition())) {
                    feed.position().ifPresent(position -> handled.initPosition(feed.partition(), position));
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
        for (PartitionFetcher feed : nextRound()) {
            feed.take(records, recordsMax - records.size());
        }
        return records;
    }

    /** Passes a feed's next record to the workers. Returns false if there is none, or if its worker's queue is full. */
    boolean offerNext(PartitionFetcher feed, WorkerPool workers) {
        synchronized (handled) {
            ConsumerRecord first = deferred.remove(feed.partition());
            ConsumerRecord record = first == null ? feed.take() : first;
            if (record == null) {
                return false;
            }
            handled.start(record);
            boolean accepted = workers.offer(record);
            if (!accepted) {
                handled.undoStart(record);
                deferred.put(feed.partition(), record);
            }
            return accepted;
        }
    }

    /** Rewinds the partitions to redeliver deferred records and those that workers dropped after a failure. */
    void rewindUnprocessed() {
        synchronized (handled) {
            deferred.values().forEach(handled::start);
            deferred.clear();
            handled.discardInProgress().forEach((partition, firstOffset) -> {
                PartitionFetcher feed = feeds.get(partition);
                if (feed != null && feed.position().orElse(0) > firstOffset) {
                    feed.seek(new StartPosition.At(firstOffset));
                }
            });
        }
    }

    /** Marks all records before the current positions as processed. */
    void markDeliveredAsProcessed() {
        for (PartitionFetcher feed : feeds.values()) {
            synchronized (handled) {
                if (isCurrent(feed)) {
                    feed.position().ifPresent(position -> handled.advanceTo(feed.partition(), position));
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

    private void throwFirst(Function<PartitionFetcher, @Nullable MillraceException> failureOf) {
        for (PartitionFetcher feed : feeds.values()) {
            MillraceException failure = failureOf.apply(feed);
            if (failure != null) {
                throw ClientErrors.withCallerStack(failure);
            }
        }
    }

    /** Returns false if another thread has changed the assignment and removed or replaced this feed. */
    @SuppressWarnings("ReferenceEquality")
    private boolean isCurrent(PartitionFetcher feed) {
        return feeds.get(feed.partition()) == feed;
    }
}
