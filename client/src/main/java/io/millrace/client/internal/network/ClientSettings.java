package io.millrace.client.internal.network;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.HostPort;
import io.millrace.client.common.RetryPolicy;
import io.millrace.client.internal.util.Durations;
import io.millrace.client.tracing.Tracing;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The settings collected by {@link MillraceClient.Builder}, which documents each of them. */
public record ClientSettings(
        List<HostPort> bootstrap,
        Duration timeout,
        Duration attemptTimeout,
        @Nullable Duration firstContactTimeout,
        Duration metadataMaxAge,
        RetryPolicy retryPolicy,
        String rack,
        Tracing tracing,
        String clientId,
        Duration shutdownTimeout) {
    public ClientSettings {
        bootstrap = List.copyOf(bootstrap);
        if (bootstrap.isEmpty()) {
            throw new IllegalArgumentException("at least one bootstrap broker address is required");
        }
        timeout = Durations.bounded(timeout);
        attemptTimeout = Durations.bounded(attemptTimeout);
        shutdownTimeout = Durations.bounded(shutdownTimeout);
        requirePositive("shutdownTimeout", shutdownTimeout);
        requirePositive("timeout", timeout);
        requirePositive("attemptTimeout", attemptTimeout);
    }

    /** Returns whether a caller that has waited this long for its first response must give up. */
    public boolean isFirstContactOverdue(Duration waited) {
        return firstContactTimeout != null && waited.compareTo(firstContactTimeout) >= 0;
    }

    private static void requirePositive(String name, Duration value) {
        if (value.isNegative() || value.isZero()) {
            throw new IllegalArgumentException(name + " is " + value + ", but must be positive");
        }
    }
}
