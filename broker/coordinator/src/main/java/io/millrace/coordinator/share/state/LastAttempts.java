package io.millrace.coordinator.share.state;

import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The rules that keep the last attempt of a message apart from other messages. A consumer that hangs, crashes or
 * releases a whole poll fails for everything that it holds, so the group cannot know which message is bad. The last
 * attempt after such a failure goes only to a member without leases, which then gets nothing else.
 * {@link FairScheduler} decides when. Until then, no member waits. Then one busy member gets no messages, so that it
 * becomes idle. Not stored.
 *
 * <p>A consumer may be waiting for more messages before it settles any. One that has been refused for longer than a lease
 * is therefore served without isolation, until it has no leases or no last attempts are left.
 */
final class LastAttempts {
    /** Whether the scheduler would choose an isolated retry now. */
    enum Turn {
        NO,
        /** In a partition that this request cannot take. */
        ELSEWHERE,
        HERE
    }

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

    Offer offer(String memberId, Turn turn) {
        Offer isolated = isolatedOffer(memberId, turn);
        long refusedMillis = context.nowMillis - refusedSinceMillis.getOrDefault(memberId, context.nowMillis);
        if (isolated != Offer.NOTHING || refusedMillis <= state.settings.leaseMillis()) {
            return isolated;
        }
        return wantsOne(memberId, turn) ? Offer.LAST_ATTEMPT : Offer.OTHER_MESSAGES;
    }

    private Offer isolatedOffer(String memberId, Turn turn) {
        MessageIndex index = state.index();
        if (index.holdsLastAttempt(memberId)) {
            return Offer.NOTHING;
        } else if (!index.holdsLeases(memberId) && wantsOne(memberId, turn)) {
            return Offer.LAST_ATTEMPT;
        }
        // A Kafka consumer asks several brokers for different partitions, and all of these requests must wait.
        return memberId.equals(draining) && isDraining(turn) ? Offer.NOTHING : Offer.OTHER_MESSAGES;
    }

    /** Must precede {@link #offer} for a request. It may choose the member to be drained. */
    void onRequest(String memberId, Turn turn) {
        if ((!isDraining(turn) || memberId.equals(draining)) && wantsOne(memberId, turn)) {
            boolean busy = state.index().holdsLeases(memberId);
            draining = busy ? memberId : null;
            drainUntilMillis = context.nowMillis + DRAIN_MILLIS;
        }
        if (isolatedOffer(memberId, turn) == Offer.NOTHING) {
            refusedSinceMillis.putIfAbsent(memberId, context.nowMillis);
            evictOldest(refusedSinceMillis);
        } else {
            refusedSinceMillis.remove(memberId);
        }
    }

    private boolean isDraining(Turn turn) {
        return draining != null && context.nowMillis < drainUntilMillis && turn != Turn.NO;
    }

    private boolean wantsOne(String memberId, Turn turn) {
        return turn == Turn.HERE && suspectUntilMillis.getOrDefault(memberId, 0L) <= context.nowMillis;
    }

    /** A lease of a session belongs to a Kafka consumer, whose next fetch proves that it works. */
    void onExpired(MessageRange leased) {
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
