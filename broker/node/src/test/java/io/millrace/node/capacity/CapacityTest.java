package io.millrace.node.capacity;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.errors.ApiError;
import io.millrace.errors.GroupError;
import io.millrace.errors.RequestError;
import java.util.Map;
import org.junit.jupiter.api.Test;

class CapacityTest {
    private static final Owner EVE = new Owner("User:eve", false);
    private static final Owner BOB = new Owner("User:bob", false);
    private static final Owner ADMIN = new Owner("User:admin", true);
    private static final ApiError FULL = new GroupError.TooManyGroups("g", 100);

    private final Capacity capacity = new Capacity("things", 100);

    @Test
    void eachPrincipalGetsNineTenthsOfWhatTheOthersLeaveAndSuperUsersGetTheRest() {
        assertThat(takeAll(EVE)).isEqualTo(90);
        assertThat(capacity.check(EVE, 1, FULL))
                .hasValue(new RequestError.FairShareExceeded("things", "User:eve", 91, 90, FULL));
        assertThat(capacity.tryAdd(BOB, 10)).isFalse();
        assertThat(takeAll(BOB)).isEqualTo(9);
        assertThat(takeAll(ADMIN)).isEqualTo(1);
        assertThat(capacity.check(ADMIN, 1, FULL)).hasValue(FULL);
        assertThat(capacity.check(EVE, 0, FULL)).isEmpty();
        capacity.add(EVE, -90);
        assertThat(capacity.usage()).isEqualTo(new CapacityUsage("things", 10, 100, "User:bob", 9));
    }

    @Test
    void usageIsLowFrom80PercentOfAShareOrOfTheTotal() {
        capacity.add(EVE, 71);
        assertThat(capacity.usage().isLow()).isFalse();
        capacity.add(EVE, 1);
        assertThat(capacity.usage().isLow()).isTrue();
        capacity.add(EVE, -72);
        capacity.add(ADMIN, 79);
        assertThat(capacity.usage().isLow()).isFalse();
        capacity.add(Owner.NONE, 1);
        assertThat(capacity.usage().isLow()).isTrue();
    }

    @Test
    void registryReportsTheFullestCapacityOfEachName() {
        CapacityRegistry registry = new CapacityRegistry();
        registry.register(new Capacity("things", 100)::usage);
        Runnable removal = registry.register(capacity::usage);
        capacity.add(EVE, 3);
        assertThat(registry.fullest()).containsExactly(capacity.usage());
        removal.run();
        assertThat(registry.fullest()).extracting(CapacityUsage::used).containsExactly(0L);
    }

    @Test
    void onlyRequestMayExceedTheShareButNotTheTotal() {
        assertThat(capacity.tryAddRequest(EVE, 95)).isTrue();
        assertThat(capacity.tryAddRequest(EVE, 1)).isFalse();
        assertThat(capacity.tryAddRequest(BOB, 6)).isFalse();
    }

    private int takeAll(Owner owner) {
        int taken = 0;
        while (capacity.tryAdd(owner, 1)) {
            taken++;
        }
        return taken;
    }

    @Test
    void evictableCapacityNamesItsOwnerButWarnsOnlyOfTheTotal() {
        var usage = CapacityUsage.ofEvictable("slots", 70, 100, Map.of("User:eve", 60L, "", 10L));

        assertThat(usage.isLow()).isFalse();
        assertThat(usage.held()).containsOnlyKeys("User:eve");
        assertThat(usage.describe()).isEqualTo("70 of 100 are in use; User:eve holds 60");
    }

    @Test
    void registryListsEachOwnerWithItsFullestCoordinator() {
        CapacityRegistry registry = new CapacityRegistry();
        for (long amount : new long[] {10, 30}) {
            Capacity groups = new Capacity("groups", 100);
            groups.add(EVE, amount);
            groups.add(BOB, 40 - amount);
            registry.register(groups::usage);
        }

        assertThat(registry.shares())
                .containsExactly(
                        new CapacityRegistry.Share("groups", "User:bob", 30, 81),
                        new CapacityRegistry.Share("groups", "User:eve", 30, 81));
    }
}
