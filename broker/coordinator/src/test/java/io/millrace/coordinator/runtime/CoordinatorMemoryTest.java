package io.millrace.coordinator.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.common.memory.MemoryPool;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.TopicName;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the memory of broker 1. */
class CoordinatorMemoryTest {
    private static final Owner EVE = new Owner("User:eve", false);
    private static final Owner BOB = new Owner("User:bob", false);

    private static final List<Integer> ALL = List.of(1, 2, 3);
    private static final ClusterMetadata THREE_LEADERS = groupsOn(List.of(ALL, ALL, ALL));

    private final MemoryPool pool = new MemoryPool("pool", 1_000);
    private final CoordinatorMemory memory = new CoordinatorMemory(pool, 1);

    @Test
    void principalHasOneShareForItsGroupsAndTransactions() {
        Capacity groups = holding(400);
        Capacity transactions = holding(0);
        load(groups);
        memory.onLoaded(TopicName.TRANSACTIONS, 0, List.of(transactions, new Capacity("count", 1)));

        assertThat(transactions.available(EVE)).isEqualTo(450);
        assertThat(transactions.available(BOB)).isEqualTo(486);
        assertThat(memory.report()).containsEntry("__groups/0", Map.of("User:eve", 400L));
    }

    @Test
    void followerReservesWhatTheLeaderReportsUntilItLosesTheReplica() {
        memory.updateReservations(groupsOn(List.of(List.of(2, 1), List.of(2, 3))), key -> Map.of("User:eve", 300L));
        assertThat(pool.heldBy(EVE.account())).isEqualTo(300);

        memory.updateReservations(groupsOn(List.of(List.of(2, 3), List.of(2, 3))), key -> Map.of("User:eve", 300L));
        assertThat(pool.used()).isZero();
    }

    @Test
    void followerReservesEachKindSeparately() {
        CoordinatorMemory leader = new CoordinatorMemory(new MemoryPool("pool", 1_000), 2);
        Capacity members = StateKind.GROUP_MEMBER.newCapacity();
        members.add(EVE, 20);
        leader.onLoaded(TopicName.GROUPS, 0, List.of(holding(300), members));

        reserve(leader.report());

        assertThat(leader.report()).as("what 3.0.0 reads").containsEntry("__groups/0", Map.of("User:eve", 320L));
        assertThat(pool.bytesByKind())
                .containsEntry("consumer_group_bytes", 300L)
                .containsEntry("group_member_bytes", 20L);
    }

    @Test
    void totalFromAnOldBrokerOverridesThePartsOfAnEarlierLeader() {
        reserve(Map.of("__groups/0", Map.of("User:eve", 300L)));
        assertThat(pool.kind("consumer_group_bytes").used()).isEqualTo(300);

        reserve(Map.of(
                "__groups/0", Map.of("User:eve", 10L),
                "__groups/0/group_member_bytes", Map.of("User:eve", 50L, "User:bob", 7L)));
        assertThat(pool.bytesByAccount()).isEqualTo(Map.of("User:eve", 10L));
    }

    private void reserve(Map<String, Map<String, Long>> report) {
        memory.updateReservations(groupsOn(List.of(List.of(2, 1))), key -> report.getOrDefault(key, Map.of()));
    }

    @Test
    void steadyGrowthIsNotDelayedUntilTheShareIsNearlyUsedUp() {
        Capacity groups = holding(0);
        load(groups);

        // One percent of the pool in each second.
        while (groups.used() < 700) {
            memory.updateReservations(THREE_LEADERS, key -> Map.of());
            assertThat(groups.check(EVE, 10)).isEmpty();
            groups.add(EVE, 10);
        }
    }

    @Test
    void stateIsCountedOnceThroughAFailoverAndBack() {
        ClusterMetadata metadata = groupsOn(List.of(List.of(2, 1)));
        memory.updateReservations(metadata, key -> Map.of("User:eve", 300L));

        Capacity state = holding(310);
        Runnable unload = load(state);
        assertThat(pool.used()).isEqualTo(310);
        memory.updateReservations(metadata, key -> Map.of("User:eve", 300L));
        assertThat(pool.used()).isEqualTo(310);

        unload.run();
        state.add(EVE, 5);
        assertThat(pool.used()).isEqualTo(310);
        assertThat(memory.report()).isEmpty();
        memory.updateReservations(metadata, key -> Map.of("User:eve", 20L));
        assertThat(pool.used()).isEqualTo(20);
    }

