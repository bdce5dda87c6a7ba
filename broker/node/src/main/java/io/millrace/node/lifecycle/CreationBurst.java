package io.millrace.node.lifecycle;

/**
 * The detection of a request that creates many topics. While it runs, replicas that no client needs yet do not open,
 * because they would take the CPU from the rest of the request. Pure. Times are on a monotonic clock.
 */
final class CreationBurst {
    /** A burst has more topics than this. A script that waits for each topic pauses once for this many. */
    static final int TOPICS_MIN = 50;

    /** A burst ends after this time without a new topic. */
    static final long QUIET_MILLIS = 500;

    /** Replicas wait for at most this long, even if the burst continues. */
    static final long DURATION_MILLIS_MAX = 10_000;

    private long topics;
    private long startMillis;
    private long quietAtMillis = Long.MIN_VALUE;

    void onTopicsCreated(long count, long nowMillis) {
        if (nowMillis >= quietAtMillis) {
            topics = 0;
            startMillis = nowMillis;
        }
        topics += count;
        quietAtMillis = nowMillis + QUIET_MILLIS;
    }

    /** Returns the time until which replicas wait. It is in the past if there is no burst. */
    long endMillis() {
        return topics > TOPICS_MIN ? Math.min(quietAtMillis, startMillis + DURATION_MILLIS_MAX) : Long.MIN_VALUE;
    }
}
