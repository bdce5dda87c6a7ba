package io.millrace.partition.raft;

/**
 * Tracks whether a member keeps up with the leader (§4.2.1). Replication is divided into rounds, each of which covers
 * all entries that the leader had when the round started. A member counts as caught up while its rounds take less than
 * an election timeout.
 */
final class CatchUp {
    private long roundEndsWithIndex;
    private long roundSinceMillis;
    private boolean lastRoundWasShort;

    /** Starts a first round and discards the result of any earlier one. */
    void begin(long lastIndex, long nowMillis) {
        roundEndsWithIndex = lastIndex;
        roundSinceMillis = nowMillis;
        lastRoundWasShort = false;
    }

    void matches(long matchIndex, long lastIndex, long nowMillis, long roundMillisMax) {
        if (matchIndex >= roundEndsWithIndex) {
            boolean isShort = nowMillis - roundSinceMillis <= roundMillisMax;
            begin(lastIndex, nowMillis);
            lastRoundWasShort = isShort;
        }
    }

    boolean isDone(long nowMillis, long roundMillisMax) {
        return lastRoundWasShort && nowMillis - roundSinceMillis <= roundMillisMax;
    }
}
