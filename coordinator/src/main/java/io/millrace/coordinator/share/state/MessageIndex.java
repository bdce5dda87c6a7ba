package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The tracked messages of a group by what can happen to them next. It is derived from the stored state.
 *
 * <p>With key ordering, an available message is deliverable only if it is the oldest unfinished one of its key. A
 * message that is leased, waits for a retry or is becoming a dead letter therefore blocks exactly its own key.
 */
final class MessageIndex {
    private record LeaseKey(PartitionKey partition, long offset) {}

    // The maps have no empty values. A message is in the collections for its current status only.
    final NavigableMap<PartitionKey, NavigableSet<TrackedMessage>> deliverable = new TreeMap<>();
    final NavigableMap<PartitionKey, NavigableSet<TrackedMessage>> failedBySource = new TreeMap<>();
    final NavigableMap<Long, NavigableSet<TrackedMessage>> writingByNumber = new TreeMap<>();

    /** Exactly the messages with a due time. That is the sort key, so only {@link #schedule} may change it. */
    final NavigableSet<TrackedMessage> timers =
            new TreeSet<>(Comparator.<TrackedMessage>comparingLong(message -> message.dueMillis)
                    .thenComparingLong(TrackedMessage::sequence));

    boolean deadLettersFailing;

    /** At most one lease per offset, because a settlement names a message by its offset. */
    private final Map<LeaseKey, TrackedMessage> leases = new LinkedHashMap<>();

    /** The unfinished messages of each key hash, by sequence. Empty without key ordering. */
    private final Map<Long, ArrayDeque<TrackedMessage>> byKey = new HashMap<>();

    private final Map<PartitionKey, NavigableSet<TrackedMessage>> leasedByPartition = new TreeMap<>();
    private final ShareSettings settings;

    MessageIndex(ShareSettings settings) {
        this.settings = settings;
    }

    Collection<TrackedMessage> leased() {
        return leases.values();
    }

    int leaseCount(PartitionKey partition) {
        return leasedByPartition
                .getOrDefault(partition, Collections.emptyNavigableSet())
                .size();
    }

    @Nullable TrackedMessage leasedAt(PartitionKey partition, long offset) {
        return leases.get(new LeaseKey(partition, offset));
    }

    /** Returns the oldest unfinished message with the same key. Without key ordering, that is the message itself. */
    TrackedMessage oldestWithKeyOf(TrackedMessage message) {
        ArrayDeque<TrackedMessage> sameKey = byKey.get(message.stored.getKeyHash());
        return sameKey == null ? message : sameKey.getFirst();
    }

    /** Returns the dead letters that slow the group down. None do while a write fails, because the group would stop. */
    int deadLetterBacklog() {
        return deadLettersFailing
                ? 0
                : failedBySource.values().stream().mapToInt(Set::size).sum();
    }

    /** Adds a message with a higher sequence than all others. */
    void add(TrackedMessage message, long nowMillis) {
        if (settings.keyOrdered() && message.stored.getKeyHash() != 0) {
            byKey.computeIfAbsent(message.stored.getKeyHash(), key -> new ArrayDeque<>(1))
                    .addLast(message);
        }
        link(message, nowMillis);
    }

    void transition(TrackedMessage message, StoredDelivery delivery, long nowMillis) {
        unlink(message);
        message.delivery = delivery;
        link(message, nowMillis);
        ArrayDeque<TrackedMessage> sameKey = byKey.get(message.stored.getKeyHash());
        if (sameKey != null && message.status() == Status.FINISHED) {
            sameKey.remove(message);
            if (sameKey.isEmpty()) {
                byKey.remove(message.stored.getKeyHash());
            } else if (sameKey.getFirst().status() == Status.AVAILABLE) {
                link(sameKey.getFirst(), nowMillis);
            }
        }
    }

    private void link(TrackedMessage message, long nowMillis) {
        long expiryMillis =
                settings.ttlMillis() == 0 ? Long.MAX_VALUE : message.stored.getTimestampMillis() + settings.ttlMillis();
        switch (message.status()) {
            case AVAILABLE -> {
                ArrayDeque<TrackedMessage> sameKey = byKey.get(message.stored.getKeyHash());
                if (sameKey == null || sameKey.getFirst().equals(message)) {
                    put(deliverable, message.partition(), message);
                }
                schedule(message, expiryMillis);
            }
            case LEASED -> {
                put(leasedByPartition, message.partition(), message);
                leases.put(new LeaseKey(message.partition(), message.stored.getOffset()), message);
                // The log has the lease's duration and not its end, because the clocks of coordinators differ.
                schedule(message, nowMillis + message.delivery.getLeaseMillis());
            }
            case DELAYED -> schedule(message, Math.min(expiryMillis, message.delivery.getRetryAtMillis()));
            case FAILED -> put(failedBySource, message.source(), message);
            case WRITING -> put(writingByNumber, message.delivery.getWriteNumber(), message);
            default -> {}
        }
    }

    private void unlink(TrackedMessage message) {
        schedule(message, Long.MAX_VALUE);
        switch (message.status()) {
            case AVAILABLE -> remove(deliverable, message.partition(), message);
            case LEASED -> {
                remove(leasedByPartition, message.partition(), message);
                leases.remove(new LeaseKey(message.partition(), message.stored.getOffset()));
            }
            case FAILED -> remove(failedBySource, message.source(), message);
            case WRITING -> remove(writingByNumber, message.delivery.getWriteNumber(), message);
            default -> {}
        }
    }

    private void schedule(TrackedMessage message, long dueMillis) {
        if (message.dueMillis != Long.MAX_VALUE) {
            timers.remove(message);
        }
        message.dueMillis = dueMillis;
        if (dueMillis != Long.MAX_VALUE) {
            timers.add(message);
        }
    }

    private static <K> void put(Map<K, NavigableSet<TrackedMessage>> sets, K key, TrackedMessage message) {
        sets.computeIfAbsent(key, absent -> new TreeSet<>()).add(message);
    }

    private static <K> void remove(Map<K, NavigableSet<TrackedMessage>> sets, K key, TrackedMessage message) {
        NavigableSet<TrackedMessage> set = sets.get(key);
        if (set != null && set.remove(message) && set.isEmpty()) {
            sets.remove(key);
        }
    }
}
