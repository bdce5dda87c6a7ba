package io.millrace.coordinator.share;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.share.ShareRetentionPlanner.Candidate;
import io.millrace.node.routing.PartitionTarget;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ShareRetentionPlannerTest {
    private final ShareRetentionPlanner planner = new ShareRetentionPlanner();
    private Set<String> groups = Set.of("a", "b");
    private long topicId = 1;
    private long logStart;
    private long lastStable = 100;

    @Test
    void recordsAreDeletedOneCheckAfterTheSlowestGroupHasFinishedThem() {
        assertThat(check(Map.of("a", 10L, "b", 50L))).isEmpty();
        assertThat(check(Map.of("a", 70L, "b", 60L))).hasValue(10);
        assertThat(check(Map.of("a", 70L, "b", 60L))).hasValue(60);
    }

    @Test
    void deletionIsRepeatedOnlyUntilTheLogStartsThere() {
        check(both(10));
        assertThat(check(both(10))).hasValue(10);
        assertThat(check(both(10))).hasValue(10);
        logStart = 10;
        assertThat(check(both(10))).isEmpty();
    }

    @Test
    void resetBetweenTwoChecksKeepsTheRecords() {
        check(both(50));
        assertThat(check(Map.of("a", 0L, "b", 50L))).isEmpty();
        assertThat(check(both(50))).isEmpty();
    }

    @Test
    void unknownGroupKeepsEverythingAndRestartsTheWait() {
        check(both(50));
        assertThat(check(Map.of("a", 50L))).isEmpty();
        assertThat(planner.blockedPartitions()).isEqualTo(1);
        assertThat(check(both(50))).isEmpty();
        assertThat(planner.blockedPartitions()).isZero();
        assertThat(check(both(50))).hasValue(50);
    }

    @Test
    void groupAheadOfTheStableOffsetFinishesNoLaterRecordsInAdvance() {
        check(both(1_000));
        lastStable = 200;
        assertThat(check(both(1_000))).hasValue(100);
    }

    @Test
    void otherGroupsAnotherTopicIdAndALostLeadershipRestartTheWait() {
        check(both(50));
        groups = Set.of("a");
        assertThat(check(both(50))).isEmpty();
        topicId++;
        assertThat(check(both(50))).isEmpty();
        planner.startCheck(List.of());
        assertThat(check(both(50))).isEmpty();
        assertThat(check(both(50))).hasValue(50);
    }

    private static Map<String, Long> both(long offset) {
        return Map.of("a", offset, "b", offset);
    }

    private OptionalLong check(Map<String, Long> offsets) {
        Candidate candidate = new Candidate(new PartitionTarget("t", topicId, 0), groups, logStart, lastStable);
        planner.startCheck(List.of(candidate));
        return planner.decide(
                candidate,
                group -> offsets.containsKey(group) ? OptionalLong.of(offsets.get(group)) : OptionalLong.empty());
    }
}
