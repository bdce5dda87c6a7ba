package io.millrace.broker.listener.stream;

/**
 * A detector for clients that make no progress, for example because their process is paused or their host has failed.
 * Their incomplete requests and unread responses hold memory, and keep deleted files open.
 */
final class StallDetector {
    private final long timeoutMillis;
    private long lastProgress = -1;
    private long sinceMillis;

    StallDetector(long timeoutMillis) {
        this.timeoutMillis = timeoutMillis;
    }

    /**
     * Returns whether the client has made no progress for the timeout. Must be called periodically.
     *
     * @param progressExpected whether the client has anything to send or read
     * @param progress a non-negative counter that changes whenever the client makes progress
     */
    boolean isStalled(boolean progressExpected, long progress, long nowMillis) {
        if (!progressExpected || progress != lastProgress) {
            lastProgress = progress;
            sinceMillis = nowMillis;
        }
        return nowMillis - sinceMillis >= timeoutMillis;
    }
}
