package io.millrace.requests.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.common.memory.MemoryPool;
import io.millrace.errors.RequestError;
import org.junit.jupiter.api.Test;

class RequestBudgetTest {
    private final MemoryPool pool = new MemoryPool("in_flight_bytes", 1_000);
    private final RequestBudget budget = new RequestBudget(pool);

    @Test
    void admittedWritesThatHaveFilledTheShareRunOneAtATime() {
        RequestBudget.Charge first = budget.open("eve");
        RequestBudget.Charge second = budget.open("eve");
        first.takeOver(475);
        second.takeOver(475);

        assertThat(first.tryReserveCalls(501)).isFalse();
        assertThat(first.mayReserveCallsLater(501)).isFalse();
        assertThat(first.tryReserveCalls(500)).isTrue();
        assertThat(second.tryReserveCalls(100)).isFalse();
        assertThat(second.mayReserveCallsLater(100)).isTrue();
        first.releaseCalls();
        assertThat(second.tryReserveCalls(100)).isTrue();

        first.close();
        second.close();
        assertThat(pool.used()).isZero();
    }

    @Test
    void oneWriteContinuesEvenIfWaitingFramesHaveExceededTheOverdraft() {
        RequestBudget.Charge eve = budget.open("eve");
        RequestBudget.Charge bob = budget.open("bob");
        eve.takeOver(1_000);
        bob.takeOver(250);

        assertThat(eve.tryReserveCalls(50)).isTrue();
        assertThat(bob.tryReserveCalls(50)).isFalse();
        eve.releaseCalls();
        assertThat(bob.tryReserveCalls(50)).isTrue();
    }

    @Test
    void requestWaitsAtItsTenantsShareAndOthersStart() {
        RequestBudget.Charge first = admit("eve", 810);

        assertThat(budget.open("eve").tryStart(1)).isFalse();
        assertThat(budget.open("alice").tryStart(150)).isTrue();
        first.close();
        first.close();
        assertThat(first.tryAdd(1)).isFalse();
        assertThat(budget.usage().used()).isEqualTo(150);
    }

    @Test
    void smallRequestStartsWhileLargeOnesHaveFilledTheShare() {
        admit("eve", 900);
        RequestBudget.Charge small = budget.open("eve", 100);

        assertThat(small.tryStart(100)).isTrue();
        assertThat(small.tryAdd(1)).isFalse();
        assertThat(budget.usage().used()).isEqualTo(900);
    }

    @Test
    void floodOfSmallRequestsIsBoundedAndLeavesMemoryForOthers() {
        int started = 0;
        while (started < 1_000 && budget.open("eve", 20).tryStart(10)) {
            started++;
        }

        assertThat(started).isBetween(80, 100);
        assertThat(budget.open("alice", 20).tryStart(10)).isTrue();
    }

    @Test
    void smallRequestReleasesEverythingAfterItHasWaited() {
        try (RequestBudget.Charge fetch = budget.open("eve", 100)) {
            assertThat(fetch.tryStart(150)).isTrue();
            assertThat(fetch.tryWait(60)).isTrue();
            assertThat(pool.used()).isEqualTo(60);
            assertThat(budget.smallUsage().used()).isZero();
        }
        assertThat(pool.used()).isZero();
    }

    @Test
    void waitingFetchHoldsOnlyWhatItRetainsAndLeavesMemoryForWrites() {
        RequestBudget.Charge fetch = admit("eve", 100);
        assertThat(fetch.tryWait(810)).isTrue();
        RequestBudget.Charge next = admit("eve", 10);

        assertThat(next.tryWait(1)).isFalse();
        assertThat(budget.usage().used()).isEqualTo(10);
        assertThat(budget.open("eve").tryStart(180)).isTrue();
        fetch.close();
        assertThat(budget.waitingUsage().used()).isZero();
    }

    @Test
    void requestThatCanNeverFitIsNotRetriable() {
        assertThat(budget.open("eve").refusal(1_000)).isInstanceOf(RequestError.Overloaded.class);
        assertThat(budget.open("eve").refusal(1_001)).isInstanceOf(RequestError.InvalidRequest.class);
    }

    @Test
    void smallCallIsServedWhileLargeRequestsHaveUsedUpTheOverdraft() {
        budget.open(MemoryPool.EXEMPT).takeOver(1_100);

        budget.acquire(MemoryPool.EXEMPT, 50).close();
    }

    private RequestBudget.Charge admit(String account, long bytes) {
        RequestBudget.Charge charge = budget.open(account);
        charge.acquire(bytes);
        return charge;
    }
}
