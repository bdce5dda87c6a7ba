package io.millrace.requests.request;

import io.millrace.node.config.BrokerSettings;
import java.time.Duration;
import java.util.OptionalLong;

/**
 * The computation of a call's timeout from the caller's deadline and the configured limits.
 *
 * <p>The result is slightly shorter than the client's timeout, so that the broker's error arrives before the client
 * gives up.
 */
public final class RequestTimeouts {
    private static final long MARGIN_MILLIS_MAX = 200;

    private final Duration defaultTimeout;
    private final Duration max;

    public RequestTimeouts(BrokerSettings.ClientListener settings) {
        this.defaultTimeout = settings.requestTimeout();
        this.max = settings.requestTimeoutMax();
    }

    /** Returns the timeout of a call without a deadline. */
    public Duration defaultTimeout() {
        return defaultTimeout;
    }

    /** Returns the call's timeout in milliseconds from now. */
    public long timeoutMillis(RequestContext call) {
        return timeoutMillis(call, defaultTimeout);
    }

    /** Returns the call's timeout. A call without a deadline gets the default plus {@code extraMillis}. */
    public long timeoutMillis(RequestContext call, long extraMillis) {
        return timeoutMillis(call, defaultTimeout.plusMillis(extraMillis));
    }

    /** Returns the call's timeout. A call without a deadline gets {@code fallback}. */
    public long timeoutMillis(RequestContext call, Duration fallback) {
        OptionalLong requested = call.timeoutMillis();
        return requested.isPresent() ? withMargin(requested.getAsLong()) : atMost(fallback.toMillis());
    }

    /** Returns the timeout of a request in a stream, given its own timeout field, which is 0 if unset. */
    public long timeoutMillisOf(int requested) {
        return timeoutMillisOf(requested, 0);
    }

    /**
     * Returns the timeout of a request in a stream. A request without one gets the default plus {@code extraMillis}.
     */
    public long timeoutMillisOf(int requested, long extraMillis) {
        return requested == 0
                ? atMost(defaultTimeout.toMillis() + extraMillis)
                : withMargin(Integer.toUnsignedLong(requested));
    }

    private long withMargin(long millis) {
        return atMost(millis - Math.min(MARGIN_MILLIS_MAX, millis / 10));
    }

    private long atMost(long millis) {
        return Math.min(millis, max.toMillis());
    }
}
