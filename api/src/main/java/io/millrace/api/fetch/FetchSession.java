package io.millrace.api.fetch;

import io.millrace.node.error.ApiError;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** The partitions that a client of {@link LeaderReadApi} fetches, in order. Thread-safe, for one fetch at a time. */
public final class FetchSession {
    /** A partition as the client names it, with either the name or the id of its topic. */
    public record Key(String topic, UUID topicId, int partition) implements Comparable<Key> {
        private static final Comparator<Key> ORDER = Comparator.comparingInt(Key::partition)
                .thenComparing(Key::topicId)
                .thenComparing(Key::topic);

        @Override
        public int compareTo(Key other) {
            return ORDER.compare(this, other);
        }
    }

    private final Map<Key, CachedPartition> partitions = new LinkedHashMap<>();
    private final AtomicReference<@Nullable Runnable> waiter = new AtomicReference<>();

    private final Runnable watcher = this::wake;

    /** Adds a partition at the end, or updates it in its place. An expected leader epoch of -1 matches any. */
    public synchronized void put(Key key, int expectedEpoch, long offset, int maxBytes) {
        CachedPartition partition = partitions.computeIfAbsent(key, added -> new CachedPartition(key, watcher));
        partition.source = new LeaderReadApi.Source(key.topic(), key.partition(), expectedEpoch);
        partition.offset = offset;
        partition.maxBytes = maxBytes;
        partition.setRoute(null);
    }

    public synchronized int size() {
        return partitions.size();
    }

    /** Returns a result in which every partition has the error. */
    public synchronized LeaderReadApi.Fetched failed(ApiError error) {
        return new LeaderReadApi.Fetched(
                partitions().stream()
                        .map(it -> LeaderReadApi.PartitionRecords.failed(it.key, it.source, error))
                        .toList(),
                0,
                0);
    }

    /** Releases the session. No fetch may be in flight. */
    public synchronized void close() {
        partitions().forEach(partition -> partition.setRoute(null));
    }

    /** The caller must hold this object's lock. */
    Collection<CachedPartition> partitions() {
        return partitions.values();
    }

    /** Runs the action once, when the offsets of an idle partition have changed. It must not block. */
    synchronized void watch(Runnable action) {
        waiter.set(action); // First, so that a change either finds the action or is seen below.
        for (CachedPartition partition : partitions()) {
            if (!partition.isRead && !partition.watch()) {
                wake();
                return;
            }
        }
    }

    void stopWaiting() {
        waiter.set(null);
    }

    private void wake() {
        Runnable action = waiter.getAndSet(null);
        if (action != null) {
            action.run();
        }
    }
}
