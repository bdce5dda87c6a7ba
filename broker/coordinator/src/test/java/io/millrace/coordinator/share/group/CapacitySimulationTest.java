package io.millrace.coordinator.share.group;

import static io.millrace.coordinator.share.group.SimulatedQueues.check;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.controller.metadata.FeatureRange;
import io.millrace.coordinator.format.ShareCommand.Action;
import io.millrace.coordinator.share.group.SimulatedQueues.Job;
import io.millrace.coordinator.share.group.SimulatedQueues.Queue;
import io.millrace.coordinator.share.protocol.Lease;
import io.millrace.coordinator.share.protocol.ShareLimits;
import io.millrace.testing.Scale;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Checks that one queue cannot take another's capacity. Queues of all kinds fill a small pool, while their workers come
 * and go and their coordinators fail over. A new queue must then get its share, and all jobs must finish in order.
 */
class CapacitySimulationTest {
    private static final ShareLimits LIMITS = new ShareLimits(10, 10, 3_600, 4_000, 20, 200, 400, 4 << 20);
    private static final int NEIGHBORS = 5;
    private static final int JOBS = 2_000;

    /** The pool holds about 4,500 messages. This is less than half of an equal share. */
    private static final int IN_FLIGHT = 300;

    @Test
    @Tag("seeds")
    void newQueueGetsItsShareAndNoJobIsLostRepeatedOrReordered() {
        for (int seed : Scale.CURRENT.seeds(100)) {
            assertThatCode(() -> run(seed, FeatureRange.RELEASE_5_LEVEL))
                    .as("seed %d", seed)
                    .doesNotThrowAnyException();
        }
    }

    /** Below the feature level, no group gives memory back. */
    @Test
    @Tag("mutants")
    void groupsThatKeepTheirMemoryAreCaught() {
        assertThatThrownBy(() -> IntStream.range(0, 20).forEach(seed -> run(seed, FeatureRange.RELEASE_5_LEVEL - 1)))
                .isInstanceOf(SimulatedQueues.Violation.class)
                .hasMessageContaining("jobs in flight");
    }

    /** A queue whose workers hold some jobs for a while, release a few, and stop at a random time or never. */
    private static final class Neighbor {
        final Queue queue;
        final List<Lease> held = new ArrayList<>();
        final int stopsAtSecond;

        Neighbor(SimulatedQueues broker, Random random) {
            int tenants = List.of(1, 20, JOBS).get(random.nextInt(3));
            int keys = List.of(3, 60, JOBS).get(random.nextInt(3));
            this.stopsAtSecond = random.nextBoolean() ? random.nextInt(40) : Integer.MAX_VALUE;
            this.queue = broker.create(
                    1 + random.nextInt(3),
                    "ordering=" + (random.nextBoolean() ? "key" : "none"),
                    "priority=" + (random.nextInt(4) == 0 ? "level" : ""),
                    "fairness.key=" + (tenants > 1 ? "tenant" : ""),
                    "max.retries=unlimited",
                    "retry.backoff.ms=" + 5_000 * random.nextInt(2));
            queue.produce(
                    JOBS, n -> new Job(random.nextInt(3), "t" + random.nextInt(tenants), 1 + random.nextInt(keys)));
        }

        void work(int second, Random random) {
            if (second <= stopsAtSecond) {
                if (random.nextInt(8) == 0) {
                    queue.settle(held, Action.RELEASE);
                } else {
                    queue.acknowledge(held);
                }
                held.clear();
                held.addAll(queue.receive(random.nextInt(10) == 0 ? 80 : 5));
            }
        }
    }

    private static void run(int seed, int featureLevel) {
        Random random = new Random(seed);
        SimulatedQueues broker = new SimulatedQueues(LIMITS, 1 + random.nextInt(3));
        broker.setFeatureLevel(featureLevel);
        List<Neighbor> neighbors = IntStream.range(0, NEIGHBORS)
                .mapToObj(i -> new Neighbor(broker, random))
                .toList();
        Queue newcomer = broker.create(1, "ordering=key").produce(JOBS, n -> Job.withKey(n < JOBS / 2 ? 1 : n));
        List<Lease> held = new ArrayList<>();
        int arrivalSecond = 5 + random.nextInt(40);
        for (int second = 0; held.size() < IN_FLIGHT; second++) {
            check(second < arrivalSecond + 60, "the new queue has only " + held.size() + " jobs in flight");
            for (Neighbor neighbor : neighbors) {
                neighbor.work(second, random);
            }
            if (second >= arrivalSecond) {
                held.addAll(newcomer.hold(IN_FLIGHT - held.size()));
            }
            if (random.nextInt(25) == 0) {
                failOver(broker, random);
            }
            broker.pass(1);
        }
        failOver(broker, random);
        for (Neighbor neighbor : neighbors) {
            check(neighbor.queue.reportedBacklog() == neighbor.queue.unfinished(), "a backlog is wrong");
            neighbor.queue.acknowledge(neighbor.held);
        }
        neighbors.forEach(neighbor -> neighbor.queue.drain(100));
    }

    private static void failOver(SimulatedQueues broker, Random random) {
        var coordinator = broker.coordinators.get(random.nextInt(broker.coordinators.size()));
        if (random.nextBoolean()) {
            coordinator.compact();
        }
        coordinator.failOver();
    }
}
