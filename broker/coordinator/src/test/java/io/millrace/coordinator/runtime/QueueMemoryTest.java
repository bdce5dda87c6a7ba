package io.millrace.coordinator.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.common.dispatch.Tenant;
import org.junit.jupiter.api.Test;

class QueueMemoryTest {
    private static final Tenant EVE = new Tenant("User:eve");
    private static final Tenant BOB = new Tenant("User:bob");
    private static final Tenant UNNAMED = new Tenant("");

    private final QueueMemory memory = new QueueMemory(1_000);

    @Test
    void resultAboveTheWholeLimitStopsOnlyItsTenant() {
        memory.add(EVE, 5_000);
        memory.add(BOB, 249);

        assertThat(memory.admits(EVE)).isFalse();
        assertThat(memory.admits(BOB)).isTrue();
        memory.add(BOB, 1);
        assertThat(memory.admits(BOB)).isFalse();

        memory.add(EVE, -5_000);
        memory.add(BOB, -250);
        assertThat(memory.capacities()).allMatch(capacity -> capacity.used() == 0);
    }

    @Test
    void markersAreAdmittedWhenPrincipalsHaveFilledTheQueues() {
        memory.add(EVE, 5_000);
        memory.add(BOB, 5_000);

        assertThat(memory.admits(UNNAMED)).isTrue();
    }

    @Test
    void clusterWithoutSecurityMayUseTheWholeLimit() {
        memory.add(UNNAMED, 999);
        assertThat(memory.admits(UNNAMED)).isTrue();

        memory.add(UNNAMED, 1);
        assertThat(memory.admits(UNNAMED)).isFalse();
    }

    @Test
    void deferredRequestsDoNotBlockTheCommandsThatCompleteThem() {
        assertThat(memory.tryAddWait(EVE, 250)).isTrue();
        assertThat(memory.tryAddWait(EVE, 1)).isFalse();
        assertThat(memory.tryAddWait(BOB, 125)).isTrue();

        assertThat(memory.admits(EVE)).isTrue();
        assertThat(memory.admits(BOB)).isTrue();
    }
}
