package io.millrace.partition.raft.core;

import io.millrace.partition.raft.model.RaftSettings;
import java.util.Random;

/**
 * The election timer, together with the leader stickiness and lease rules that depend on when the leader was last
 * heard.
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
    private final long startedMillis;
    private long leaderContactMillis = NEVER_MILLIS;
    /** Whether the leader's process is known to have ended since it was last heard. */
    private boolean leaderUnreachable;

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
        this.startedMillis = nowMillis;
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

    /**
     * Shortens the timeout because the shell reports that the leader is gone. A random delay remains, because many
     * groups get this report at once.
     */
    void onLeaderUnreachable(long nowMillis) {
        leaderUnreachable = true;
        deadlineMillis = nowMillis + random.nextLong(settings.electionTimeoutMillisMin() + 1);
    }

    /** Sets the deadline to the time at which {@link #isBoundByLease} becomes false. */
    void restartAtLeaseEnd() {
        deadlineMillis = Math.max(leaderContactMillis, startedMillis) + settings.electionTimeoutMillisMin();
    }

    /**
     * Restarts the timer after quiescence, during which the leader was silent by design. The leader gets one election
     * timeout to send a message, without the extra silence timeout, because the member that woke this one may know that
     * the leader is gone.
     */
    void onUnquiesced(long nowMillis) {
        leaderContactMillis = Math.max(leaderContactMillis, nowMillis - settings.leaderSilenceTimeoutMillis());
        onLeaderElected();
        restart(nowMillis);
    }

    /** Limits the wait to a normal election timeout after the leader has become unknown. */
    void onLeaderUnknown(long nowMillis) {
        long before = deadlineMillis;
        restart(nowMillis);
        deadlineMillis = Math.min(before, deadlineMillis);
    }

    void onLeaderContact(long nowMillis) {
        leaderContactMillis = nowMillis;
        leaderUnreachable = false;
        onLeaderElected();
        restart(nowMillis);
        deadlineMillis += settings.leaderSilenceTimeoutMillis();
    }

    boolean hasRecentLeaderContact(long nowMillis) {
        return !leaderUnreachable
                && nowMillis - leaderContactMillis
                        < settings.electionTimeoutMillisMin() + settings.leaderSilenceTimeoutMillis();
    }

    /**
     * Returns whether a read lease forbids voting (§6.4.1). A member that has confirmed a leader grants no vote for the
     * minimum election timeout, regardless of what it learns meanwhile. The same applies after a start, because it may
     * have confirmed a leader just before.
     */
    boolean isBoundByLease(long nowMillis) {
        return settings.readLeaseMillis() > 0
                && nowMillis - Math.max(leaderContactMillis, startedMillis) < settings.electionTimeoutMillisMin();
    }
}
