package io.millrace.controller;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.ScaleSimulation.Counts;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.testing.Scale;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests the controller's targets for large clusters on a {@link ScaleSimulation}. With {@code -Dsim.scale=100} it has
 * 100 brokers in three racks and 100,000 partitions. CPU times are printed, but never asserted.
 */
class ControllerScaleTest {
    private static final boolean FULL = Scale.CURRENT.isFull();
    private static final int BROKERS = FULL ? 100 : 12;
    private static final int TOPICS = FULL ? 100 : 10;
    private static final int PARTITIONS_PER_TOPIC = FULL ? 1_000 : 240;
    private static final int BALANCED_SECONDS_MAX = 120;

    /** The scenarios share one cluster, because creating a large one is expensive. */
    @Test
    @Timeout(value = 30, unit = TimeUnit.MINUTES)
    @Tag("slow")
    void largeClusterMeetsItsTargets() {
        ScaleSimulation cluster = new ScaleSimulation(BROKERS);
        placementIsEvenAndSpreadOverRacks(cluster);
        idleWorkDoesNotDependOnThePartitions(cluster);
        cluster.previewRebalance();
        print(cluster, "dry run of a replica rebalance");
        leadersReturnWithTheirRack(cluster);
        drainIsLimitedByBandwidth(cluster);
        balancingContinuesWhileABrokerStaysDown(cluster);
    }

    private static void placementIsEvenAndSpreadOverRacks(ScaleSimulation cluster) {
        cluster.createTopics(TOPICS, PARTITIONS_PER_TOPIC);
        int[] replicas = new int[BROKERS + 1];
        cluster.metadata
                .topics()
                .values()
                .forEach(topic -> topic.partitions().forEach(ids -> {
                    assertThat(ids.stream()
                                    .map(ScaleSimulation::rackOf)
                                    .distinct()
                                    .count())
                            .isEqualTo(3);
                    ids.forEach(id -> replicas[id]++);
                }));
        var range = Arrays.stream(replicas).skip(1).summaryStatistics();
        print(
                cluster,
                TOPICS * PARTITIONS_PER_TOPIC + " partitions on " + BROKERS + " brokers: " + range.getMin() + " to "
                        + range.getMax() + " replicas each");
        assertThat(range.getMax()).isLessThan(range.getMin() * 105 / 100);
        assertThat(cluster.leaderImbalance()).isLessThan(0.01);
    }

    /** Work is counted in allocated bytes, which reveals a scan without a counter in the code under test. */
    private static void idleWorkDoesNotDependOnThePartitions(ScaleSimulation cluster) {
        ScaleSimulation nearlyEmpty = new ScaleSimulation(BROKERS);
        nearlyEmpty.createTopics(1, BROKERS);
        long baseline = idleBytes(nearlyEmpty, BROKERS);
        assertThat(idleBytes(cluster, TOPICS * PARTITIONS_PER_TOPIC)).isLessThan(baseline * 3 / 2);
    }

    private static long idleBytes(ScaleSimulation cluster, int partitions) {
        cluster.run(600);
        cluster.takeCounts();
        cluster.run(600);
        Counts counts = print(cluster, "600 s without changes, " + partitions + " partitions");
        assertThat(counts.reportedPartitions).isZero();
        assertThat(counts.transfers).isZero();
        return counts.allocatedBytes;
    }

    private static void leadersReturnWithTheirRack(ScaleSimulation cluster) {
        List<Integer> rack = IntStream.rangeClosed(1, BROKERS)
                .filter(id -> ScaleSimulation.rackOf(id) == 0)
                .boxed()
                .toList();
        cluster.stop(rack);
        cluster.run(120);
        print(cluster, "a rack is down for 120 s");
        cluster.start(rack);
        Counts counts = print(cluster, "the rack returns: leaders within 5% after " + awaitBalanced(cluster) + " s");
        assertThat(counts.transfersPerBrokerMax).isEqualTo(4);
        assertThat(counts.logLines).isLessThan(40);
        cluster.run(900);
        assertThat(print(cluster, "the next 900 s").transfers).isLessThan(counts.transfers / 10);
    }

    private static void drainIsLimitedByBandwidth(ScaleSimulation cluster) {
        int replicas = cluster.metadata.replicasOn(5);
        // Only the other brokers of its rack can receive the replicas.
        int boundSeconds = copySeconds(replicas) / (BROKERS / 3 - 1);
        cluster.drain(5);
        int seconds = cluster.runUntil(boundSeconds * 3 / 2, () -> cluster.metadata.replicasOn(5) == 0);
        print(
                cluster,
                "drain of " + replicas + " replicas: " + seconds + " s, bandwidth allows " + boundSeconds + " s");
    }

    private static void balancingContinuesWhileABrokerStaysDown(ScaleSimulation cluster) {
        cluster.run(600);
        cluster.takeCounts();
        cluster.stop(List.of(4, 7));
        cluster.run(20);
        cluster.start(List.of(7));
        cluster.run(29);
        assertThat(cluster.takeCounts().transfers)
                .as("transfers while brokers come and go")
                .isZero();
        int seconds = 29 + awaitBalanced(cluster);
        print(cluster, "one broker stays down, another restarts: leaders within 5% after " + seconds + " s");

        cluster.growTo(BROKERS + 1);
        cluster.run(70);
        cluster.rebalanceReplicas();
        cluster.run(120);
        int received = cluster.metadata.replicasOn(BROKERS + 1);
        print(cluster, "one broker stays down, a new one gets " + received + " replicas in 120 s");
        assertThat(copySeconds(received)).isGreaterThan(100);
    }

    @Test
    void planGivesUpOnABrokerWhoseTransfersFail() {
        ScaleSimulation cluster = startOfALongPlan();
        cluster.stuck.add(2);
        cluster.runUntil(30, () -> !cluster.isTransferring());
        assertThat(cluster.takeCounts().transfers).isLessThan(12);
    }

    @Test
    void planIsCancelledWhenABrokerJoins() {
        ScaleSimulation cluster = startOfALongPlan();
        cluster.growTo(4);
        cluster.runUntil(11, () -> !cluster.isTransferring());
        assertThat(cluster.takeCounts().transfers).isLessThan(300);
    }

    private static ScaleSimulation startOfALongPlan() {
        ScaleSimulation cluster = new ScaleSimulation(3);
        cluster.createTopics(1, 1_200);
        cluster.stop(List.of(2));
        cluster.start(List.of(2));
        cluster.runUntil(60, cluster::isTransferring);
        return cluster;
    }

    private static int copySeconds(int replicas) {
        return (int) (replicas
                * ScaleSimulation.PARTITION_BYTES
                / ControllerSettings.DEFAULT.reassignments().throttleBytesPerSecond());
    }

    private static int awaitBalanced(ScaleSimulation cluster) {
        return cluster.runUntil(
                BALANCED_SECONDS_MAX, () -> !cluster.isTransferring() && cluster.leaderImbalance() <= 0.05);
    }

    private static Counts print(ScaleSimulation cluster, String result) {
        Counts counts = cluster.takeCounts();
        System.out.printf(
                "scale: %s; %d transfers, %d copies (%d at once); controller: %d KiB allocated, %d ms CPU, longest step %d ms%n",
                result,
                counts.transfers,
                counts.copies,
                counts.concurrentCopiesMax,
                counts.allocatedBytes >> 10,
                counts.cpuNanos / 1_000_000,
                counts.stepNanosMax / 1_000_000);
        return counts;
    }
}
