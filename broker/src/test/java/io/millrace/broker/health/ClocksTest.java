package io.millrace.broker.health;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ClocksTest {
    private static final long NOW = 1_800_000_000_000L;
    private static final long YEAR = Duration.ofDays(365).toMillis();

    private long wall = NOW;
    private long monotonic = 5_000;
    private final Clocks clocks = new Clocks(() -> wall, () -> monotonic);

    /** Records readings that have just arrived, each with the given round-trip time. */
    private void othersSay(long roundTripMillis, long... theirMillis) {
        Map<Integer, Clocks.Reading> readings = new HashMap<>();
        for (long said : theirMillis) {
            readings.put(readings.size(), Clocks.Reading.of(said, monotonic - roundTripMillis, monotonic));
        }
        clocks.are(readings);
    }

    @Test
    void slowResponseGivesWiderBounds() {
        othersSay(500, NOW - 600, NOW - 400, NOW + 600);
        assertThat(clocks.differences().values())
                .containsExactly(Duration.ofMillis(99), Duration.ZERO, Duration.ofMillis(599));
    }

    @Test
    void localClockIsUsedIfItMayBeTheMedian() {
        othersSay(3_000, NOW - 2_900, NOW - 2_800);
        assertThat(clocks.agreedMillis()).isEqualTo(NOW);
        othersSay(0, NOW + YEAR, NOW);
        assertThat(clocks.agreedMillis()).isEqualTo(NOW);
        othersSay(0, NOW - YEAR, NOW);
        assertThat(clocks.agreedMillis()).isEqualTo(NOW);
    }

    @Test
    void localClockJumpIsOverruledBeforeNextReading() {
        othersSay(0, NOW, NOW);
        monotonic += 7_000;
        wall = NOW + YEAR;
        assertThat(clocks.agreedMillis()).isEqualTo(NOW + 7_001);
        wall = NOW - YEAR;
        assertThat(clocks.agreedMillis()).isEqualTo(NOW + 6_999);
    }

    @Test
    void twoFastClocksOfFiveAreOverruled() {
        wall = NOW + YEAR;
        othersSay(0, NOW, NOW + YEAR, NOW, NOW);
        assertThat(clocks.agreedMillis()).isEqualTo(NOW + 1);
    }

    @Test
    void earlierOfTwoClocksWinsAndSoleClockIsTrusted() {
        othersSay(0, NOW + YEAR);
        assertThat(clocks.agreedMillis()).isEqualTo(NOW);
        othersSay(0, NOW - YEAR);
        assertThat(clocks.agreedMillis()).isEqualTo(NOW - YEAR + 1);
        othersSay(0);
        assertThat(clocks.agreedMillis()).isEqualTo(NOW);
    }

    @Test
    void suspensionNeitherRejectsRecordsNorDeletesThemEarly() {
        othersSay(0, NOW, NOW);
        wall = NOW + YEAR; // while the monotonic clock was paused
        assertThat(clocks.latestMillis()).isEqualTo(NOW + YEAR);
        assertThat(clocks.agreedMillis()).isEqualTo(NOW + 1);
    }

    @Test
    void slowLocalOrPeerClockDoesNotLowerLatestTime() {
        othersSay(0, NOW - YEAR);
        assertThat(clocks.latestMillis()).isEqualTo(NOW);
        othersSay(0, NOW, NOW);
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
        othersSay(0, NOW);
        assertThat(clocks.retentionMillis(3)).isEqualTo(NOW + 1);
    }

    /**
     * Regression test. A stale reading of a clock that had been corrected, plus a jump of the local clock, deleted all
     * records.
     */
    @Test
    void twoClocksThatAreWrongInSequenceAreNotAMajority() {
        othersSay(0, NOW + YEAR, NOW);
        wall = NOW + YEAR;
        assertThat(clocks.retentionMillis(3)).isEqualTo(NOW);
        monotonic += 10_000;
        othersSay(0, NOW + 10_000 + YEAR, NOW + 10_000); // the first broker has not responded again yet
        assertThat(clocks.retentionMillis(3)).isEqualTo(NOW + 10_000);
    }

    @Test
    void jumpOfAllClocksTakesEffectAfterHistoryWindow() {
        othersSay(0, NOW, NOW);
        wall = NOW + YEAR;
        monotonic += Clocks.LATELY.toMillis();
        othersSay(0, wall, wall);
        assertThat(clocks.retentionMillis(3)).isEqualTo(NOW + Clocks.LATELY.toMillis());
        monotonic++;
        othersSay(0, wall, wall);
        assertThat(clocks.retentionMillis(3)).isEqualTo(wall);
    }

    @Test
    void soleBrokerUsesOwnClockForRetention() {
        assertThat(clocks.retentionMillis(1)).isEqualTo(NOW);
    }
}
