package io.millrace.raft.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

class InSyncSetTest {
    private InSyncSet set = new InSyncSet(1, 100);
    private List<Integer> members = List.of();
    private OptionalLong bootId = OptionalLong.of(7);
    private long commitIndex = 100;
    private long matchIndex;
    private boolean quiesced;
    private long nowMillis = -5_000;

    private boolean isInSyncAfter(long millis) {
        nowMillis += millis;
        members = set.update(List.of(new InSyncSet.Voter(2, matchIndex, bootId)), commitIndex, quiesced, nowMillis)
                .orElse(members);
        return members.contains(2);
    }

    /** Commits an entry every 100 ms, and returns the follower's membership after each. */
    private List<Boolean> write(int entries, int lagEntries) {
        List<Boolean> seen = new ArrayList<>();
        for (int i = 0; i < entries; i++) {
            matchIndex = Math.max(matchIndex, ++commitIndex - lagEntries);
            set.onAccepted(2);
            seen.add(isInSyncAfter(100));
        }
        return seen;
    }

    @Test
    void newPartitionListsAllReplicasUntilOneStaysSilent() {
        set = new InSyncSet(1, 1);
        commitIndex = 0;
        assertThat(isInSyncAfter(0)).isTrue();
        assertThat(isInSyncAfter(InSyncSet.LAG_MILLIS_MAX)).isTrue();
        assertThat(isInSyncAfter(1)).isFalse();
    }

    @Test
    void newLeaderDoesNotTrustItsCommitIndex() {
        commitIndex = 0;
        assertThat(write(99, 0)).containsOnly(false);
        assertThat(write(1, 0)).containsOnly(true);
    }

    @Test
    void followerUnderLoadNeverFlaps() {
        assertThat(write(300, 30)).containsOnly(false);
        assertThat(write(30, 5)).isSorted().endsWith(true);
        assertThat(write(300, 90)).containsOnly(true);
        assertThat(write(300, 110))
                .isSortedAccordingTo(Comparator.reverseOrder())
                .endsWith(false);
    }

    @Test
    void followerStaysWhenAWriteEndsQuiescence() {
        write(2, 0);
        quiesced = true;
        assertThat(isInSyncAfter(100)).isTrue();
        quiesced = false;
        commitIndex++;
        assertThat(isInSyncAfter(3_600_000)).isTrue();
    }

    @Test
    void quiescedFollowerReturnsWithoutAResponseUnlessItHasRestarted() {
        write(2, 0);
        quiesced = true;
        bootId = OptionalLong.empty();
        assertThat(isInSyncAfter(100)).isFalse();
        bootId = OptionalLong.of(7);
        assertThat(isInSyncAfter(60_000)).isTrue();
        bootId = OptionalLong.of(8);
        assertThat(isInSyncAfter(60_000)).isFalse();
        assertThat(set.onAccepted(2)).isTrue();
        assertThat(isInSyncAfter(0)).isTrue();
    }

    @Test
    void rebuiltFollowerLeavesAtOnceAndMustCatchUp() {
        write(2, 0);
        members = set.update(List.of(), commitIndex, false, nowMillis).orElseThrow();
        matchIndex = 0;
        assertThat(write(50, 50)).containsOnly(false);
        assertThat(write(1, 0)).containsOnly(true);
    }
}
