package io.millrace.broker.listener.kafka.records;

/**
 * The value of {@code throttle_time_ms}. The API delays a request before it runs. An old client only records the value,
 * so it gets that delay. A newer client pauses for the value (KIP-219), so it gets the delay that its next request
 * would have. It then waits once, instead of the broker.
 */
final class ThrottleTime {
    /** A paused client notices a raised quota after at most this time. The broker delays it further if necessary. */
    private static final int PAUSE_MILLIS_MAX = 5_000;

    private ThrottleTime() {}

    static int of(boolean clientPauses, int waitedMillis, long nextWaitMillis) {
        return clientPauses ? (int) Math.min(nextWaitMillis, PAUSE_MILLIS_MAX) : waitedMillis;
    }
}
