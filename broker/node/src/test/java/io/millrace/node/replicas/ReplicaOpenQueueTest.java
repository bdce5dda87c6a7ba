package io.millrace.node.replicas;

import static io.millrace.node.replicas.ReplicaOpenQueue.OPENING_MAX;
import static io.millrace.node.replicas.ReplicaOpenQueue.OPENING_MILLIS_MAX;
import static io.millrace.node.replicas.ReplicaOpenQueue.OPENING_MIN;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.TopicName;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class ReplicaOpenQueueTest {

    private final ReplicaOpenQueue queue = new ReplicaOpenQueue();

    @BeforeEach
    void addReplicas() {
        IntStream.range(0, 3 * OPENING_MAX).forEach(partition -> queue.add(orders(partition)));
    }

    @Test
    void nextReplicaOpensWhenAnotherHasFoundItsLeader() {
        assertThat(opened(0)).hasSize(OPENING_MIN);
        assertThat(opened(1)).isEmpty();

        queue.onLeaderKnown(orders(7));

        assertThat(opened(2)).containsExactly(orders(OPENING_MIN));
    }

    @Test
    void replicasWithoutAMajorityDoNotBlockTheOthers() {
        assertThat(IntStream.range(0, 7)
                        .map(round -> opened(round * OPENING_MILLIS_MAX).size()))
                .containsExactly(16, 32, 64, 128, 256, 256, 16);
        assertThat(queue.isEmpty()).isTrue();
    }

    @Test
    void limitGrowsAsReplicasFindTheirLeaders() {
        opened(0).forEach(queue::onLeaderKnown);
        assertThat(opened(1)).hasSize(20);
    }

    @Test
    void coordinatorsAndNewTopicsOpenFirst() {
        ReplicaId fresh = new ReplicaId("zebra", 9, 0, 1);
        ReplicaId groups = new ReplicaId(TopicName.GROUPS, 2, 0, 1);
        queue.add(fresh);
        queue.add(groups);

        assertThat(opened(0)).startsWith(groups, fresh, orders(0));
    }

    @Test
    void replicaThatWasStartedOnDemandTakesNoPlace() {
        queue.onStarted(orders(0));

        assertThat(queue.isWaiting(orders(0))).isFalse();
        assertThat(opened(0)).hasSize(OPENING_MIN + 1);
    }

    @Test
    void replicaThatCannotBeOpenedYetKeepsItsTurn() {
        queue.openNext(0, replica -> false);

        assertThat(opened(0)).startsWith(orders(0));
    }

    @Test
    void replicaWhoseRequestWasDroppedIsOpenedAgain() {
        ReplicaOpenQueue single = new ReplicaOpenQueue();
        List<ReplicaId> requests = new ArrayList<>();
        single.add(orders(0));
        single.openNext(0, requests::add);
        assertThat(single.isEmpty()).isFalse();

        single.openNext(OPENING_MILLIS_MAX, requests::add);
        single.onStarted(orders(0));
        single.openNext(2 * OPENING_MILLIS_MAX, requests::add);

        assertThat(requests).containsExactly(orders(0), orders(0));
        assertThat(single.isEmpty()).isTrue();
    }

    @Test
    void largeRequestsPauseTheBackgroundWorkForALimitedTime() {
        queue.onTopicsChanged(ReplicaOpenQueue.BURST_TOPICS, 0);
        assertThat(queue.isPaused(0)).isFalse();

        opened(0);
        for (long now = 0; now < 2 * ReplicaOpenQueue.PAUSES_MILLIS_MAX; now += 100) {
            queue.onTopicsChanged(1, now);
            assertThat(queue.isPaused(now)).isEqualTo(now < ReplicaOpenQueue.PAUSES_MILLIS_MAX);
            assertThat(queue.isPaused(now + ReplicaOpenQueue.PAUSE_MILLIS)).isFalse();
        }
    }

    private List<ReplicaId> opened(long nowMillis) {
        List<ReplicaId> opened = new ArrayList<>();
        queue.openNext(nowMillis, opened::add);
        opened.forEach(queue::onStarted);
        return opened;
    }

    private static ReplicaId orders(int partition) {
        return new ReplicaId("orders", 5, partition, 1);
    }
}
