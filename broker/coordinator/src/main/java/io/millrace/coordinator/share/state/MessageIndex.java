package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The tracked messages of a group by what can happen to them next. It is derived from the stored state.
 *
 * <p>With key ordering, an available message is deliverable only if it is the oldest unfinished one of its key. A
 * message that is leased, waits for a retry or is becoming a dead letter therefore blocks exactly its own key.
 */
final class MessageIndex {

    // The maps have no empty values. A message is in the collections for its current status only.
    final NavigableMap<PartitionKey, MessageMap> deliverable = new TreeMap<>();
    /** The messages that would be {@link #deliverable}, but must be delivered alone. */
    final NavigableMap<PartitionKey, MessageMap> lastAttempts = new TreeMap<>();

    final NavigableMap<PartitionKey, NavigableSet<TrackedMessage>> failedBySource = new TreeMap<>();
    final NavigableMap<Long, NavigableSet<TrackedMessage>> writingByNumber = new TreeMap<>();

    final MessageTimers timers = new MessageTimers();

    boolean deadLettersFailing;
    int redrivenCount;

    /** Null unless the group has priorities or fairness keys. */
    final @Nullable FlowIndex flows;

    /** By offset. There is at most one lease per offset, because a settlement names a message by its offset. */
    private final Map<PartitionKey, MessageMap> leases = new TreeMap<>();

    /** The number of messages in {@link #leases}. */
    private int leaseCount;

    private final Map<String, Integer> leasesByMember = new HashMap<>();
    private final Map<String, Integer> lastAttemptsByMember = new HashMap<>();

    /** The unfinished messages of each key hash, by sequence. Empty without key ordering. */
    private final Map<Long, ArrayDeque<TrackedMessage>> byKey = new HashMap<>();

    private final ShareSettings settings;

    MessageIndex(ShareSettings settings) {
        this.settings = settings;
        this.flows = settings.classification().isEmpty() ? null : new FlowIndex(settings);
    }

    Stream<TrackedMessage> leased() {
        return leases.values().stream().flatMap(MessageMap::stream);
    }

    int leaseCount() {
        return leaseCount;
    }

    int deliverableCount() {
        return Stream.concat(deliverable.values().stream(), lastAttempts.values().stream())
                .mapToInt(MessageMap::size)
                .sum();
    }

    int deliverableCount(PartitionKey partition) {
        MessageMap messages = deliverable.get(partition);
        return messages == null ? 0 : messages.size();
    }

    /** Returns 0 without key order. */
    int countWithKey(long keyHash) {
        ArrayDeque<TrackedMessage> sameKey = byKey.get(keyHash);
        return sameKey == null ? 0 : sameKey.size();
    }

    boolean holdsLeases(String memberId) {
        return leasesByMember.containsKey(memberId);
    }

    boolean holdsLastAttempt(String memberId) {
        return lastAttemptsByMember.containsKey(memberId);
    }

    int leaseCount(PartitionKey partition) {
        MessageMap leased = leases.get(partition);
        return leased == null ? 0 : leased.size();
    }

    @Nullable TrackedMessage leasedAt(PartitionKey partition, long offset) {
        MessageMap leased = leases.get(partition);
        return leased == null ? null : leased.get(offset);
    }

    /** Returns the oldest unfinished message with the same key. Without key ordering, that is the message itself. */
    TrackedMessage oldestWithKeyOf(TrackedMessage message) {
        ArrayDeque<TrackedMessage> sameKey = withKeyOf(message);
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
        message.dueMillis = Long.MAX_VALUE; // it may have been scheduled in an earlier index
        message.stock = null;
        redrivenCount += message.stored.getDeadLetterTopicId() == 0 ? 0 : 1;
        if (flows != null) {
            flows.add(message);
        }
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
        if (message.status() == Status.FINISHED) {
            forget(message, nowMillis);
        }
    }

