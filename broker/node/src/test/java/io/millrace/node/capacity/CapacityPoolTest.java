package io.millrace.node.capacity;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.common.memory.MemoryPool;
import io.millrace.errors.ApiError;
import io.millrace.errors.GroupError;
import io.millrace.errors.RequestError;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests capacities that have joined a pool. */
class CapacityPoolTest {
    private static final Owner EVE = new Owner("User:eve", false);
    private static final Owner BOB = new Owner("User:bob", false);
    private static final ApiError FULL = new GroupError.TooManyGroups("g", 100);

    private final MemoryPool pool = new MemoryPool("pool", 1_000);
    private final MemoryPool.Kind other = pool.kind("other");
    private final Capacity things = new Capacity("things", () -> 100, 10);
    private final Capacity bytes = Capacity.ofBytes("bytes");

    @Test
    void joiningChargesWhatIsHeldAndLeavingReleasesIt() {
        things.add(EVE, 3);
        things.add(Owner.NONE, 200);

        things.join(pool).add(EVE, 1);
        assertThat(things.bytesByAccount()).isEqualTo(Map.of("User:eve", 40L, "", 2_000L));
        assertThat(CapacityUsage.of(pool)).isEqualTo(new CapacityUsage("pool", 2_040, 1_000, "User:eve", 40));

        things.leave();
        things.add(EVE, -4);
        assertThat(pool.used()).isZero();
        assertThat(pool.heldBy(EVE.account())).isZero();
    }

    @Test
    void ownerHasOneShareOfThePoolForAllMembers() {
        things.join(pool);
        bytes.join(pool).add(EVE, 870);

        // Her smaller kinds may take a third of the remaining 130 bytes.
        assertThat(things.tryAdd(EVE, 5)).isFalse();
        assertThat(things.tryAdd(EVE, 4)).isTrue();
        assertThat(things.available(BOB)).isEqualTo(7);
    }

    @Test
    void errorNamesTheLimitThatIsReached() {
        things.join(pool);
        assertThat(things.check(BOB, 91, FULL))
                .hasValue(new RequestError.FairShareExceeded("things", "User:bob", 91, 90, FULL));

        bytes.join(pool).add(EVE, 810);

        assertThat(bytes.check(EVE, 1, FULL))
                .hasValue(new RequestError.FairShareExceeded("bytes", "User:eve", 811, 810, FULL));
        assertThat(bytes.overloaded(EVE, 0).describe().message()).contains("bytes", "pool", "more heap");
        assertThat(bytes.usage().limit()).isEqualTo(1_000);
    }

    @Test
    void requestThatAddsNothingFitsIntoAnOverfullPool() {
        things.join(pool);
        other.add(MemoryPool.EXEMPT, 5_000);

        assertThat(things.check(EVE, 0, FULL)).isEmpty();
        assertThat(things.check(EVE, -1, FULL)).isEmpty();
        assertThat(things.check(Owner.NONE, 1, FULL)).isPresent();
    }

    @Test
    void capacityWithoutASizeInBytesIgnoresThePool() {
        other.add(MemoryPool.EXEMPT, 1_000);

        assertThat(new Capacity("count", 10).join(pool).tryAdd(EVE, 5)).isTrue();
        assertThat(pool.used()).isEqualTo(1_000);
    }
}
