package io.millrace.client.internal.consumer;

import io.millrace.client.consumer.GroupSettings;
import io.millrace.protocol.v1.HeartbeatResponse;
import java.time.Duration;
import java.util.Collections;
import java.util.List;

/**
 * A group member's two deadlines, the session timeout and the maximum poll interval, and the heartbeat timing that
 * follows from them. The caller supplies the current time. Guarded by the monitor of {@link GroupMember}.
 */
final class SessionClock {
    /** Applies until the coordinator reports its own interval. */
    private static final Duration INITIAL_HEARTBEAT_INTERVAL = Duration.ofSeconds(3);

    /**
     * The grace period is the session timeout divided by this value, which leaves time to try other brokers.
     */
    private static final int GRACE_DIVISOR = 6;

    private final Duration maxPollInterval;
    private final Duration attemptTimeout;
    private Duration heartbeatInterval = INITIAL_HEARTBEAT_INTERVAL;
    private Duration sessionTimeout;

    /** The send time of the latest heartbeat that got a response. The coordinator renewed the session no earlier. */
    private long renewedNanos;

    private long lastPollNanos;

    SessionClock(GroupSettings settings, Duration attemptTimeout, long nowNanos) {
        this.maxPollInterval = settings.maxPollInterval();
        this.sessionTimeout = settings.sessionTimeout();
        this.attemptTimeout = attemptTimeout;
        this.lastPollNanos = nowNanos;
    }

    void onPoll(long nowNanos) {
        lastPollNanos = nowNanos;
    }

    void onJoin(long nowNanos) {
        renewedNanos = nowNanos;
    }

    void onResponse(HeartbeatResponse response, long sentNanos) {
        renewedNanos = Math.max(renewedNanos, sentNanos);
        heartbeatInterval = Duration.ofMillis(response.getHeartbeatIntervalMillis());
        sessionTimeout = Duration.ofMillis(response.getSessionTimeoutMillis());
    }

    /** Returns whether the coordinator may have expired the session. */
    boolean mayHaveExpired(long nowNanos) {
        return nowNanos - renewedNanos > sessionTimeout.toNanos();
    }

    boolean isPollOverdue(long nowNanos) {
        return untilPollDeadline(nowNanos).isNegative();
    }

    /**
     * Returns how long the coordinator may delay a heartbeat response. The response must arrive early enough for a
     * waiting poll to report that it is alive, and before the session can expire even if recent responses were late.
     */
    Duration longPollTime(long nowNanos) {
        Duration forPoll = untilPollDeadline(nowNanos).dividedBy(2).plusMillis(1);
        Duration forSession = sessionTimeout.minusNanos(nowNanos - renewedNanos).dividedBy(2);
        return forSession.isNegative()
                ? Duration.ZERO
                : Collections.min(List.of(forPoll, forSession, heartbeatInterval));
    }

    /** Returns how long to wait for an overdue heartbeat response before trying another broker. */
    Duration gracePeriod(boolean joining) {
        Duration grace = sessionTimeout.dividedBy(GRACE_DIVISOR);
        return joining || grace.compareTo(attemptTimeout) > 0 ? attemptTimeout : grace;
    }

    private Duration untilPollDeadline(long nowNanos) {
        return maxPollInterval.minusNanos(nowNanos - lastPollNanos);
    }
}
