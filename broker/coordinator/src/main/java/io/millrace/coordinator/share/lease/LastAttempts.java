package io.millrace.coordinator.share.lease;

import io.millrace.coordinator.share.state.GroupMemory;
import io.millrace.coordinator.share.state.MessageIndex;
import io.millrace.coordinator.share.state.MessageRange;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The rules that deliver the last attempt of a message separately from other messages. If a consumer hangs, crashes or
 * releases a whole poll, all its messages fail together, and the group cannot know which one is bad. Without isolation,
 * the good ones would become dead letters too. The last attempt after such a failure therefore goes to a member without
 * leases, which gets nothing else until it has settled that message.
 *
 * <p>{@link FairScheduler} decides when it is the turn of a last attempt. If the member that asks then has leases, it
 * is <em>drained</em>: it gets no messages until it has settled those. Only one member is drained at a time.
 *
 * <p>A consumer may wait for more messages before it settles any, and would never become idle. A member that has been
 * refused for longer than a lease is therefore served without isolation, until it has no leases or no last attempts are
 * left. None of this state is stored.
 */
final class LastAttempts {
    /** Whether the scheduler would choose an isolated retry now. */
    enum Turn {
        NO,
        /** It would, but in a partition that this request does not include. */
        ELSEWHERE,
        HERE
    }

    /** What a member may acquire. */
    enum Offer {
        NOTHING,
        LAST_ATTEMPT,
        OTHER_MESSAGES
    }

    /**
     * A member whose lease has expired may be hung, while its client still requests messages. It would waste a last
     * attempt, so it gets none for this many lease durations, or until it settles a message.
     */
    private static final int SUSPECT_LEASES = 10;

    /** A drain ends if its member has sent no request for this long, so that another member can be drained. */
    private static final long DRAIN_MILLIS = 2 * LeaseManager.WAIT_MILLIS_MAX;

    /** An entry of either map, with a long member id and principal. */
    private static final int ENTRY_BYTES = 400;

    private final ShareGroupState state;
    private final ShareContext context;
    /** Until when each member counts as possibly hung, oldest first. */
    private final Map<String, Long> suspectUntilMillis = new LinkedHashMap<>();

    /**
     * For each member that gets no messages because of isolation, the time of the first refusal, oldest first. The
     * entry stays when the member has waited too long and is served anyway, so that it is not refused again at once.
     */
    private final Map<String, Long> refusedSinceMillis = new LinkedHashMap<>();

    private @Nullable String drainingMemberId;
    private long drainUntilMillis;

    LastAttempts(ShareGroupState state, ShareContext context) {
        this.state = state;
        this.context = context;
    }

    Offer offer(String memberId, Turn turn) {
        Offer isolated = isolatedOffer(memberId, turn);
        long refusedMillis = context.nowMillis() - refusedSinceMillis.getOrDefault(memberId, context.nowMillis());
        if (isolated != Offer.NOTHING || refusedMillis <= state.settings().leaseMillis()) {
            return isolated;
        }
        return mayTakeLastAttempt(memberId, turn) ? Offer.LAST_ATTEMPT : Offer.OTHER_MESSAGES;
    }

    /** Returns what a member may acquire under strict isolation, without the exception for a long refusal. */
    private Offer isolatedOffer(String memberId, Turn turn) {
        MessageIndex index = state.index();
        if (index.holdsLastAttempt(memberId)) {
            return Offer.NOTHING;
        } else if (!index.holdsLeases(memberId) && mayTakeLastAttempt(memberId, turn)) {
            return Offer.LAST_ATTEMPT;
        }
        // A Kafka consumer asks several brokers for different partitions, and all of these requests must wait.
        return memberId.equals(drainingMemberId) && isDraining(turn) ? Offer.NOTHING : Offer.OTHER_MESSAGES;
    }

    /** Must precede {@link #offer} for a request. It may choose the member to be drained. */
    void onRequest(String memberId, Turn turn) {
        if ((!isDraining(turn) || memberId.equals(drainingMemberId)) && mayTakeLastAttempt(memberId, turn)) {
            boolean busy = state.index().holdsLeases(memberId);
            drainingMemberId = busy ? memberId : null;
            drainUntilMillis = context.nowMillis() + DRAIN_MILLIS;
        }
        if (isolatedOffer(memberId, turn) == Offer.NOTHING) {
            refusedSinceMillis.putIfAbsent(memberId, context.nowMillis());
            evictOldest(refusedSinceMillis);
        } else {
            refusedSinceMillis.remove(memberId);
            charge();
        }
    }

    private boolean isDraining(Turn turn) {
        return drainingMemberId != null && context.nowMillis() < drainUntilMillis && turn != Turn.NO;
    }

    private boolean mayTakeLastAttempt(String memberId, Turn turn) {
        return turn == Turn.HERE && suspectUntilMillis.getOrDefault(memberId, 0L) <= context.nowMillis();
    }

    /**
     * Marks the holder of an expired lease as possibly hung, unless it is a Kafka consumer, whose leases have a session
     * id. A Kafka consumer fetches only when its application polls, so each request proves that it is not hung.
     * The member id of a poll is never used again.
     */
    void onExpired(MessageRange leased) {
        if (leased.delivery().getSessionId() == 0 && !leased.delivery().getIsPolled()) {
            String memberId = leased.delivery().getMemberId();
            suspectUntilMillis.remove(memberId);
            suspectUntilMillis.put(
                    memberId,
                    context.nowMillis()
                            + (long) SUSPECT_LEASES * state.settings().leaseMillis());
            evictOldest(suspectUntilMillis);
        }
    }

    private void evictOldest(Map<String, Long> byMember) {
        if (byMember.size() > context.limits.membersMax()
                || (byMember.size() > 1
                        && state.memory
                                .check(GroupMemory.Part.LAST_ATTEMPTS, ENTRY_BYTES)
                                .isPresent())) {
            byMember.remove(byMember.keySet().iterator().next());
        }
        charge();
    }

    void forgetIdleMembers() {
        suspectUntilMillis.values().removeIf(untilMillis -> untilMillis <= context.nowMillis());
        refusedSinceMillis
                .keySet()
                .removeIf(memberId ->
                        !memberId.equals(drainingMemberId) && !state.index().holdsLeases(memberId));
        charge();
    }

    private void charge() {
        state.memory.set(
                GroupMemory.Part.LAST_ATTEMPTS,
                (long) ENTRY_BYTES * (suspectUntilMillis.size() + refusedSinceMillis.size()));
    }

    void onSettlement(String memberId) {
        suspectUntilMillis.remove(memberId);
        charge();
    }
}
