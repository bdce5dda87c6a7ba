package io.millrace.raft.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.message.Input;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

class ElectionPermitTest {
    private static final long DURATION_MILLIS = 100;
    private static final Input CAMPAIGN = new Input.Campaign();
    private static final Input TIMEOUT = new Input.TimePassed();

    private final ElectionLimiter limiter = new ElectionLimiter(1);
    private final ElectionLimiter.Ticket another = limiter.newTicket("group", () -> {});
    private final ElectionPermit permit =
            new ElectionPermit(limiter.newTicket("group", () -> {}), true, DURATION_MILLIS);

    @Test
    void returnsThePendingInputOnceWhenGranted() {
        another.acquire(false);
        assertThat(permit.request(TIMEOUT, 0)).isEmpty();
        assertThat(permit.request(CAMPAIGN, 1)).as("already waiting").isEmpty();
        assertThat(permit.isWaiting()).isTrue();
        assertThat(permit.onGranted(2)).contains(TIMEOUT);
        assertThat(permit.isWaiting()).isFalse();
        assertThat(permit.onGranted(3)).isEmpty();
    }

    @Test
    void releasesThePermitWhenTheElectionEnds() {
        assertThat(permit.request(CAMPAIGN, 0)).contains(CAMPAIGN);
        permit.releaseIfDone(true, DURATION_MILLIS - 1);
        assertThat(another.acquire(false)).isFalse();
        permit.releaseIfDone(false, DURATION_MILLIS - 1);
        assertThat(permit.request(TIMEOUT, DURATION_MILLIS))
                .as("the other member holds the permit")
                .isEmpty();
    }

    @Test
    void releasesThePermitAfterTheTimeout() {
        permit.request(CAMPAIGN, 0);
        permit.releaseIfDone(true, DURATION_MILLIS);
        assertThat(another.acquire(false)).isTrue();
    }

    @Test
    void metadataGroupNeverWaits() {
        another.acquire(false);
        ElectionPermit metadata = new ElectionPermit(limiter.newTicket("group", () -> {}), false, DURATION_MILLIS);
        assertThat(metadata.request(TIMEOUT, 0)).contains(TIMEOUT);
        assertThat(metadata.request(CAMPAIGN, 0)).contains(CAMPAIGN);
    }

    @Test
    void retryAfterFailedElectionQueuesBehindFirstAttempts() {
        permit.request(CAMPAIGN, 0);
        another.acquire(false);
        assertThat(permit.request(CAMPAIGN, DURATION_MILLIS - 1)).isEmpty();
        AtomicBoolean granted = new AtomicBoolean();
        limiter.newTicket("group", () -> granted.set(true)).acquire(false);
        another.release();
        assertThat(granted).isTrue();
    }
}
