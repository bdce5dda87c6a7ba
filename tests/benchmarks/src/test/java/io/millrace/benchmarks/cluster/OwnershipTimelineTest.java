package io.millrace.benchmarks.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Set;
import org.junit.jupiter.api.Test;

class OwnershipTimelineTest {
    private static final long MS = 1_000_000;

    private final OwnershipTimeline timeline = new OwnershipTimeline(2);

    private void handled(int partition, int member, long... millis) {
        for (long each : millis) {
            timeline.handled(partition, member, each * MS);
        }
    }

    @Test
    void distinguishesRetainedFromMovedPartitions() {
        handled(0, 1, 0, 10, 20, 50, 60); // a 30 ms pause without a move
        handled(1, 1, 5, 15);
        handled(1, 2, 55, 95); // a 40 ms pause for the move; the later gap is not part of it

        assertThat(timeline.between(0, 100 * MS)).isEqualTo(new OwnershipTimeline.Pauses(30, 40, 1, 55 * MS));
        assertThat(timeline.between(52 * MS, 54 * MS)).isEqualTo(new OwnershipTimeline.Pauses(0, 0, 0, 52 * MS));
    }

    @Test
    void pauseCountsInIntervalWhereItEnds() {
        handled(0, 1, 10, 100);

        assertThat(timeline.between(50 * MS, 99 * MS).keptMillis()).isZero();
        assertThat(timeline.between(50 * MS, 100 * MS).keptMillis()).isEqualTo(90);
    }

    @Test
    void balancedOnlyIfMembersHaveEqualSharesAndNoOtherOwners() {
        handled(0, 1, 10, 20);
        handled(1, 1, 10);
        assertThat(timeline.isBalancedSince(10 * MS, Set.of(1))).isTrue();
        assertThat(timeline.isBalancedSince(10 * MS, Set.of(1, 2))).isFalse();
        assertThat(timeline.isBalancedSince(15 * MS, Set.of(1))).isFalse(); // no record of partition 1

        handled(1, 2, 20);
        assertThat(timeline.isBalancedSince(15 * MS, Set.of(1, 2))).isTrue();
        assertThat(timeline.isBalancedSince(10 * MS, Set.of(1, 2))).isFalse(); // partition 1 has moved since then
        assertThat(timeline.isBalancedSince(15 * MS, Set.of(1))).isFalse(); // member 2 is not in the group
    }
}
