package io.millrace.client.admin;

import io.millrace.protocol.TopicPartition;
import java.util.List;

/**
 * A partition reassignment in progress. Immutable.
 *
 * @param partition the topic and partition
 * @param replicas the ids of the brokers that currently host the partition
 * @param targetReplicas the ids of the target brokers, with the preferred leader first
 * @param cause what started the reassignment
 * @param blockedReason a human-readable reason why the reassignment is not progressing; empty if no obstacle is known
 */
public record PartitionReassignment(
        TopicPartition partition,
        List<Integer> replicas,
        List<Integer> targetReplicas,
        Cause cause,
        String blockedReason) {
    /**
     * Creates a reassignment from copies of the given lists.
     *
     * @param partition the topic and partition
     * @param replicas the ids of the brokers that currently host the partition
     * @param targetReplicas the ids of the target brokers, with the preferred leader first
     * @param cause what started the reassignment
     * @param blockedReason a human-readable reason why the reassignment is not progressing
     */
    public PartitionReassignment {
        replicas = List.copyOf(replicas);
        targetReplicas = List.copyOf(targetReplicas);
    }

    /** What started a reassignment. */
    public enum Cause {
        /** An operator requested it. */
        REQUESTED,
        /** One of the partition's brokers is being drained. */
        DRAIN,
        /** One of the partition's brokers has been down for too long. */
        BROKER_LOST,
        /** The load on the brokers was uneven. */
        BALANCE,
        /** An internal topic had fewer than three replicas or a majority in one rack, and the cluster has grown. */
        CLUSTER_GROWTH,
        /** A cause that this client does not know. */
        OTHER
    }
}
