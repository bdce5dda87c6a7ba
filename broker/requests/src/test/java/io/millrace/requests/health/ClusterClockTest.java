package io.millrace.requests.health;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ClusterClockTest {
    private static final long NOW = 1_800_000_000_000L;
    private static final long YEAR = Duration.ofDays(365).toMillis();

    private long wall = NOW;
    private long monotonic = 5_000;
    private final ClusterClock clocks = new ClusterClock(() -> wall, () -> monotonic);

    /** Records readings that have just arrived, each with the given round-trip time. */
    private void receiveReadings(long roundTripMillis, long... theirMillis) {
        Map<Integer, ClusterClock.Reading> readings = new HashMap<>();
        for (long reported : theirMillis) {
            readings.put(readings.size(), ClusterClock.Reading.of(reported, monotonic - roundTripMillis, monotonic));
        }
        clocks.update(readings);
    }

    @Test
    void oneWrongClockNeverMakesTheUpperMedianEarly() {
        assertThat(clocks.upperMedianMillis(1)).isEqualTo(NOW);
        assertThat(clocks.upperMedianMillis(3)).isZero();
        receiveReadings(0, NOW - YEAR);
        assertThat(clocks.upperMedianMillis(3)).isEqualTo(NOW);
        wall = NOW - YEAR;
        receiveReadings(0, NOW);
        assertThat(clocks.upperMedianMillis(3)).isEqualTo(NOW - 1);
        wall = NOW + YEAR;
        receiveReadings(0, NOW, NOW);
        assertThat(clocks.upperMedianMillis(3)).isEqualTo(NOW + 1);
    }

    @Test
    void slowResponseGivesWiderBounds() {
        receiveReadings(500, NOW - 600, NOW - 400, NOW + 600);
        assertThat(clocks.differences().values())
                .containsExactly(Duration.ofMillis(99), Duration.ZERO, Duration.ofMillis(599));
    }

    @Test
    void localClockIsUsedIfItMayBeTheMedian() {
        receiveReadings(3_000, NOW - 2_900, NOW - 2_800);
        assertThat(clocks.agreedMillis()).isEqualTo(NOW);
        receiveReadings(0, NOW + YEAR, NOW);
        assertThat(clocks.agreedMillis()).isEqualTo(NOW);
        receiveReadings(0, NOW - YEAR, NOW);
        assertThat(clocks.agreedMillis()).isEqualTo(NOW);
    }

    @Test
    void localClockJumpIsOverruledBeforeNextReading() {
        receiveReadings(0, NOW, NOW);
        monotonic += 7_000;
        wall = NOW + YEAR;
        assertThat(clocks.agreedMillis()).isEqualTo(NOW + 7_001);
        wall = NOW - YEAR;
        assertThat(clocks.agreedMillis()).isEqualTo(NOW + 6_999);
    }

    @Test
    void twoFastClocksOfFiveAreOverruled() {
        wall = NOW + YEAR;
        receiveReadings(0, NOW, NOW + YEAR, NOW, NOW);
        assertThat(clocks.agreedMillis()).isEqualTo(NOW + 1);
    }

    @Test
    void earlierOfTwoClocksWinsAndSoleClockIsTrusted() {
        receiveReadings(0, NOW + YEAR);
        assertThat(clocks.agreedMillis()).isEqualTo(NOW);
        receiveReadings(0, NOW - YEAR);
        assertThat(clocks.agreedMillis()).isEqualTo(NOW - YEAR + 1);
        receiveReadings(0);
        assertThat(clocks.agreedMillis()).isEqualTo(NOW);
    }

    @Test
    void suspensionNeitherRejectsRecordsNorDeletesThemEarly() {
        receiveReadings(0, NOW, NOW);
        wall = NOW + YEAR; // while the monotonic clock was paused
        assertThat(clocks.latestMillis()).isEqualTo(NOW + YEAR);
        assertThat(clocks.agreedMillis()).isEqualTo(NOW + 1);
    }

    @Test
    void slowLocalOrPeerClockDoesNotLowerLatestTime() {
        receiveReadings(0, NOW - YEAR);
        assertThat(clocks.latestMillis()).isEqualTo(NOW);
        receiveReadings(0, NOW, NOW);
        wall = NOW - YEAR;
        assertThat(clocks.latestMillis()).isEqualTo(NOW - 1);
    }

    /**
     * Regression test. A broker that started with its clock a year ahead, and became leader at once, deleted all
     * records.
     */
    @Test
    void noRecordExpiresUntilAnotherBrokerResponds() {
        wall = NOW + YEAR;
        assertThat(clocks.retentionMillis(3)).isZero();
        receiveReadings(0, NOW);
        assertThat(clocks.retentionMillis(3)).isEqualTo(NOW + 1);
    }

    /**
     * Regression test. A stale reading of a clock that had been corrected, plus a jump of the local clock, deleted all
     * records.
     */
    @Test
    void twoClocksThatAreWrongInSequenceAreNotAMajority() {
        receiveReadings(0, NOW + YEAR, NOW);
        wall = NOW + YEAR;
        assertThat(clocks.retentionMillis(3)).isEqualTo(NOW);
        monotonic += 10_000;
        receiveReadings(0, NOW + 10_000 + YEAR, NOW + 10_000); // the first broker has not responded again yet
        assertThat(clocks.retentionMillis(3)).isEqualTo(NOW + 10_000);
    }

    @Test
    void jumpOfAllClocksTakesEffectAfterHistoryWindow() {
        receiveReadings(0, NOW, NOW);
        wall = NOW + YEAR;
        monotonic += ClusterClock.HISTORY_WINDOW.toMillis();
        receiveReadings(0, wall, wall);
        assertThat(clocks.retentionMillis(3)).isEqualTo(NOW + ClusterClock.HISTORY_WINDOW.toMillis());
        monotonic++;
        receiveReadings(0, wall, wall);
        assertThat(clocks.retentionMillis(3)).isEqualTo(wall);
    }

    @Test
    void soleBrokerUsesOwnClockForRetention() {
        assertThat(clocks.retentionMillis(1)).isEqualTo(NOW);
    }
}
