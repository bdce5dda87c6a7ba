package io.millrace.raft.transport;

import static io.millrace.raft.transport.SimulatedPeers.DELAY_MILLIS_MAX;
import static io.millrace.raft.transport.SimulatedPeers.TICK_MILLIS;
import static io.millrace.raft.transport.SimulatedPeers.TIMEOUT_MILLIS;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.transport.SimulatedPeers.Broker;
import io.millrace.testing.Scale;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Seeded simulations of three and five brokers. Repeat one seed with {@code -Dsim.seed}. */
@Tag("seeds")
class PeerLivenessSimulationTest {
    /** Long enough to replace a silent connection and to choose the routes afterwards. */
    private static final int SETTLE_MILLIS = 5 * TIMEOUT_MILLIS;

    @Test
    void routesConvergeToTheConnectedComponentsAfterFaultsAreFrozen() {
        forEachSeed(peers -> {
            for (int faults = peers.random.nextInt(40); faults >= 0; faults--) {
                injectFault(peers);
                peers.run(peers.random.nextInt(peers.random.nextBoolean() ? TICK_MILLIS : TIMEOUT_MILLIS));
            }
            assertConverges(peers);
        });
    }

    @Test
    void chainOfLinksConnectsAllBrokers() {
        forEachSeed(peers -> {
            peers.brokers.forEach(from -> peers.brokers.forEach(to -> peers.cut[from.id][to.id] = to.id > from.id + 1));
            assertConverges(peers);
        });
    }

    @Test
    void oneCutOrFlappingLinkMakesNoBrokerUnreachable() {
        forEachSeed(peers -> {
            int size = peers.brokers.size();
            int one = peers.any().id;
            int other = (one + 1 + peers.random.nextInt(size - 1)) % size;
            for (int flaps = 0; flaps < 10; flaps++) {
                peers.cut[one][other] = peers.random.nextBoolean();
                peers.cut[other][one] = peers.random.nextBoolean();
                peers.run(
                        peers.random.nextInt(3 * TIMEOUT_MILLIS),
                        () -> peers.brokers.forEach(
                                broker -> assertThat(broker.routes).hasSize(size - 1)));
            }
        });
    }

    @Test
    void crashIsSeenAtOnceOrAfterTheTimeoutAndIsFinal() {
        forEachSeed(peers -> {
            Broker victim = peers.any();
            boolean closesConnections = peers.random.nextBoolean();
            victim.crash(closesConnections);
            peers.run(DELAY_MILLIS_MAX + (closesConnections ? 0 : TIMEOUT_MILLIS + TICK_MILLIS));
            peers.run(
                    SETTLE_MILLIS,
                    () -> peers.running()
                            .forEach(broker -> assertThat(broker.routes)
                                    .doesNotContainKey(victim.id)
                                    .hasSize(peers.brokers.size() - 2)));
        });
    }

    @Test
    void brokerThatMissesACrashDoesNotReviveTheVictim() {
        forEachSeed(peers -> {
            peers.cut[0][1] = true;
            peers.brokers.get(0).crash(true);
            peers.run(DELAY_MILLIS_MAX + 1);
            peers.run(
                    TIMEOUT_MILLIS,
                    () -> assertThat(peers.brokers.get(2).routes).doesNotContainKey(0));
        });
    }

    @Test
    void pauseShorterThanTheTimeoutChangesNoEpoch() {
        forEachSeed(peers -> {
            var before = routesOf(peers);
            Broker victim = peers.any();
            victim.paused = true;
            peers.run(peers.random.nextInt(TIMEOUT_MILLIS - 4 * TICK_MILLIS)); // Ping intervals add to the silence.
            victim.paused = false;
            peers.run(TIMEOUT_MILLIS);
            assertThat(routesOf(peers)).isEqualTo(before);
        });
    }

    private static void injectFault(SimulatedPeers peers) {
        Broker one = peers.any();
        Broker other = peers.any();
        switch (peers.random.nextInt(12)) {
            case 0 -> one.crash(peers.random.nextBoolean());
            case 1, 2 -> one.restart();
            case 3 -> one.paused = true;
            case 4 -> peers.brokers.forEach(broker -> broker.paused = false);
            case 5, 6, 7 -> peers.cut[one.id][other.id] = true;
            default -> {
                peers.cut[one.id][other.id] = peers.random.nextBoolean();
                peers.cut[other.id][one.id] = peers.cut[one.id][other.id];
            }
        }
    }

    private static void assertConverges(SimulatedPeers peers) {
        peers.run(SETTLE_MILLIS);
        for (Broker from : peers.running()) {
            Set<PeerId> component = new HashSet<>();
            collectComponent(peers, from, component);
            component.remove(from.self);
            assertThat(from.routes.values())
                    .as("the routes of broker %s", from.id)
                    .extracting(PeerRoute::peer)
                    .containsExactlyInAnyOrderElementsOf(component);
            component.forEach(to -> assertFrameArrives(peers, from, to.brokerId()));
        }
        var settled = routesOf(peers);
        peers.run(SETTLE_MILLIS, () -> assertThat(routesOf(peers)).isEqualTo(settled));
    }

    private static void assertFrameArrives(SimulatedPeers peers, Broker from, int to) {
        Broker at = from;
        for (int relays = 0; at.id != to; relays++) {
            assertThat(relays).isLessThanOrEqualTo(PeerLiveness.RELAYS_MAX);
            Broker next =
                    peers.brokers.get(Objects.requireNonNull(at.routes.get(to)).via());
            assertThat(isLinked(peers, at, next))
                    .as("the link from %s to %s works", at.id, next.id)
                    .isTrue();
            at = next;
        }
    }

    private static void collectComponent(SimulatedPeers peers, Broker from, Set<PeerId> component) {
        if (component.add(from.self)) {
            peers.brokers.stream()
                    .filter(to -> isLinked(peers, from, to))
                    .forEach(to -> collectComponent(peers, to, component));
        }
    }

    private static boolean isLinked(SimulatedPeers peers, Broker from, Broker to) {
        return to.isRunning() && !peers.cut[from.id][to.id] && !peers.cut[to.id][from.id];
    }

    private static List<Map<Integer, PeerRoute>> routesOf(SimulatedPeers peers) {
        return peers.running().stream().map(broker -> broker.routes).toList();
    }

    private static void forEachSeed(Consumer<SimulatedPeers> scenario) {
        for (int seed : Scale.CURRENT.seeds(200)) {
            for (int size : List.of(3, 5)) {
                SimulatedPeers peers = new SimulatedPeers(size, seed);
                try {
                    peers.run(TIMEOUT_MILLIS + peers.random.nextLong(TIMEOUT_MILLIS));
                    scenario.accept(peers);
                } catch (AssertionError | RuntimeException e) {
                    throw new AssertionError("seed " + seed + " with " + size + " brokers", e);
                }
            }
        }
    }
}
