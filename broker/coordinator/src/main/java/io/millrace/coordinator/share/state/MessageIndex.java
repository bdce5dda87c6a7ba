package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * An index of a group's tracked messages by status, member, record key and due time. It is derived from the stored
 * state.
 *
 * <p>With key ordering, an available message is deliverable only if it is the oldest unfinished one of its key. A
 * message that is leased, waits for a retry or is becoming a dead letter therefore blocks exactly its own key.
 */
public final class MessageIndex {

    // The maps have no empty values. A message is in the collections for its current status only.

    public final NavigableMap<PartitionKey, NavigableSet<MessageRange>> failedBySource = new TreeMap<>();
    public final NavigableMap<Long, NavigableSet<MessageRange>> writingByNumber = new TreeMap<>();

    /** The FAILED and WRITING messages that leave a dead-letter queue. They are not in the two maps above. */
    public final NavigableSet<MessageRange> moving = new TreeSet<>();

    public final MessageTimers timers = new MessageTimers();

    boolean deadLettersFailing;
    int redrivenCount;

    int delayedCount;

    public final FlowIndex flows;

    /**
     * The leased ranges of each partition, under each of their offsets. An offset has at most one lease, because a
     * settlement names a message only by its offset.
     */
    private final Map<PartitionKey, MessageMap> leases = new TreeMap<>();

    /** The number of messages in {@link #leases}. */
    private int leaseCount;

    private final Map<String, Set<MessageRange>> leasesByMember = new HashMap<>();
    private final Map<String, Integer> lastAttemptsByMember = new HashMap<>();

    /** The tracked messages of each key hash, by sequence. Empty without key ordering. */
    private final Map<Long, ArrayDeque<MessageRange>> byKey = new HashMap<>();

    /** The ranges that a poll may still settle, although their leases have ended, under each of their offsets. */
    private final Map<PartitionKey, MessageMap> endedLeases = new HashMap<>();

    private final ShareSettings settings;
    private long nextRetryNumber = 1;

    MessageIndex(ShareSettings settings) {
        this.settings = settings;
        this.flows = new FlowIndex(settings);
    }

    public void setDeadLettersFailing(boolean deadLettersFailing) {
        this.deadLettersFailing = deadLettersFailing;
    }

    public int redrivenCount() {
        return redrivenCount;
    }

    public int delayedCount() {
        return delayedCount;
    }

    public Stream<MessageRange> leased() {
        return leasesByMember.values().stream().flatMap(Set::stream).sorted();
    }

    /** Returns a member's leases, oldest first. */
    public Collection<MessageRange> leasedBy(String memberId) {
        return leasesByMember.getOrDefault(memberId, Set.of());
    }

    /** Returns the range at an offset that a poll may still settle, although its lease has ended, or null. */
    public @Nullable MessageRange endedLeaseAt(PartitionKey partition, long offset) {
        MessageMap byOffset = endedLeases.get(partition);
        return byOffset == null ? null : byOffset.get(offset);
    }

    public int leaseCount() {
        return leaseCount;
    }

    /** Returns the number of tracked messages with a key hash, or 0 if the group does not order keys. */
    public int countWithKey(long keyHash) {
        ArrayDeque<MessageRange> sameKey = byKey.get(keyHash);
        return sameKey == null ? 0 : sameKey.size();
    }

    /** Returns the tracked messages with a key hash, oldest first. It is empty if the group does not order keys. */
    public Collection<MessageRange> withKey(long keyHash) {
        ArrayDeque<MessageRange> sameKey = byKey.get(keyHash);
        return sameKey == null ? List.of() : sameKey;
    }

    public boolean holdsLeases(String memberId) {
        return leasesByMember.containsKey(memberId);
    }

    public boolean holdsLastAttempt(String memberId) {
        return lastAttemptsByMember.containsKey(memberId);
    }

    public int leaseCount(PartitionKey partition) {
        MessageMap leased = leases.get(partition);
        return leased == null ? 0 : leased.size();
    }

    /** Returns the leases of a partition, under each of their offsets. */
    public MessageMap leasesOf(PartitionKey partition) {
        return Objects.requireNonNullElseGet(leases.get(partition), MessageMap::new);
    }

