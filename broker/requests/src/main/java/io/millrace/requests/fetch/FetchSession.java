package io.millrace.requests.fetch;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.errors.ApiError;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.node.routing.LeaderView;
import io.millrace.protocol.TopicName;
import java.lang.ref.WeakReference;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * The partitions that a client of {@link LeaderReadApi} fetches, in order. A listener may keep it for further fetches,
 * which then return only the partitions that have changed (KIP-227). Thread-safe, for one fetch at a time.
 *
 * <p>An idle partition keeps its authorization and route until the metadata or its leader changes. A partition that is
 * read is always authorized and routed again.
 */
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

    /** The heap of a partition with its route, and with its watcher at the leader. */
    private static final int IDLE_PARTITION_BYTES = 384;

    /** The heap of a topic's id and name, without the characters. */
    private static final int TOPIC_BYTES = 80;

    private final Map<Key, CachedPartition> partitions = new LinkedHashMap<>();
    private final AtomicReference<@Nullable Runnable> waiter = new AtomicReference<>();

    private final Runnable watcher = this::wake;
    private final Capacity capacity;
    private final Owner owner;

    /** The largest size that was retained. It never falls, because the map's table does not shrink. */
    private int charged;

    private boolean hasLongName;

    private @Nullable Key firstCapped;

    // What the routes were derived from. An unused session must not keep old metadata in memory.
    private WeakReference<ClusterMetadata> metadata = new WeakReference<>(ClusterMetadata.EMPTY);
    private long leaderChanges;

    FetchSession(Capacity capacity, Owner owner) {
        this.capacity = capacity;
        this.owner = owner;
    }

    /** Adds a partition at the end, or updates it in its place. An expected leader epoch of -1 matches any. */
    public synchronized void put(Key key, int expectedEpoch, long offset, int maxBytes) {
        CachedPartition partition = partitions.computeIfAbsent(key, added -> new CachedPartition(key, watcher));
        partition.source = new LeaderReadApi.Source(key.topic(), key.partition(), expectedEpoch);
        partition.offset = offset;
        partition.maxBytes = maxBytes;
        partition.setRoute(null);
        hasLongName |= key.topic().length() > TopicName.LENGTH_MAX;
    }

    public synchronized void remove(Key key) {
        CachedPartition removed = partitions.remove(key);
        if (removed != null) {
            removed.setRoute(null);
        }
    }

    /** Charges the partitions to the broker's limit. If it returns false, the session must end with this request. */
    public synchronized boolean tryRetain() {
        int growth = Math.max(0, size() - charged);
        // A session is optional, so it must leave memory for connections.
        if (hasLongName || growth > capacity.spare(owner) || !capacity.tryAdd(owner, growth)) {
            return false;
        }
        charged += growth;
        return true;
    }

    /** Records a response. Its partitions with records move to the end, so that size limits starve no partition. */
    public synchronized void onResponse(LeaderReadApi.Fetched response) {
        for (LeaderReadApi.PartitionRecords records : response.partitions()) {
            CachedPartition partition = Objects.requireNonNull(partitions.get(records.key()));
            partition.onSent(records);
            if (!records.batches().isEmpty()) {
                partitions.remove(partition.key);
                partitions.put(partition.key, partition);
            }
        }
    }

    /**
     * Returns the first partition that has records which the latest response left out, if the broker's size limit for
     * that response was lower than the client's. Otherwise returns null.
     */
    public synchronized @Nullable Key firstCapped() {
        return firstCapped;
    }

    synchronized void setFirstCapped(@Nullable Key key) {
        firstCapped = key;
    }

    /** Sorts the partitions by key, and rotates them so that this one is first. Does nothing if it is absent. */
    public synchronized void startAt(Key first) {
        if (partitions.containsKey(first)) {
            var sorted = new TreeMap<>(partitions);
            partitions.clear();
            partitions.putAll(sorted.tailMap(first));
            partitions.putAll(sorted.headMap(first));
        }
    }

    /** Returns the partitions in their current order. */
    public synchronized List<Key> keys() {
        return List.copyOf(partitions.keySet());
    }

    public synchronized int size() {
        return partitions.size();
    }

    /** Returns the approximate heap size of the partitions, while a fetch waits for all of them. */
    public synchronized long heapBytes() {
        long bytes = (long) size() * IDLE_PARTITION_BYTES;
        Key previous = null;
        for (Key key : partitions.keySet()) {
            if (previous == null
                    || !key.topic().equals(previous.topic())
                    || !key.topicId().equals(previous.topicId())) {
                bytes += TOPIC_BYTES + 2L * key.topic().length();
            }
            previous = key;
        }
        return bytes;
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
        capacity.add(owner, -charged);
        charged = 0;
    }

    /**
     * Drops all routes if the metadata, which includes the ACLs, has changed since the previous call. Otherwise drops
     * only those with another leader or term, because every wake-up of a passive partition is such a change.
     */
    synchronized void revalidate(ClusterMetadata currentMetadata, LeaderView leaders) {
        long currentLeaderChanges = leaders.changes();
        if (!metadata.refersTo(currentMetadata)) {
            metadata = new WeakReference<>(currentMetadata);
            partitions().forEach(partition -> partition.setRoute(null));
        } else if (leaderChanges != currentLeaderChanges) {
            partitions().forEach(partition -> partition.dropRouteIfLeaderChanged(leaders));
        }
        leaderChanges = currentLeaderChanges;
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
