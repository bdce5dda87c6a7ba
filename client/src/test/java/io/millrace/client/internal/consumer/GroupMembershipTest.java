package io.millrace.client.internal.consumer;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.internal.consumer.GroupMembership.TopicIdPartition;
import io.millrace.protocol.TopicPartition;
import java.util.HashSet;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;
import org.junit.jupiter.api.Test;

class GroupMembershipTest {
    private static final TopicIdPartition A = new TopicIdPartition(7, new TopicPartition("orders", 0));
    private static final TopicIdPartition B = new TopicIdPartition(7, new TopicPartition("orders", 1));
    private static final TopicIdPartition NEW_A = new TopicIdPartition(9, new TopicPartition("orders", 0));

    private final GroupMembership member = new GroupMembership("m");

    @Test
    void onlyReassignedPartitionsAreRevoked() {
        assertThat(member.onAssignment(1, Set.of(A, B))).isTrue();
        assertThat(member.activate(A)).isTrue();
        assertThat(member.activate(B)).isTrue();
        assertThat(member.onAssignment(2, Set.of(A))).isTrue();
        assertThat(member.toRevoke()).containsExactly(B);
        assertThat(member.toActivate()).isEmpty();
        assertThat(member.owned()).containsExactlyInAnyOrder(A, B);
        member.release(Set.of(B));
        assertThat(member.owned()).containsExactly(A);
    }

    /** Otherwise no member would read it, because fetching has stopped and would not restart. */
    @Test
    void partitionAssignedAgainDuringRevocationIsReactivated() {
        member.onAssignment(1, Set.of(A));
        member.activate(A);
        member.onAssignment(2, Set.of());
        assertThat(member.toRevoke()).containsExactly(A);
        member.onAssignment(3, Set.of(A));
        assertThat(member.toRevoke()).containsExactly(A);
        assertThat(member.toActivate()).isEmpty();
        member.release(Set.of(A));
        assertThat(member.toRevoke()).isEmpty();
        assertThat(member.activate(A)).isTrue();
    }

    @Test
    void revokedPartitionStaysOwnedByTheMemberUntilReleased() {
        member.onAssignment(1, Set.of(A, B));
        member.activate(A);
        member.activate(B);
        member.onAssignment(2, Set.of(A));
        assertThat(member.revoke(member.toRevoke())).containsExactly(B);
        assertThat(member.toRevoke()).isEmpty();
        assertThat(member.held()).containsExactly(A);
        assertThat(member.owned()).containsExactlyInAnyOrder(A, B);
        member.release(Set.of(B));
        assertThat(member.revoke(Set.of(B))).isEmpty();
        member.onAssignment(3, Set.of(A, B));
        member.activate(B);
        assertThat(member.held()).containsExactlyInAnyOrder(A, B);
    }

    @Test
    void staleOrDuplicateAssignmentIsIgnored() {
        member.onAssignment(3, Set.of(A));
        assertThat(member.onAssignment(2, Set.of(B))).isFalse();
        assertThat(member.onAssignment(3, Set.of(A))).isFalse();
        assertThat(member.toActivate()).containsExactly(A);
    }

    @Test
    void partitionUnassignedBeforeActivationIsNotActivated() {
        member.onAssignment(1, Set.of(A));
        member.onAssignment(2, Set.of());
        assertThat(member.activate(A)).isFalse();
        assertThat(member.owned()).isEmpty();
    }

    @Test
    void partitionOfRecreatedTopicWaitsUntilTheOldOneIsReleased() {
        member.onAssignment(1, Set.of(A));
        member.activate(A);
        member.onAssignment(2, Set.of(NEW_A));
        assertThat(member.toActivate()).isEmpty();
        assertThat(member.toRevoke()).containsExactly(A);
        member.release(Set.of(A));
        assertThat(member.activate(NEW_A)).isTrue();
    }

    /** Tests rule 1 in {@code groups.proto}. */
    @RepeatedTest(50)
    void ownedSetNeverGrowsWithinAnEpochAndContainsAllActivePartitions(RepetitionInfo repetition) {
        Random random = new Random(repetition.getCurrentRepetition());
        TopicIdPartition[] all = {A, B, NEW_A, new TopicIdPartition(7, new TopicPartition("orders", 2))};
        Set<TopicIdPartition> before = Set.of();
        long epoch = 0;
        for (int step = 0; step < 200; step++) {
            TopicIdPartition one = all[random.nextInt(all.length)];
            switch (random.nextInt(3)) {
                case 0 -> {
                    Set<TopicIdPartition> assignment = new HashSet<>();
                    for (TopicIdPartition each : all) {
                        if (random.nextBoolean()) {
                            assignment.add(each);
                        }
                    }
                    if (member.onAssignment(member.epoch() + random.nextInt(2), assignment)) {
                        epoch = member.epoch();
                        before = member.owned();
                    }
                }
                case 1 -> member.activate(one);
                default -> member.release(member.toRevoke());
            }
            assertThat(member.epoch()).isEqualTo(epoch);
            assertThat(before).containsAll(member.owned());
            assertThat(member.owned()).containsAll(member.active());
            before = member.owned();
        }
    }
}
