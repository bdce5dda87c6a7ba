package io.millrace.requests.health;

import static io.millrace.requests.health.CatchUpCheck.LEADERLESS_MILLIS;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.node.routing.Leader;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.routing.ReplicaId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/** Broker 1 starts with the partitions 0 and 1. */
class CatchUpCheckTest {
    private final Map<Integer, List<Integer>> inSync = new HashMap<>();
    private ClusterMetadata metadata = metadata(List.of(List.of(1, 2, 3), List.of(1, 2, 3), List.of(2, 3, 4)));
    private CatchUpCheck check = new CatchUpCheck(1, metadata, 0);
    private String metadataState = "RUNNING";
    private boolean isServing = true;

    @Test
    void eachReplicaMustBeInSyncOnceButNotAllAtTheSameTime() {
        inSync.putAll(Map.of(0, List.of(2, 3), 1, List.of(2, 3)));
        assertThat(pendingAt(10 * LEADERLESS_MILLIS, "RUNNING")).isEqualTo(2);

        inSync.put(0, List.of(2, 1, 3));
        assertThat(pendingAt(11 * LEADERLESS_MILLIS, "RUNNING")).isOne();

        inSync.putAll(Map.of(0, List.of(2, 3), 1, List.of(2, 1)));
        assertThat(pendingAt(12 * LEADERLESS_MILLIS, "PASSIVE")).isZero();
    }

    @Test
    void inSyncSetFromBeforeTheLossOfTheDiskDoesNotCount() {
        inSync.putAll(Map.of(0, List.of(2, 1, 3), 1, List.of(2, 1, 3)));

        assertThat(pendingAt(1, "RECOVERING")).isEqualTo(2);
        assertThat(pendingAt(2, "REBUILDING")).isEqualTo(2);
    }

    @Test
    void metadataReplicaMustHaveItsVote() {
        inSync.putAll(Map.of(0, List.of(1), 1, List.of(1)));
        metadataState = "REBUILDING";
        assertThat(pendingAt(10 * LEADERLESS_MILLIS, "RUNNING")).isOne();

        metadataState = "RUNNING";
        assertThat(pendingAt(11 * LEADERLESS_MILLIS, "RUNNING")).isZero();
    }

    @Test
    void offlinePartitionIsExcusedButAnElectionIsNot() {
        isServing = false;
        assertThat(pendingAt(LEADERLESS_MILLIS, "PASSIVE")).isEqualTo(2);
        isServing = true;
        inSync.put(0, List.of(2, 3));
        assertThat(pendingAt(2 * LEADERLESS_MILLIS - 1, "RUNNING")).isEqualTo(2);

        inSync.clear();
        assertThat(pendingAt(2 * LEADERLESS_MILLIS, "RUNNING")).isOne();
        assertThat(pendingAt(3 * LEADERLESS_MILLIS, "RUNNING")).isZero();
    }

    @Test
    void lostReplicaIsExcusedOnlyIfNoOtherCopyCanExist() {
        metadata = metadata(List.of(List.of(1), List.of(1, 2)));
        check = new CatchUpCheck(1, metadata, 0);

        assertThat(pendingAt(LEADERLESS_MILLIS, "FAILED")).isOne();
        assertThat(pendingAt(10 * LEADERLESS_MILLIS, "REBUILDING")).isOne();
    }

    @Test
    void laterPartitionsAndRemovedOnesDoNotCount() {
        metadata = metadata(List.of(List.of(2, 3, 4), List.of(1, 2, 3), List.of(1, 2, 3)));
        assertThat(pendingAt(1, "RUNNING")).isOne();

        metadata = ClusterMetadata.EMPTY;
        assertThat(pendingAt(2, "RUNNING")).isZero();
    }

    /** Runs one round, in which the replicas of the partitions report this state. */
    private int pendingAt(long nowMillis, String state) {
        for (ReplicaId id : check.candidates(
                metadata,
                key -> Optional.ofNullable(inSync.get(key.partition()))
                        .map(brokers -> new Leader(1, OptionalInt.of(brokers.get(0)), null, brokers)),
                isServing,
                nowMillis)) {
            check.onStatus(
                    id, PartitionStatus.notRunning(id, id.isMetadata() ? metadataState : state, null, 1), metadata);
        }
        return check.pendingCount();
    }

    private static ClusterMetadata metadata(List<List<Integer>> replicas) {
        var topics = new TreeMap<>(Map.of("orders", new TopicMetadata("orders", 5, new UUID(0, 5), 3, replicas)));
        return new ClusterMetadata(Optional.of("c"), 1, OptionalInt.of(1), new TreeMap<>(), new TreeSet<>(), topics, 9);
    }
}
