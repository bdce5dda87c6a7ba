package io.millrace.common.dispatch;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class FairQueueTest {
    private static final Tenant EVE = new Tenant("eve");
    private static final Tenant BOB = new Tenant("bob");

    @Test
    void eachTenantLeavesThreadsForTheNext() {
        FairQueue<Integer> queue = new FairQueue<>(8);
        List<Long> threads = new ArrayList<>();
        for (String name : List.of("a", "b", "c", "d", "e")) {
            IntStream.range(0, 100).forEach(i -> queue.add(new Tenant(name), i));
            long started = 0;
            while (queue.start() != null) {
                started++;
            }
            threads.add(started);
        }

        assertThat(threads).containsExactly(4L, 2L, 1L, 1L, 0L);
    }

    @Test
    void tenantsThatHaveGoneAreForgotten() {
        FairQueue<Integer> queue = new FairQueue<>(1);
        for (int i = 0; i < 1_000; i++) {
            for (Tenant tenant : List.of(BOB, new Tenant("temporary-" + i))) {
                queue.add(tenant, i);
                queue.finish(Objects.requireNonNull(queue.start()), 10);
            }
        }

        assertThat(queue.idleTenants()).isBetween(1, 3);
    }

    @Test
    void busyTenantsGetEqualTimeAndKeepTheirOrder() {
        FairQueue<Integer> queue = new FairQueue<>(1);
        for (int i = 0; i < 2_000; i++) {
            queue.add(EVE, i);
            queue.add(BOB, i);
        }
        Map<Tenant, Integer> finished = new HashMap<>();
        for (int i = 0; i < 1_010; i++) {
            var next = Objects.requireNonNull(queue.start());
            assertThat(finished.merge(next.tenant(), 1, Integer::sum)).isEqualTo(next.task() + 1);
            queue.finish(next, next.tenant().equals(EVE) ? 100 : 1);
        }

        assertThat(finished).containsEntry(EVE, 10).containsEntry(BOB, 1_000);
    }

    @Test
    void tenantsWithOneTaskAtATimeAreStillCharged() {
        FairQueue<Integer> queue = new FairQueue<>(1);
        IntStream.range(0, 50).forEach(i -> queue.add(new Tenant("connection " + i), 1_000));
        queue.add(BOB, 1);
        int turnsOfBob = 0;
        for (int i = 0; i < 1_000; i++) {
            var next = Objects.requireNonNull(queue.start());
            turnsOfBob += next.tenant().equals(BOB) ? 1 : 0;
            queue.finish(next, next.task());
            queue.add(next.tenant(), next.task());
        }

        assertThat(turnsOfBob).isEqualTo(950);
    }
}
