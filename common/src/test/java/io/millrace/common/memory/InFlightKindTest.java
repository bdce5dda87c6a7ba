package io.millrace.common.memory;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class InFlightKindTest {
    private static final int POOL_BYTES = 10_000;

    private final MemoryPool pool = new MemoryPool("in_flight_bytes", POOL_BYTES);
    private final InFlightKind requests = InFlightKind.requests(pool);
    private final InFlightKind waiting = InFlightKind.waitingFetches(pool);

    @Test
    void largestRequestStartsBesideTheWaitingFetchesOfItsOwner() {
        for (String account : List.of(MemoryPool.EXEMPT, "User:alice")) {
            long held = waiting.available(account);
            waiting.add(account, held);

            assertThat(requests.admits(account, InFlightKind.requestBytesMax(POOL_BYTES)))
                    .isTrue();
            waiting.add(account, -held);
        }
    }

    @Test
    void requestInProgressGrowsWhileNewOnesWait() {
        requests.add("User:alice", requests.available("User:alice"));

        assertThat(requests.admits("User:alice", 1)).isFalse();
        assertThat(requests.tryGrow("User:alice", 800)).isTrue();
        assertThat(requests.tryGrow("User:alice", 800)).isFalse();
        assertThat(requests.tryOverdraw("User:alice", 1_800)).isTrue();
        assertThat(requests.tryOverdraw("User:alice", 1)).isFalse();
    }

    @Test
    void oneOwnerCannotStopTheLargestRequestOfAnother() {
        for (int seed = 0; seed < 100; seed++) {
            MemoryPool attacked = new MemoryPool("in_flight_bytes", POOL_BYTES);
            takeAtRandom(attacked, new Random(seed), 1);

            assertThat(InFlightKind.requests(attacked).available("User:bob"))
                    .as("seed %d", seed)
                    .isGreaterThan(InFlightKind.requestBytesMax(POOL_BYTES));
        }
    }

    @Test
    void allOwnersTogetherOverdrawThePoolByAtMostAFifth() {
        takeAtRandom(pool, new Random(1), 20);

        assertThat(pool.used()).isBetween((long) POOL_BYTES, POOL_BYTES * 6L / 5);
    }

    private static void takeAtRandom(MemoryPool from, Random random, int owners) {
        for (int i = 0; i < 1_000; i++) {
            new InFlightKind(from, "kind " + random.nextInt(5))
                    .tryGrow("User:eve" + random.nextInt(owners), 1 + random.nextInt(1 << random.nextInt(14)));
        }
    }
}
