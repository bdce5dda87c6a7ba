package io.millrace.broker.listener.grpc;

import akka.grpc.javadsl.Metadata;
import io.millrace.broker.config.BrokerSettings;
import java.time.Duration;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The computation of a call's timeout from its {@code grpc-timeout} header and the configured limits.
 *
 * <p>The result is slightly shorter than the client's timeout, so that the broker's error arrives before the client
 * gives up.
 */
final class RequestTimeouts {
    private static final long MARGIN_MILLIS_MAX = 200;
    private static final Pattern TIMEOUT = Pattern.compile("[0-9]{1,8}[HMSmun]");

    private final Duration defaultTimeout;
    private final Duration max;

    RequestTimeouts(BrokerSettings.ClientListener settings) {
        this.defaultTimeout = settings.requestTimeout();
        this.max = settings.requestTimeoutMax();
    }

    /** Returns the timeout of a call without a deadline. */
    Duration defaultTimeout() {
        return defaultTimeout;
    }

    /** Returns the call's timeout in milliseconds from now. */
    long timeoutMillis(Metadata call) {
        return timeoutMillis(call, defaultTimeout);
    }

    /** Returns the call's timeout. A call without a deadline gets the default plus {@code extraMillis}. */
    long timeoutMillis(Metadata call, long extraMillis) {
        return timeoutMillis(call, defaultTimeout.plusMillis(extraMillis));
    }

    /** Returns the call's timeout. A call without a deadline gets {@code fallback}. */
    long timeoutMillis(Metadata call, Duration fallback) {
        Optional<Long> requested = call.getText("grpc-timeout").flatMap(RequestTimeouts::parseMillis);
        return requested.map(this::withMargin).orElseGet(() -> atMost(fallback.toMillis()));
    }

    /** Returns the timeout of a request in a stream, given its own timeout field, which is 0 if unset. */
    long timeoutMillisOf(int requested) {
        return timeoutMillisOf(requested, 0);
    }

    /**
     * Returns the timeout of a request in a stream. A request without one gets the default plus {@code extraMillis}.
     */
    long timeoutMillisOf(int requested, long extraMillis) {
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

    /** Parses a gRPC timeout, which is at most eight digits and a unit. Returns empty for anything else. */
    static Optional<Long> parseMillis(String text) {
        if (!TIMEOUT.matcher(text).matches()) {
            return Optional.empty();
        }
        long amount = Long.parseLong(text.substring(0, text.length() - 1));
        return Optional.of(
                switch (text.charAt(text.length() - 1)) {
                    case 'H' -> amount * 3_600_000;
                    case 'M' -> amount * 60_000;
                    case 'S' -> amount * 1_000;
                    case 'm' -> amount;
                    case 'u' -> amount / 1_000;
                    default -> amount / 1_000_000;
                });
    }
}
