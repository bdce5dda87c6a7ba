package io.millrace.client.internal.network;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.HostPort;
import io.millrace.client.common.RetryPolicy;
import io.millrace.client.internal.util.Durations;
import java.time.Duration;
import java.util.List;

/** What {@link MillraceClient.Builder} collects; each is explained there. */
public record ClientSettings(
        List<HostPort> bootstrap,
        Duration timeout,
        Duration attemptTimeout,
        Duration firstContactTimeout,
        Duration metadataMaxAge,
        RetryPolicy retryPolicy,
        String rack) {
    public ClientSettings {
        bootstrap = List.copyOf(bootstrap);
        if (bootstrap.isEmpty()) {
            throw new IllegalArgumentException("the client needs the address of at least one broker");
        }
        timeout = Durations.bounded(timeout);
        attemptTimeout = Durations.bounded(attemptTimeout);
        firstContactTimeout = Durations.bounded(firstContactTimeout);
        requirePositive("timeout", timeout);
        requirePositive("attemptTimeout", attemptTimeout);
    }

    private static void requirePositive(String name, Duration value) {
        if (value.isNegative() || value.isZero()) {
            throw new IllegalArgumentException(name + " must be more than 0, not " + value);
        }
    }
}