    private void forget(TrackedMessage message, long nowMillis) {
        redrivenCount -= message.stored.getDeadLetterTopicId() == 0 ? 0 : 1;
        if (flows != null) {
            flows.remove(message);
        }
        ArrayDeque<TrackedMessage> sameKey = withKeyOf(message);
        if (sameKey != null) {
            sameKey.remove(message);
            if (sameKey.isEmpty()) {
                byKey.remove(message.stored.getKeyHash());
            } else if (sameKey.getFirst().status() == Status.AVAILABLE) {
                link(sameKey.getFirst(), nowMillis);
            }
        }
    }

    private void link(TrackedMessage message, long nowMillis) {
        long expiryMillis = settings.ttlMillis() == 0
                ? Long.MAX_VALUE
                : Math.min(message.stored.getTimestampMillis(), Long.MAX_VALUE / 2) + settings.ttlMillis();
        switch (message.status()) {
            case AVAILABLE -> {
                ArrayDeque<TrackedMessage> sameKey = withKeyOf(message);
                if (sameKey == null || sameKey.getFirst().equals(message)) {
                    setDeliverable(message, true);
                }
                timers.schedule(message, expiryMillis);
            }
            case LEASED -> {
                insert(leases, message.stored.getOffset(), message);
                countLease(message, 1);
                // The log has the lease's duration and not its end, because the clocks of coordinators differ.
                timers.schedule(message, nowMillis + message.delivery.getLeaseMillis());
            }
            case DELAYED -> {
                // The stored time is too late if the clock has been set back since.
                int delayMillis = message.delivery.getLeaseMillis();
                message.retryAtMillis = Math.min(
                        message.delivery.getRetryAtMillis(),
                        delayMillis == 0 ? Long.MAX_VALUE : nowMillis + delayMillis);
                timers.schedule(message, Math.min(expiryMillis, message.retryAtMillis));
            }
            case FAILED -> put(failedBySource, message.source(), message);
            case WRITING -> put(writingByNumber, message.delivery.getWriteNumber(), message);
            default -> {}
        }
    }

    private void unlink(TrackedMessage message) {
        timers.schedule(message, Long.MAX_VALUE);
        switch (message.status()) {
            case AVAILABLE -> setDeliverable(message, false);
            case LEASED -> {
                delete(leases, message.stored.getOffset(), message);
                countLease(message, -1);
            }
            case FAILED -> remove(failedBySource, message.source(), message);
            case WRITING -> remove(writingByNumber, message.delivery.getWriteNumber(), message);
            default -> {}
        }
    }

    private void setDeliverable(TrackedMessage message, boolean isDeliverable) {
        boolean isLast = settings.isIsolated(message.delivery.getCount() + 1);
        if (isDeliverable) {
            insert(isLast ? lastAttempts : deliverable, message.sequence(), message);
        } else {
            delete(isLast ? lastAttempts : deliverable, message.sequence(), message);
        }
        if (flows != null && isLast) {
            flows.setLastAttempt(message, isDeliverable);
        } else if (flows != null) {
            flows.setDeliverable(message, isDeliverable);
        }
    }

    private void countLease(TrackedMessage message, int change) {
        leaseCount += change;
        if (flows != null) {
            flows.countLease(message, change);
        }
        String memberId = message.delivery.getMemberId();
        leasesByMember.merge(memberId, change, (old, added) -> old + added == 0 ? null : old + added);
        if (settings.isIsolated(message.delivery.getCount())) {
            lastAttemptsByMember.merge(memberId, change, (old, added) -> old + added == 0 ? null : old + added);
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

    private @Nullable ArrayDeque<TrackedMessage> withKeyOf(TrackedMessage message) {
        return byKey.isEmpty() ? null : byKey.get(message.stored.getKeyHash());
    }

    private static void insert(Map<PartitionKey, MessageMap> maps, long key, TrackedMessage message) {
        maps.computeIfAbsent(message.partition(), absent -> new MessageMap()).put(key, message);
    }

    private static void delete(Map<PartitionKey, MessageMap> maps, long key, TrackedMessage message) {
        MessageMap map = maps.get(message.partition());
        if (map != null) {
            map.delete(key);
            if (map.isEmpty()) {
                maps.remove(message.partition());
            }
        }
    }
}