    /** Returns the oldest unfinished message with the same key. Without key ordering, that is the message itself. */
    public MessageRange oldestWithKeyOf(MessageRange message) {
        ArrayDeque<MessageRange> sameKey = withKeyOf(message);
        return sameKey == null ? message : sameKey.getFirst();
    }

    /**
     * Returns the number of dead letters that wait for a write, which count against the limit on leases. Returns 0
     * while a write is failing, because an unavailable dead-letter topic would otherwise stop all deliveries.
     */
    public int deadLetterBacklog() {
        return deadLettersFailing
                ? 0
                : failedBySource.values().stream().mapToInt(Set::size).sum();
    }

    /** Adds a message with a higher sequence than all others. A lease keeps the times that an earlier index gave it. */
    void add(MessageRange message, long nowMillis) {
        long dueMillis = message.dueMillis;
        long leasedAtMillis = message.leasedAtMillis;
        message.dueMillis = Long.MAX_VALUE; // It is not scheduled in this index yet.
        message.retryNumber = 0;

        redrivenCount += message.stored.getDeadLetterTopicId() == 0 ? 0 : 1;
        flows.add(message);
        if (settings.keyOrdered() && message.stored.getKeyHash() != 0) {
            byKey.computeIfAbsent(message.stored.getKeyHash(), key -> new ArrayDeque<>(1))
                    .addLast(message);
        }
        link(message, nowMillis);
        if (message.status() == Status.LEASED && dueMillis != Long.MAX_VALUE) {
            message.leasedAtMillis = leasedAtMillis;
            timers.schedule(message, dueMillis);
        }
    }

    /** Replaces a range with its parts, which keep its times. */
    void replace(MessageRange range, List<MessageRange> parts, long nowMillis) {
        long dueMillis = range.dueMillis;
        unlink(range);
        for (MessageRange part : parts) {
            part.dueMillis = Long.MAX_VALUE; // It is not scheduled yet.
            part.readAhead = range.readAhead;
            link(part, nowMillis);
            part.retryAtMillis = range.retryAtMillis;
            part.leasedAtMillis = range.leasedAtMillis;
            timers.schedule(part, dueMillis);
        }
    }

    void transition(MessageRange message, StoredDelivery delivery, long nowMillis) {
        unlink(message);
        message.delivery = delivery;
        message.retryNumber = 0;
        if (message.status() == Status.AVAILABLE && delivery.getCount() > 0) {
            message.retryNumber = nextRetryNumber;
            nextRetryNumber += message.size();
        }
        link(message, nowMillis);
        if (message.status() == Status.FINISHED) {
            forget(message, nowMillis);
        }
    }

    private void forget(MessageRange message, long nowMillis) {
        redrivenCount -= message.stored.getDeadLetterTopicId() == 0 ? 0 : 1;
        flows.remove(message);
        ArrayDeque<MessageRange> sameKey = withKeyOf(message);
        if (sameKey != null) {
            sameKey.remove(message);
            if (sameKey.isEmpty()) {
                byKey.remove(message.stored.getKeyHash());
            } else if (sameKey.getFirst().status() == Status.AVAILABLE
                    || sameKey.getFirst().status() == Status.FAILED) {
                link(sameKey.getFirst(), nowMillis);
            }
        }
    }

    private void link(MessageRange message, long nowMillis) {
        if (message.delivery.hasMove()) {
            moving.add(message);
            return;
        }
        long expiryMillis = settings.ttlMillis() == 0
                ? Long.MAX_VALUE
                : Math.min(message.stored.getTimestampMillis(), Long.MAX_VALUE / 2) + settings.ttlMillis();
        if (message.acceptsLateAcknowledgement()) {
            putByOffsets(endedLeases, message);
        }
        switch (message.status()) {
            case AVAILABLE -> {
                ArrayDeque<MessageRange> sameKey = withKeyOf(message);
                if (sameKey == null || sameKey.getFirst().equals(message)) {
                    setDeliverable(message, true);
                }
                timers.schedule(message, expiryMillis);
            }
            case LEASED -> {
                addLease(message);
                message.leasedAtMillis = nowMillis;
                // The log has the lease's duration and not its end, because the clocks of coordinators differ.
                timers.schedule(message, nowMillis + message.delivery.getLeaseMillis());
            }
            case DELAYED -> {
                delayedCount += message.size();

                // If the clock has been set back since the delay began, the stored time is too far away. The message
                // therefore waits at most the whole delay from now.
                int delayMillis = message.delayMillis();
                message.retryAtMillis = Math.min(
                        message.delivery.getRetryAtMillis(),
                        delayMillis == 0 ? Long.MAX_VALUE : nowMillis + delayMillis);
                timers.schedule(message, Math.min(expiryMillis, message.retryAtMillis));
            }
            case FAILED -> {
                // The later messages of a key run can fail first. Their dead letters must not overtake the earlier
                // ones.
                if (message.delivery.getCount() == 0 || oldestWithKeyOf(message).equals(message)) {
                    put(failedBySource, message.source(), message);
                }
            }
            case WRITING -> put(writingByNumber, message.delivery.getWriteNumber(), message);
            default -> {}
        }
    }

