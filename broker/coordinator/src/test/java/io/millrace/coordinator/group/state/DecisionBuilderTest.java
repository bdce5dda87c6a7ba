package io.millrace.coordinator.group.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.coordinator.format.StoredGrant;
import io.millrace.coordinator.format.StoredMember;
import io.millrace.coordinator.runtime.InvariantViolation;
import org.junit.jupiter.api.Test;

class DecisionBuilderTest {
    private final GroupTable table = new GroupTable();
    private final DecisionBuilder decision = new DecisionBuilder(table, 0);

    @Test
    void grantOfAHeldPartitionViolatesAnInvariant() {
        table.apply(GroupRecords.member("g", "a", owner(0)));
        decision.emit(GroupRecords.member("g", "b", owner(decision.newEpoch("g"))));
        assertThatThrownBy(decision::build).hasMessageContaining("no member holds it");
    }

    @Test
    void grantWithoutANewEpochViolatesAnInvariant() {
        assertThatThrownBy(() -> decision.emit(GroupRecords.member("g", "a", owner(1))))
                .hasMessageContaining("a new group epoch");
    }

    @Test
    void violationNamesTheKeyOfItsGroupUnlessTheGroupIsDamaged() {
        var older = GroupRecords.group("", 1, 0);
        table.apply(GroupRecords.group("", 2, 0));
        assertThatThrownBy(() -> decision.emit(older))
                .isInstanceOfSatisfying(
                        InvariantViolation.class,
                        thrown -> assertThat(thrown.key()).isEqualTo(older.key()));

        table.apply(GroupRecords.damaged(""));
        decision.emit(older);
        assertThat(decision.build().records()).containsExactly(older);
    }

    private static Member owner(long epoch) {
        return Member.of(StoredMember.newBuilder()
                .setEpoch(epoch)
                .addOwned(StoredGrant.newBuilder().setEpoch(epoch))
                .build());
    }
}
