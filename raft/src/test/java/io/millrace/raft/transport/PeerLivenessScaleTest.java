package io.millrace.raft.transport;

import static io.millrace.raft.transport.SimulatedPeers.DELAY_MILLIS_MAX;
import static io.millrace.raft.transport.SimulatedPeers.STEP_MILLIS;
import static io.millrace.raft.transport.SimulatedPeers.TIMEOUT_MILLIS;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.transport.SimulatedPeers.Broker;
import io.millrace.testing.Scale;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Counts the work of liveness as the cluster grows. {@code -Dsim.scale=100} goes up to 100 brokers in three racks. */
@Tag("slow")
class PeerLivenessScaleTest {
    private static final List<Integer> SIZES = Scale.CURRENT.isFull() ? List.of(25, 50, 100) : List.of(13, 25);
    private static final int PHASE_SECONDS = 3;

    /** The entries examined and the bytes received, per broker and second. */
    private record Work(long entries, long bytes) {}

    private record Result(int brokers, Work healthy, Work rackFallsSilent, Work rackStaysSilent) {}

    @Test
    void workOfABrokerIsLinearInTheBrokers() {
        for (Result result : SIZES.stream().map(PeerLivenessScaleTest::simulate).toList()) {
            for (Work steady : List.of(result.healthy, result.rackStaysSilent)) {
                assertThat(steady.entries / result.brokers).as("%s", result).isLessThan(30);
                assertThat(steady.bytes / result.brokers).as("%s", result).isLessThan(400);
            }
            // Each peer also sends its changed list of links a few times, which is quadratic but happens only once.
            assertThat(result.rackFallsSilent.entries / result.brokers)
                    .as("%s", result)
                    .isLessThan(250);
        }
    }

    private static Result simulate(int size) {
        SimulatedPeers peers = new SimulatedPeers(size, 1);
        peers.run(TIMEOUT_MILLIS);
        Work healthy = count(peers, () -> peers.run(PHASE_SECONDS * 1_000L));

        peers.brokers.stream().filter(broker -> broker.id % 3 == 2).forEach(broker -> broker.crash(false));
        List<Broker> rest = peers.running();
        BooleanSupplier seeOnlyEachOther =
                () -> rest.stream().allMatch(broker -> broker.routes.size() == rest.size() - 1);
        Work falling = count(peers, () -> {
            long millis = runUntil(peers, seeOnlyEachOther);
            System.out.println("scale: all of " + size + " brokers detect a silent rack in " + millis + " ms");
            assertThat(millis).isLessThanOrEqualTo(TIMEOUT_MILLIS + 3 * DELAY_MILLIS_MAX);
            peers.run(PHASE_SECONDS * 1_000L - millis);
        });
        Result result = new Result(size, healthy, falling, count(peers, () -> peers.run(PHASE_SECONDS * 1_000L)));
        System.out.println("scale: liveness per broker and second: " + result);

        peers.cut[0][1] = true;
        long millis = runUntil(peers, () -> {
            assertThat(seeOnlyEachOther.getAsBoolean()).isTrue();
            return rest.stream()
                    .limit(2)
                    .noneMatch(broker -> broker.routes.values().stream().allMatch(PeerRoute::isDirect));
        });
        System.out.println("scale: " + size + " brokers relay around a cut link in " + millis + " ms");
        return result;
    }

    private static long runUntil(SimulatedPeers peers, BooleanSupplier condition) {
        long millis = 0;
        for (; !condition.getAsBoolean(); millis += STEP_MILLIS) {
            assertThat(millis).isLessThan(PHASE_SECONDS * 1_000L);
            peers.run(STEP_MILLIS);
        }
        return millis;
    }

    private static Work count(SimulatedPeers peers, Runnable phase) {
        Work before = total(peers);
        phase.run();
        Work after = total(peers);
        int brokerSeconds = PHASE_SECONDS * peers.running().size();
        return new Work((after.entries - before.entries) / brokerSeconds, (after.bytes - before.bytes) / brokerSeconds);
    }

    private static Work total(SimulatedPeers peers) {
        return new Work(
                peers.brokers.stream()
                        .mapToLong(broker -> broker.liveness.entriesExamined())
                        .sum(),
                peers.brokers.stream()
                        .mapToLong(broker -> broker.heartbeatBytes)
                        .sum());
    }
}
