package io.millrace.node.cluster.progress;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.transport.PeerHealth.Status;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Three brokers that run the rules in virtual time. Each sees the others as they were one step earlier. */
class WithdrawalRulesTest {
    private static final long TIMEOUT_MILLIS = 5_000;
    private static final long STEP_MILLIS = 200;
    private static final Set<Integer> ALL = Set.of(0, 1, 2);

    private final List<WithdrawalRules> brokers =
            Stream.generate(() -> new WithdrawalRules(TIMEOUT_MILLIS)).limit(3).toList();
    private final boolean[] hangs = new boolean[3];
    private final boolean[] down = new boolean[3];
    private final long[] delayMillis = new long[3];
    private final long[] metadataIndex = {10, 10, 10};
    private final List<Integer> withdrawals = new ArrayList<>();
    private long nowMillis;

    private void run(long millis) {
        for (long end = nowMillis + millis; nowMillis < end; nowMillis += STEP_MILLIS) {
            List<Status> before = statuses();
            for (int id : ALL) {
                Map<Integer, Long> healthy = new HashMap<>();
                ALL.stream()
                        .filter(other -> other != id && !down[other] && before.get(other) == Status.HEALTHY)
                        .forEach(other -> healthy.put(other, metadataIndex[other]));
                delayMillis[id] = hangs[id] ? delayMillis[id] + STEP_MILLIS : 0;
                boolean served = brokers.get(id).mayServe();
                brokers.get(id)
                        .step(
                                nowMillis,
                                new WithdrawalRules.Observation(delayMillis[id], metadataIndex[id], healthy, ALL, ALL));
                if (served && !brokers.get(id).mayServe()) {
                    withdrawals.add(id);
                }
            }
        }
    }

    private List<Status> statuses() {
        return brokers.stream().map(WithdrawalRules::status).toList();
    }

    @Test
    void brokerWithdrawsAfterTheTimeoutAndServesAgainOnceItHasCaughtUp() {
        hangs[0] = true;
        run(TIMEOUT_MILLIS - STEP_MILLIS);
        assertThat(withdrawals).isEmpty();
        run(STEP_MILLIS);
        assertThat(statuses()).containsExactly(Status.WITHDRAWN, Status.HEALTHY, Status.HEALTHY);

        metadataIndex[1] = metadataIndex[2] = 80;
        run(90_000);
        hangs[0] = false;
        run(TIMEOUT_MILLIS + 1_000);
        assertThat(statuses()).containsOnly(Status.HEALTHY);
        assertThat(brokers.get(0).mayServe())
                .as("it lacks the deletion of a user")
                .isFalse();

        metadataIndex[0] = 80;
        run(STEP_MILLIS);
        assertThat(brokers.get(0).mayServe()).isTrue();
    }

    @Test
    void pauseOfAllDisksMakesNoBrokerWithdraw() {
        Random random = new Random(1);
        for (int round = 0; round < 200; round++) {
            for (boolean hang : new boolean[] {true, false}) {
                for (int i = 0; i < 3; i++) {
                    hangs[(round + i) % 3] = hang;
                    run(random.nextInt(3) * STEP_MILLIS);
                }
                run(2_000 + random.nextInt(100) * STEP_MILLIS);
            }
        }
        assertThat(withdrawals).as("seed 1").isEmpty();
    }

    @Test
    void twoOfThreeBrokersAreNeverWithdrawnTogether() {
        Random random = new Random(2);
        for (int step = 0; step < 50_000; step++) {
            hangs[random.nextInt(3)] ^= random.nextInt(15) == 0;
            run(STEP_MILLIS);
            assertThat(statuses().stream().filter(Status.WITHDRAWN::equals)).hasSizeLessThan(2);
        }
        assertThat(withdrawals).isNotEmpty();
    }

    @Test
    void brokerThatTheMajorityNeedsOnlyReportsItsStallAndReturnsAtOnce() {
        down[2] = true;
        hangs[0] = true;
        run(60_000);
        assertThat(brokers.get(0).status()).isEqualTo(Status.STALLED);

        down[2] = false;
        run(2_000);
        assertThat(withdrawals).containsExactly(0);

        down[1] = true;
        hangs[0] = false;
        run(STEP_MILLIS);
        assertThat(brokers.get(0).mayServe()).isTrue();
    }

    @Test
    void diskThatKeepsHangingIsTrustedLaterEachTime() {
        for (int round = 0; round < 100; round++) {
            hangs[0] = true;
            run(6_000);
            hangs[0] = false;
            run(15_000);
        }
        assertThat(withdrawals).hasSize(3);
    }

    @Test
    void brokerIsStaleOnlyIfAMajorityIsAheadAndItDoesNotAdvance() {
        metadataIndex[1] = 11; // The majority was lost before the others learned of the commit.
        run(60_000);
        metadataIndex[1] = metadataIndex[2] = 1_000;
        for (int i = 0; i < 20; i++) {
            metadataIndex[0]++;
            run(TIMEOUT_MILLIS / 2);
        }
        assertThat(withdrawals).isEmpty();

        run(TIMEOUT_MILLIS);
        metadataIndex[0]++;
        run(1_000);
        assertThat(statuses()).containsExactly(Status.STALE, Status.HEALTHY, Status.HEALTHY);

        Arrays.fill(metadataIndex, 1_000);
        run(STEP_MILLIS);
        assertThat(brokers).allMatch(WithdrawalRules::mayServe);
    }
}
