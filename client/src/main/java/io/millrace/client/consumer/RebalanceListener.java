package io.millrace.client.consumer;

import io.millrace.protocol.TopicPartition;
import java.util.Set;

/**
 * A listener for changes to a group member's assignment. It runs on the thread that polls or runs
 * {@link Consumer#forEach}.
 *
 * <p>Rebalancing is incremental. Retained partitions are not reported, and they pause only while the listener runs. A
 * {@code commitSync} in the listener blocks while a partition has no leader. A {@code commitAsync} does not block, and
 * still completes before the partitions are released.
 */
public interface RebalanceListener {
    /** A listener that does nothing. */
    RebalanceListener NONE = new RebalanceListener() {};

    /**
     * Called when partitions are added to the assignment. Consumption starts at the group's committed offsets, unless
     * this method seeks elsewhere.
     *
     * @param partitions the newly assigned partitions
     */
    default void onPartitionsAssigned(Set<TopicPartition> partitions) {}

    /**
     * Called before partitions are released to other members. All of their returned records have been handled, and no
     * more will be returned. Commit offsets here if auto-commit is disabled.
     *
     * @param partitions the revoked partitions
     */
    default void onPartitionsRevoked(Set<TopicPartition> partitions) {}

    /**
     * Called when partitions were reassigned without an orderly revocation, for example because the session expired.
     * Their offsets can no longer be committed.
     *
     * @param partitions the lost partitions
     */
    default void onPartitionsLost(Set<TopicPartition> partitions) {}
}
