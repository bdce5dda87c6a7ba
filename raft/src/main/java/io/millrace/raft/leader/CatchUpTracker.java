package io.millrace.raft.leader;

/**
 * Tracks whether a member keeps up with the leader (§4.2.1). Replication is divided into rounds, each of which covers
 * all entries that the leader had when the round started. A member counts as caught up while its rounds take less than
 * an election timeout.
 */
public final class CatchUpTracker {
    private long roundEndIndex;
    private long roundStartMillis;
    private boolean lastRoundWasShort;

    /** Starts a first round and discards the result of any earlier one. */
    void start(long lastIndex, long nowMillis) {
        roundEndIndex = lastIndex;
        roundStartMillis = nowMillis;
        lastRoundWasShort = false;
    }

    public void onMatch(long matchIndex, long lastIndex, long nowMillis, long roundMillisMax) {
        if (matchIndex >= roundEndIndex) {
            boolean isShort = nowMillis - roundStartMillis <= roundMillisMax;
            start(lastIndex, nowMillis);
            lastRoundWasShort = isShort;
        }
    }

    boolean isCaughtUp(long nowMillis, long roundMillisMax) {
        return lastRoundWasShort && nowMillis - roundStartMillis <= roundMillisMax;
    }
}
