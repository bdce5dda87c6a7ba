package io.millrace.coordinator.share.state;

/**
 * The circuit breaker of a group. It pauses the group when too many of the latest deliveries have failed. A paused
 * group delivers one message per pause as a probe, and resumes at the next acknowledgement.
 */
final class CircuitBreaker {
    static final int WINDOW = 20;

    private final ShareGroupState state;
    private final ShareContext context;
    /** One bit for each of the latest outcomes, set for a failure. */
    private int failures;

    /** Not stored, so a new coordinator of a paused group probes at once. */
    private long probeAtMillis;

    CircuitBreaker(ShareGroupState state, ShareContext context) {
        this.state = state;
        this.context = context;
    }

    boolean isOpen() {
        return state.header.getPaused();
    }

    /** Returns how many messages may be delivered now. */
    int allowance() {
        return !isOpen() ? Integer.MAX_VALUE : context.nowMillis >= probeAtMillis ? 1 : 0;
    }

    void startPause() {
        probeAtMillis = context.nowMillis + state.settings.breakerPauseMillis();
    }

    void record(boolean failed, int messages) {
        for (int i = 0; i < Math.min(messages, WINDOW); i++) {
            failures = ((failures << 1) | (failed ? 1 : 0)) & ((1 << WINDOW) - 1);
        }
        int percent = state.settings.breakerPercent();
        if (!failed && messages > 0) {
            close();
        } else if (!isOpen() && percent > 0 && Integer.bitCount(failures) * 100 >= percent * WINDOW) {
            state.write(state.header.toBuilder().setPaused(true));
            startPause();
        }
    }

    void close() {
        if (isOpen()) {
            failures = 0;
            state.write(state.header.toBuilder().setPaused(false));
        }
    }
}
