package io.millrace.coordinator.share.state;

import io.millrace.protocol.PartitionKey;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The rules that keep the last attempt of a message apart from other messages. A consumer that fails, hangs or crashes
 * does so for everything that it holds, so a last attempt goes only to a member without leases, which then gets nothing
 * else. One busy member at a time gets no messages, so that it becomes idle. Not stored: a new coordinator starts again.
 *
 * <p>A consumer may be waiting for more messages before it settles any. One that has been refused for longer than a lease
 * is therefore served without isolation, until it has no leases or no last attempts are left.
 */
final class LastAttempts {
    /** What a member may acquire. */
    enum Offer {
        NOTHING,
        LAST_ATTEMPT,
        OTHER_MESSAGES
    }

    /** A hung consumer can have credits left, so it gets no last attempt for this many leases after one expired. */
    private static final int SUSPECT_LEASES = 10;

    private static final long DRAIN_MILLIS = 2 * LeaseManager.WAIT_MILLIS_MAX;

    private final ShareGroupState state;
    private final ShareContext context;
    /** Oldest first. */
    private final Map<String, Long> suspectUntilMillis = new LinkedHashMap<>();

    /** Since when each member gets nothing, or would get nothing if the wait had no limit. Oldest first. */
    private final Map<String, Long> refusedSinceMillis = new LinkedHashMap<>();

    private @Nullable String draining;
    private long drainUntilMillis;

    LastAttempts(ShareGroupState state, ShareContext context) {
        this.state = state;
        this.context = context;
    }

    /** @param selects whether the request can take messages of a partition now */
    Offer offer(String memberId, Predicate<PartitionKey> selects) {
        Offer isolated = isolatedOffer(memberId, selects);
        long refusedMillis = context.nowMillis - refusedSinceMillis.getOrDefault(memberId, context.nowMillis);
        if (isolated != Offer.NOTHING || refusedMillis <= state.settings.leaseMillis()) {
            return isolated;
        }
        return wantsOne(memberId, selects) ? Offer.LAST_ATTEMPT : Offer.OTHER_MESSAGES;
    }

    private Offer isolatedOffer(String memberId, Predicate<PartitionKey> selects) {
        MessageIndex index = state.index();
        if (index.holdsLastAttempt(memberId)) {
            return Offer.NOTHING;
        } else if (!index.holdsLeases(memberId) && wantsOne(memberId, selects)) {
            return Offer.LAST_ATTEMPT;
        }
        // A Kafka consumer asks several brokers for different partitions, and all of these requests must wait.
        return memberId.equals(draining) && isDraining() ? Offer.NOTHING : Offer.OTHER_MESSAGES;
    }

    /** Must precede {@link #offer} for a request. It may choose the member to be drained. */
    void onRequest(String memberId, Predicate<PartitionKey> selects) {
        if ((!isDraining() || memberId.equals(draining)) && wantsOne(memberId, selects)) {
            boolean busy = state.index().holdsLeases(memberId);
            draining = busy ? memberId : null;
            drainUntilMillis = context.nowMillis + DRAIN_MILLIS;
        }
        if (isolatedOffer(memberId, selects) == Offer.NOTHING) {
            refusedSinceMillis.putIfAbsent(memberId, context.nowMillis);
            evictOldest(refusedSinceMillis);
        } else {
            refusedSinceMillis.remove(memberId);
        }
    }

    private boolean isDraining() {
        return draining != null
                && context.nowMillis < drainUntilMillis
                && !state.index().lastAttempts.isEmpty();
    }

    private boolean wantsOne(String memberId, Predicate<PartitionKey> selects) {
        return state.index().lastAttempts.keySet().stream().anyMatch(selects)
                && suspectUntilMillis.getOrDefault(memberId, 0L) <= context.nowMillis;
    }

    /** A lease of a session belongs to a Kafka consumer, whose next fetch proves that it works. */
    void onExpired(TrackedMessage leased) {
        if (leased.delivery.getSessionId() == 0) {
            String memberId = leased.delivery.getMemberId();
            suspectUntilMillis.remove(memberId);
            suspectUntilMillis.put(memberId, context.nowMillis + (long) SUSPECT_LEASES * state.settings.leaseMillis());
            evictOldest(suspectUntilMillis);
        }
    }

    private void evictOldest(Map<String, Long> byMember) {
        if (byMember.size() > context.limits.membersMax()) {
            byMember.remove(byMember.keySet().iterator().next());
        }
    }

    void onSettlement(String memberId) {
        suspectUntilMillis.remove(memberId);
    }
}