    @Test
    void coordinatorOfAnEarlierTermMayStopAfterItsSuccessorHasLoaded() {
        Runnable unloadEarlier = load(holding(100));
        load(holding(120));

        unloadEarlier.run();

        assertThat(pool.used()).isEqualTo(120);
        assertThat(memory.report()).containsEntry("__groups/0", Map.of("User:eve", 120L));
    }

    @Test
    void stateAboveTheLimitLoadsButCannotGrow() {
        Capacity state = holding(5_000);
        load(state);

        assertThat(state.check(EVE, 0)).isEmpty();
        assertThat(state.check(EVE, 1)).isPresent();
    }

    @Test
    void threeLeadersTogetherStayWithinAShareBeforeTheirReportsArrive() {
        Capacity groups = holding(0);
        Capacity queues = holding(0);
        load(groups);
        memory.onLoaded(TopicName.SHARES, 0, List.of(queues));
        memory.updateReservations(THREE_LEADERS, key -> Map.of());

        assertThat(groups.check(EVE, 271)).containsInstanceOf(RequestError.FairShareExceeded.class);
        assertThat(fill(groups, EVE)).isEqualTo(810 / 3);

        assertThat(groups.check(EVE, 1)).containsInstanceOf(RequestError.Overloaded.class);
        assertThat(queues.spare(EVE)).isLessThan(queues.spare(BOB) / 10);
        assertThat(groups.check(BOB, 100)).isEmpty();
    }

    @Test
    void oneLeaderCanFillAShareOverTime() {
        Capacity groups = holding(0);
        load(groups);

        for (int round = 0; round < 60; round++) {
            memory.updateReservations(THREE_LEADERS, key -> Map.of());
            fill(groups, EVE);
        }

        assertThat(groups.used()).isBetween(808L, 810L);
        assertThat(groups.check(EVE, 1)).containsInstanceOf(RequestError.FairShareExceeded.class);
    }

    @Test
    void stateFromAFailoverDoesNotCountAsGrowth() {
        memory.updateReservations(THREE_LEADERS, key -> Map.of());
        Capacity groups = holding(300);
        load(groups);

        assertThat(groups.check(EVE, 100)).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {TopicName.SCHEDULER, TopicName.SHARES})
    void ownerOfABacklogCanJoinGroupsAfterLaterTenantsHaveShrunkItsShare(String topic) {
        Capacity groups = holding(0);
        Capacity backlog = holding(0);
        load(groups);
        memory.onLoaded(topic, 0, List.of(backlog));

        fill(backlog, EVE);
        fill(backlog, BOB);

        assertThat(groups.check(EVE, 3)).isEmpty();
    }

    /** Adds bytes until the owner is refused, and returns their number. */
    private static long fill(Capacity state, Owner owner) {
        long bytes = 0;
        while (state.check(owner, 1).isEmpty()) {
            state.add(owner, 1);
            bytes++;
        }
        return bytes;
    }

    private Runnable load(Capacity state) {
        return memory.onLoaded(TopicName.GROUPS, 0, List.of(state));
    }

    private static Capacity holding(long bytesOfEve) {
        Capacity state = new Capacity("state", () -> 1_000_000, 1);
        state.add(EVE, bytesOfEve);
        return state;
    }

    private static ClusterMetadata groupsOn(List<List<Integer>> replicas) {
        var topic = new TopicMetadata(
                TopicName.GROUPS, 1, new UUID(0, 1), replicas.get(0).size(), replicas);
        return new ClusterMetadata(
                Optional.of("cluster"),
                1,
                OptionalInt.of(1),
                new TreeMap<>(),
                new TreeSet<>(),
                new TreeMap<>(Map.of(topic.name(), topic)),
                1);
    }
}
