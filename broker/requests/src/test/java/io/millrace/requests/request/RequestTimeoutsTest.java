package io.millrace.requests.request;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.node.config.SettingsLoader;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class RequestTimeoutsTest {
    private final RequestTimeouts timeouts = new RequestTimeouts(
            SettingsLoader.load(Optional.empty(), Map.of(), Map.of()).clientListener());

    @Test
    void timeoutIsSlightlyShorterThanClientDeadline() {
        assertThat(timeouts.timeoutMillis(call(1_000))).isEqualTo(900);
        assertThat(timeouts.timeoutMillis(call(30_000))).isEqualTo(29_800);
    }

    @Test
    void missingDeadlineUsesDefaultAndLongOneIsCapped() {
        RequestContext none = RequestContext.anonymous(ConnectionId.UNKNOWN);

        assertThat(timeouts.timeoutMillis(none)).isEqualTo(10_000);
        assertThat(timeouts.timeoutMillis(none, 5_000L)).isEqualTo(15_000);
        assertThat(timeouts.timeoutMillis(none, Duration.ofSeconds(30))).isEqualTo(30_000);
        assertThat(timeouts.timeoutMillis(call(36_000_000))).isEqualTo(120_000);
    }

    private static RequestContext call(long timeoutMillis) {
        return RequestContext.anonymous(ConnectionId.UNKNOWN).withTimeoutMillis(timeoutMillis);
    }
}
