package io.millrace.raft.core;

import io.millrace.raft.model.RaftSettings;
import java.util.Random;

/**
 * The election timer, together with the leader stickiness rule, which depends on when the leader was last heard.
 *
 * <p>After each failed campaign the timeout doubles, up to a factor of four, until a leader is known. An election can
 * take longer than the timeout when a thousand groups elect at once and wait for the same disks, and retrying at the
 * same rate would then never succeed. A larger factor would delay elections when members come back.
 */
final class ElectionTimer {
    private static final int DOUBLINGS_MAX = 2;
    /** The number of fast pre-vote retries. They happen after one, two and four heartbeat intervals. */
    private static final int FAST_RETRIES = 3;

    private static final long NEVER_MILLIS = Long.MIN_VALUE / 2;

    private final RaftSettings settings;
    private final Random random;
    /** Until when the leader is presumed alive without another message. */
    private long leaderAliveUntilMillis = NEVER_MILLIS;

    private long deadlineMillis;
    /** The number of campaigns since a leader was last heard. */
    private int campaigns;

    /** The number of remaining fast retries. */
    private int fastRetriesLeft;
    /** Whether the current deadline is for a fast retry. */
    private boolean fastRetry;

    ElectionTimer(RaftSettings settings, Random random, long nowMillis) {
        this.settings = settings;
        this.random = random;
        this.deadlineMillis = nowMillis;
    }

    long deadlineMillis() {
        return deadlineMillis;
    }

    void restart(long nowMillis) {
        fastRetry = false;
        long spread = settings.electionTimeoutMillisMax() - settings.electionTimeoutMillisMin();
        long wait = settings.electionTimeoutMillisMin() + random.nextLong(spread + 1);
        deadlineMillis = nowMillis + (wait << Math.min(Math.max(campaigns - 1, 0), DOUBLINGS_MAX));
    }

    void onCampaignStarted() {
        campaigns += fastRetry ? 0 : 1;
    }

    /**
     * Enables fast retries for a requested campaign, because the other members may still be starting and miss the first
     * request.
     */
    void enableFastRetries() {
        fastRetriesLeft = FAST_RETRIES;
    }

    /** Records that pre-vote requests were sent, and schedules a fast retry if any remain. */
    void onPreVoteSent(long nowMillis) {
        if (fastRetriesLeft > 0) {
            long wait = settings.heartbeatMillis() << (FAST_RETRIES - fastRetriesLeft);
            deadlineMillis = Math.min(deadlineMillis, nowMillis + wait);
            fastRetriesLeft--;
            fastRetry = true;
        }
    }

    /** Disables fast retries, because a majority has responded. */
    void disableFastRetries() {
        fastRetriesLeft = 0;
    }

    /** Returns whether the current deadline is only a fast retry of the previous pre-vote. */
    boolean isFastRetry() {
        return fastRetry;
    }

    void onLeaderElected() {
        campaigns = 0;
        fastRetriesLeft = 0;
    }

    /** Stops waiting for a leader that is gone. The other members may notice that a moment later, so retries are fast. */
    void onLeaderUnreachable(long nowMillis) {
        leaderAliveUntilMillis = NEVER_MILLIS;
        deadlineMillis = Long.MAX_VALUE;
        expireSoon(nowMillis);
        enableFastRetries();
    }

    /** Shortens the timeout. A random delay remains, which spreads the leadership of many groups over the members. */
    void expireSoon(long nowMillis) {
        deadlineMillis = Math.min(deadlineMillis, nowMillis + random.nextLong(settings.heartbeatMillis() + 1));
    }

    /** Gives another member's campaign time to finish. */
    void postpone(long nowMillis) {
        deadlineMillis = Math.max(deadlineMillis, nowMillis + settings.heartbeatMillis());
    }

    /**
     * Restarts the timer after quiescence, during which the leader was silent by design. The leader gets the full timeout,
     * because the member that woke this one may itself be the slow one.
     */
    void onUnquiesced(long nowMillis) {
        onLeaderContact(nowMillis, true);
    }

    /** Limits the wait to a normal election timeout after the leader has become unknown. */
    void onLeaderUnknown(long nowMillis) {
        long before = deadlineMillis;
        restart(nowMillis);
        deadlineMillis = Math.min(before, deadlineMillis);
    }

    /** @param reachable whether the failure detector considers the leader alive; only then may it be silent for long */
    void onLeaderContact(long nowMillis, boolean reachable) {
        long silenceMillis = reachable ? settings.leaderSilenceTimeoutMillis() : 0;
        leaderAliveUntilMillis = nowMillis + settings.electionTimeoutMillisMin() + silenceMillis;
        onLeaderElected();
        restart(nowMillis);
        deadlineMillis += silenceMillis;
    }

    boolean hasRecentLeaderContact(long nowMillis) {
        return nowMillis < leaderAliveUntilMillis;
    }
}
