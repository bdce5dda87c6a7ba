package io.millrace.controller.balance;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class BalancerInputTest {
    private final SimulatedLeaders cluster = new SimulatedLeaders(3, 6, 3);

    @Test
    void healthyPartitionsAreNeitherOfflineNorUnderReplicated() {
        BalancerInput input = cluster.balancerInput(id -> 0);

        assertThat(input.offlinePartitions()).isZero();
        assertThat(input.underReplicated()).isZero();
    }

    @Test
    void offlinePartitionIsAlsoUnderReplicated() {
        cluster.leaders.remove(cluster.partitions().get(0));
        BalancerInput input = cluster.balancerInput(id -> 0);

        assertThat(input.offlinePartitions()).isEqualTo(1);
        assertThat(input.underReplicated()).isEqualTo(1);
    }

    /**
     * A partition with one or two replicas elects no new leader when its leader dies, so no newer report replaces the
     * old one.
     */
    @Test
    void partitionsLedByAnUnreachableBrokerAreOffline() {
        BalancerInput all = cluster.balancerInput(id -> 0);
        TreeSet<Integer> others = new TreeSet<>(Set.of(2, 3));
        BalancerInput input = new BalancerInput(all.metadata(), others, Set.of(), all.reports(), all.nowMillis());

        int led = (int) all.leaders().values().stream()
                .filter(leader -> leader.broker() == 1)
                .count();
        assertThat(input.offlinePartitions()).isEqualTo(led).isPositive();
        assertThat(input.underReplicated()).isEqualTo(led);
    }
}