    private void unlink(MessageRange message) {
        if (message.delivery.hasMove()) {
            moving.remove(message);
            return;
        }
        timers.schedule(message, Long.MAX_VALUE);
        if (message.acceptsLateAcknowledgement()) {
            removeByOffsets(endedLeases, message);
        }
        switch (message.status()) {
            case AVAILABLE -> setDeliverable(message, false);
            case LEASED -> removeLease(message);
            case DELAYED -> delayedCount -= message.size();
            case FAILED -> remove(failedBySource, message.source(), message);
            case WRITING -> remove(writingByNumber, message.delivery.getWriteNumber(), message);
            default -> {}
        }
    }

    private void setDeliverable(MessageRange message, boolean isDeliverable) {
        if (isDeliverable && message.delivery.getCount() > 0) {
            flows.onRetryDue(message);
        }
        if (settings.isIsolated(message.delivery, 1)) {
            flows.setIsolated(message, isDeliverable);
        } else {
            flows.setQueued(message, isDeliverable);
        }
    }

    private void addLease(MessageRange range) {
        putByOffsets(leases, range);
        leasesByMember
                .computeIfAbsent(range.delivery.getMemberId(), absent -> new LinkedHashSet<>())
                .add(range);
        countLease(range, 1);
    }

    private void removeLease(MessageRange range) {
        removeByOffsets(leases, range);
        remove(leasesByMember, range.delivery.getMemberId(), range);
        countLease(range, -1);
    }

    private void countLease(MessageRange range, int sign) {
        leaseCount += sign * range.size();
        flows.countLease(range, sign);
        if (settings.isIsolated(range.delivery, 0)) {
            lastAttemptsByMember.merge(
                    range.delivery.getMemberId(), sign, (old, added) -> old + added == 0 ? null : old + added);
        }
    }

    private static void putByOffsets(Map<PartitionKey, MessageMap> maps, MessageRange range) {
        MessageMap byOffset = maps.computeIfAbsent(range.partition(), absent -> new MessageMap());
        for (int i = 0; i < range.size(); i++) {
            byOffset.put(range.messages.get(i).getOffset(), range);
        }
    }

    /** A redriven message has the offset of its original, and may have replaced the range. */
    private static void removeByOffsets(Map<PartitionKey, MessageMap> maps, MessageRange range) {
        maps.computeIfPresent(range.partition(), (partition, byOffset) -> {
            for (int i = 0; i < range.size(); i++) {
                long offset = range.messages.get(i).getOffset();
                if (range.equals(byOffset.get(offset))) {
                    byOffset.delete(offset);
                }
            }
            return byOffset.isEmpty() ? null : byOffset;
        });
    }

    private static <K> void put(Map<K, NavigableSet<MessageRange>> sets, K key, MessageRange message) {
        sets.computeIfAbsent(key, absent -> new TreeSet<>()).add(message);
    }

    private static <K> void remove(Map<K, ? extends Set<MessageRange>> sets, K key, MessageRange message) {
        Set<MessageRange> set = sets.get(key);
        if (set != null && set.remove(message) && set.isEmpty()) {
            sets.remove(key);
        }
    }

    private @Nullable ArrayDeque<MessageRange> withKeyOf(MessageRange message) {
        return byKey.isEmpty() ? null : byKey.get(message.stored.getKeyHash());
    }
}
