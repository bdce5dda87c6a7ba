package io.millrace.controller.balance;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class SituationTest {
    private final SimulatedLeaders cluster = new SimulatedLeaders(3, 6, 3);

    @Test
    void healthyPartitionsAreNeitherOfflineNorUnderReplicated() {
        Situation situation = cluster.situation(id -> 0);

        assertThat(situation.offlinePartitions()).isZero();
        assertThat(situation.underReplicated()).isZero();
    }

    @Test
    void offlinePartitionIsAlsoUnderReplicated() {
        cluster.leaders.remove(cluster.partitions().get(0));
        Situation situation = cluster.situation(id -> 0);

        assertThat(situation.offlinePartitions()).isEqualTo(1);
        assertThat(situation.underReplicated()).isEqualTo(1);
    }

    /**
     * A partition with one or two replicas elects no new leader when its leader dies, so no newer report replaces the
     * old one.
     */
    @Test
    void partitionsLedByAnUnreachableBrokerAreOffline() {
        Situation all = cluster.situation(id -> 0);
        TreeSet<Integer> others = new TreeSet<>(Set.of(2, 3));
        Situation situation = new Situation(all.metadata(), others, Set.of(), all.reports(), all.nowMillis());

        int led = (int) all.led().values().stream()
                .filter(leader -> leader.broker() == 1)
                .count();
        assertThat(situation.offlinePartitions()).isEqualTo(led).isPositive();
        assertThat(situation.underReplicated()).isEqualTo(led);
    }
}
