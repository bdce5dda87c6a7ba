package io.millrace.cluster.chaos.audit;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.cluster.chaos.audit.Availability.Outage;
import io.millrace.cluster.chaos.audit.Gaps.Gap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class AvailabilityTest {
    private static final long SECOND = 1_000_000_000;

    private static Gap gap(int fromSecond, int untilSecond) {
        return new Gap(fromSecond * SECOND, untilSecond * SECOND);
    }

    private static boolean hasMajority(int brokers, Set<Integer> running, String cuts) {
        Availability availability = new Availability(brokers);
        availability.observe(0, running, (from, to) -> cuts.contains(from + ">" + to));
        return !availability.withMajority(gap(0, 1)).isEmpty();
    }

    @Test
    void majorityNeedsAllItsLinksInBothDirections() {
        assertThat(hasMajority(3, Set.of(1, 2, 3), "1>2 2>1 1>3")).isTrue();
        assertThat(hasMajority(3, Set.of(1, 2), "1>2")).isFalse();
        assertThat(hasMajority(3, Set.of(1, 2), "2>1")).isFalse();
        assertThat(hasMajority(5, Set.of(1, 2, 3, 4), "1>2")).isTrue();
        assertThat(hasMajority(5, Set.of(1, 2, 3, 4), "1>2 3>4")).isFalse();
    }

    @Test
    void onlyTimeWithAMajorityCountsAndOverlapsCountOnce() {
        Availability availability = new Availability(3);
        availability.observe(0, Set.of(1, 2), (from, to) -> false);
        availability.observe(10 * SECOND, Set.of(1), (from, to) -> false);
        availability.observe(20 * SECOND, Set.of(1, 3), (from, to) -> false);
        availability.observe(22 * SECOND, Set.of(2, 3), (from, to) -> false);

        var outages = availability.outages(Map.of(0, List.of(gap(8, 25)), 1, List.of(gap(11, 19), gap(21, 24))));

        assertThat(outages)
                .containsExactly(new Outage(0, gap(20, 25)), new Outage(1, gap(21, 24)), new Outage(0, gap(8, 10)));
        assertThat(Availability.totalMillis(outages)).isEqualTo(7_000);
    }

    @Test
    void gapThatHasNotEndedCounts() {
        Gaps gaps = new Gaps();
        gaps.acknowledged(SECOND);
        assertThat(gaps.atLeast(2_000, 0, 9 * SECOND)).containsExactly(gap(1, 9));
    }
}
