package io.millrace.node.cluster.controller;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.balance.ClusterLoad;
import io.millrace.controller.balance.LoadUpdate;
import io.millrace.controller.balance.PartitionLoad;
import io.millrace.controller.balance.ReportedLoad;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.metrics.LoadMeter;
import io.millrace.partition.routing.ReplicaId;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the path from a broker's counters to the controller's record of its load. */
class LoadRatesTest {
    private static final ReplicaId BUSY = new ReplicaId("orders", 7, 0, 1);

    private final LedPartitions led = new LedPartitions();
    private final LoadMeter meter = new LoadMeter();
    private final ReportedLoad reported = new ReportedLoad(1, 41);
    private final LoadRates rates = new LoadRates(reported);
    private final ClusterLoad controller = new ClusterLoad();
    private long nowNanos;

    @BeforeEach
    void leadTwoPartitions() {
        led.add(BUSY, meter);
        led.add(new ReplicaId("orders", 7, 1, 1), new LoadMeter());
        assertThat(controller.apply(sample(), 0)).isFalse();
        assertThat(controller.apply(reported.nextUpdate(true, false), 0)).isTrue();
    }

    private LoadUpdate sample() {
        nowNanos += 5_000_000_000L;
        rates.sample(led, nowNanos);
        return reported.nextUpdate(false, false);
    }

    private List<PartitionLoad> report() {
        assertThat(controller.apply(sample(), 0)).isTrue();
        return controller
                .reports()
                .firstEntry()
                .getValue()
                .load()
                .topics()
                .get(0)
                .partitions();
    }

    @Test
    void steadyTrafficIsReportedOnceAndFallsToZeroAfterItEnds() {
        long version = controller.version();
        for (int i = 0; i < 30; i++) {
            meter.produced(5_000_000 + i % 2 * 100_000);
            assertThat(report()).extracting(PartitionLoad::bytesInPerSecond).containsExactly(1_000_000L, 0L);
        }
        assertThat(controller.version()).isEqualTo(version + 1);
        for (int i = 0; i < 120; i++) {
            assertThat(report()).hasSize(2);
        }
        assertThat(report()).extracting(PartitionLoad::bytesInPerSecond).containsOnly(0L);
        assertThat(sample().changed().topics()).isEmpty();
    }

    @Test
    void idlePartitionReportsALaggingReplicaAndTheEndOfItsLeadership() {
        meter.setLaggingMembers(1);
        assertThat(report()).extracting(PartitionLoad::laggingReplicas).containsExactly(1, 0);
        led.remove(BUSY, led.find(BUSY).orElseThrow());
        assertThat(report()).extracting(PartitionLoad::partition).containsExactly(1);
    }

    @Test
    void completeUpdateRepairsALostOne() {
        led.remove(BUSY, led.find(BUSY).orElseThrow());
        assertThat(sample().removed()).hasSize(1);
        assertThat(controller.apply(sample(), 0)).isFalse();
        assertThat(controller.apply(reported.nextUpdate(true, false), 0)).isTrue();
        assertThat(report()).hasSize(1);
    }
}
