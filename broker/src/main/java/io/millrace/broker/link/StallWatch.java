package io.millrace.broker.link;

/**
 * A detector for clients that make no progress, for example because their process is paused or their host has failed.
 * Their incomplete requests and unread responses hold memory, and keep deleted files open.
 */
final class StallWatch {
    private final long patienceMillis;
    private long lastProgress = -1;
    private long sinceMillis;

    StallWatch(long patienceMillis) {
        this.patienceMillis = patienceMillis;
    }

    /**
     * Returns whether the client has made no progress for the timeout. Must be called periodically.
     *
     * @param progressExpected whether the client has anything to send or read
     * @param progress a non-negative counter that changes whenever the client makes progress
     */
    boolean isStalled(boolean isItsTurn, long progress, long nowMillis) {
        if (!isItsTurn || progress != lastProgress) {
            lastProgress = progress;
            sinceMillis = nowMillis;
        }
        return nowMillis - sinceMillis >= patienceMillis;
    }
}
