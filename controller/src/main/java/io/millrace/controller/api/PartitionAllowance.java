package io.millrace.controller.api;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.TopicMetadata;
import java.util.Optional;

/**
 * The most partitions that a principal may have after a request. The controller checks it, because concurrent requests
 * could each pass the check on their broker.
 *
 * @param owner the principal that the topic will count for; empty for a super user, and without security
 * @param assigned whether an administrator has named the owner. Otherwise a topic that has an owner keeps it.
 */
public record PartitionAllowance(String owner, long partitionsMax, boolean assigned) {
    public static final PartitionAllowance UNLIMITED = new PartitionAllowance("", Long.MAX_VALUE);

    /** The heap of a replica that is not running, with its part of the metadata. */
    public static final long HEAP_BYTES_PER_PASSIVE_REPLICA = 3 << 10;

    /** The number of replicas that count as one partition. */
    public static final int REPLICATION_FACTOR = 3;

    private static final int HEAP_BYTES_PER_SETTING = 128;

    /**
     * Returns how many partitions a topic counts as. Long settings or many replicas raise this above its partition
     * count.
     */
    public static long weightOf(TopicMetadata topic) {
        int factor = Math.max(REPLICATION_FACTOR, topic.replicationFactor());
        return (long) topic.partitionCount() * factor / REPLICATION_FACTOR
                + settingsBytesOf(topic) / HEAP_BYTES_PER_PASSIVE_REPLICA;
    }

    /** Returns the heap that a topic's settings take on each broker, including their copy in a metadata snapshot. */
    public static long settingsBytesOf(TopicMetadata topic) {
        return topic.settings().values().stream()
                .mapToLong(value -> HEAP_BYTES_PER_SETTING + 4L * value.length())
                .sum();
    }

    /**
     * Returns why a command must not create or change a topic, or empty if the topic does not grow beyond the limit.
     */
    public Optional<String> validate(String topic, MetadataCommand command, ClusterMetadata metadata) {
        if (equals(UNLIMITED)) {
            return Optional.empty();
        }
        ClusterMetadata next =
                metadata.apply(metadata.appliedIndex() + 1, command).next();
        long before = metadata.topic(topic).map(PartitionAllowance::weightOf).orElse(0L);
        long after = next.topic(topic).map(PartitionAllowance::weightOf).orElse(0L);
        return after <= before || after <= remainingFor(topic, metadata)
                ? Optional.empty()
                : Optional.of("with its settings and replicas, topic " + topic + " would count as " + after
                        + " partitions, but " + (owner.isEmpty() ? "the cluster" : owner) + " may have only "
                        + remainingFor(topic, metadata)
                        + " more. Shorten its settings, delete topics, or give the brokers more heap");
    }

    public PartitionAllowance(String owner, long partitionsMax) {
        this(owner, partitionsMax, false);
    }

    /** Returns the allowance of an administrator that gives a topic to a principal, even above that one's share. */
    public static PartitionAllowance assignedTo(String owner) {
        return new PartitionAllowance(owner, Long.MAX_VALUE, true);
    }

    /** Returns the owner that a change gives to a topic, or an empty string if the topic keeps its owner. */
    public String newOwnerOf(TopicMetadata topic, boolean expands) {
        boolean applies = assigned || (expands && topic.owner().isEmpty());
        return applies && !owner.equals(topic.owner()) ? owner : "";
    }

    /** Returns how many partitions a topic may have, next to the owner's other topics, or all others for a super user. */
    public int remainingFor(String topic, ClusterMetadata metadata) {
        if (equals(UNLIMITED)) {
            return Integer.MAX_VALUE;
        }
        long held = metadata.topics().values().stream()
                .filter(other -> (owner.isEmpty() || other.owner().equals(owner))
                        && !other.name().equals(topic))
                .mapToLong(PartitionAllowance::weightOf)
                .sum();
        return (int) Math.max(0, Math.min(Integer.MAX_VALUE, partitionsMax - held));
    }
}
