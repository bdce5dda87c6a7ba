package io.millrace.node.capacity;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.node.error.ApiError;
import io.millrace.node.error.GroupError;
import io.millrace.node.error.RequestError;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests capacities that have joined a pool. */
class CapacityPoolTest {
    private static final Owner EVE = new Owner("User:eve", false);
    private static final Owner BOB = new Owner("User:bob", false);
    private static final ApiError FULL = new GroupError.TooManyGroups("g", 100);

    private final Capacity pool = new Capacity("pool", 1_000);
    private final Capacity things = new Capacity("things", () -> 100, 10);
    private final Capacity bytes = new Capacity("bytes", () -> 10_000, 1);

    @Test
    void joiningChargesWhatIsHeldAndLeavingReleasesIt() {
        things.add(EVE, 3);
        things.add(Owner.NONE, 200);

        things.join(pool).add(EVE, 1);
        assertThat(things.bytesByAccount()).isEqualTo(Map.of("User:eve", 40L, "", 2_000L));
        assertThat(pool.usage()).isEqualTo(new CapacityUsage("pool", 2_040, 1_000, "User:eve", 40));

        things.leave();
        things.add(EVE, -4);
        assertThat(pool.used()).isZero();
        assertThat(pool.heldBy(EVE)).isZero();
    }

    @Test
    void ownerHasOneShareOfThePoolForAllMembers() {
        things.join(pool);
        bytes.join(pool).add(EVE, 475);

        assertThat(things.tryAdd(EVE, 3)).isFalse();
        assertThat(things.tryAdd(EVE, 2)).isTrue();
        assertThat(things.available(BOB)).isEqualTo(25);
    }

    @Test
    void errorNamesThePoolThatIsFullEvenThroughAnotherPool() {
        things.join(bytes.join(pool));
        pool.add(EVE, 500);

        assertThat(things.check(EVE, 1, FULL))
                .hasValue(new RequestError.FairShareExceeded("pool", "User:eve", 510, 500, FULL));
        assertThat(things.check(BOB, 51, FULL))
                .hasValue(new RequestError.FairShareExceeded("things", "User:bob", 51, 50, FULL));
        assertThat(things.overloaded(EVE, 0)).isEqualTo(pool.overloaded(EVE, 1_000));
    }

    @Test
    void requestThatAddsNothingFitsIntoAnOverfullPool() {
        things.join(pool);
        pool.add(Owner.NONE, 5_000);

        assertThat(things.check(EVE, 0, FULL)).isEmpty();
        assertThat(things.check(EVE, -1, FULL)).isEmpty();
        assertThat(things.check(Owner.NONE, 1, FULL)).isPresent();
    }

    @Test
    void capacityWithoutASizeInBytesIgnoresThePool() {
        pool.add(Owner.NONE, 1_000);

        assertThat(new Capacity("count", 10).join(pool).tryAdd(EVE, 5)).isTrue();
        assertThat(pool.used()).isEqualTo(1_000);
    }
}
