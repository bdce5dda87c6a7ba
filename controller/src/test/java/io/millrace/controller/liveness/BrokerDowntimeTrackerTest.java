package io.millrace.controller.liveness;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Set;
import org.junit.jupiter.api.Test;

class BrokerDowntimeTrackerTest {
    private final BrokerDowntimeTracker tracker = new BrokerDowntimeTracker();
    private long nowMillis = 1_000_000;

    private void advance(int seconds, Integer... alive) {
        for (int i = 0; i < seconds; i++) {
            tracker.update(Set.of(1, 2, 3), Set.of(alive), nowMillis += 1_000);
        }
    }

    @Test
    void downtimeCountsFromTheFirstMissedCheck() {
        advance(10, 1, 2, 3);
        advance(10, 1, 2);
        assertThat(tracker.downForAtLeast(9_000)).containsExactly(3);
        assertThat(tracker.downForAtLeast(9_001)).isEmpty();
    }

    @Test
    void downtimeResetsWhenTheBrokerReturns() {
        advance(10, 1, 2);
        advance(1, 1, 2, 3);
        advance(3, 1, 2);
        assertThat(tracker.downForAtLeast(2_000)).containsExactly(3);
        assertThat(tracker.downForAtLeast(3_000)).isEmpty();
    }

    @Test
    void clockJumpDoesNotCountAsDowntime() {
        advance(1, 1, 2);
        nowMillis += 3_600_000;
        advance(1, 1, 2);
        assertThat(tracker.downForAtLeast(BrokerDowntimeTracker.STEP_MILLIS_MAX))
                .containsExactly(3);
        assertThat(tracker.downForAtLeast(BrokerDowntimeTracker.STEP_MILLIS_MAX + 1))
                .isEmpty();
        nowMillis -= 7_200_000;
        advance(1, 1, 2);
        advance(2, 1, 2);
        assertThat(tracker.downForAtLeast(BrokerDowntimeTracker.STEP_MILLIS_MAX + 2_000))
                .containsExactly(3);
    }

    @Test
    void unregisteredBrokerIsNoLongerTracked() {
        advance(5, 1, 2);
        tracker.update(Set.of(1, 2), Set.of(1, 2), nowMillis);
        assertThat(tracker.downForAtLeast(0)).isEmpty();
    }
}
