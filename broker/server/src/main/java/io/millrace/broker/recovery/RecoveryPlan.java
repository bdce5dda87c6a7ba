package io.millrace.broker.recovery;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.node.storage.ClusterIdentity;
import io.millrace.partition.routing.ReplicaId;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The changes of a recovery, for all survivors.
 *
 * @param metadataSource the only metadata voter of the new cluster
 * @param metadata the first metadata of the new cluster
 * @param term the term of all entries that the recovery writes
 * @param setAside the group names of the directories to move out of {@code replicas}, by broker id
 */
record RecoveryPlan(
        ClusterIdentity cluster,
        SurvivorReport metadataSource,
        ClusterMetadata metadata,
        long term,
        List<PartitionPlan> partitions,
        TransactionOutcomes transactions,
        Map<Integer, Set<String>> setAside) {

    enum Action {
        /** The survivors are a majority, so nothing changes. */
        KEEP,
        /** The partition has no majority, but was not chosen. */
        OFFLINE,
        /** The most recent surviving replica becomes the only voter. */
        RECOVER,
        /** No intact replica survives, so an empty one becomes the only voter. */
        EMPTY,
        /** A transaction coordinator starts empty, because stale state would reuse epochs and reverse outcomes. */
        RESET
    }

    /**
     * The plan for one partition.
     *
     * @param source the most recent replica, or the empty one to create
     * @param log the contents of {@code source} before the recovery
     */
    record PartitionPlan(Action action, ReplicaId source, OfflineLog.Summary log, int offsetGap) {
        boolean isForced() {
            return action == Action.RECOVER || action == Action.EMPTY || action == Action.RESET;
        }
    }

    long count(Action action) {
        return partitions.stream()
                .filter(partition -> partition.action() == action)
                .count();
    }
}
