package io.millrace.broker.api.admin;

import io.millrace.broker.api.metadata.TopicLookup;
import io.millrace.broker.capacity.Capacity;
import io.millrace.broker.capacity.Owner;
import io.millrace.controller.api.PartitionAllowance;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;

/**
 * The fair shares of the cluster's partitions. A topic counts for the last principal that created or expanded it. The
 * total is an estimate from this broker's heap (docs/scale.md), so it does not limit super users.
 */
public final class PartitionShares {
    private static final long REPLICAS_PER_BROKER = Runtime.getRuntime().maxMemory() / (80 << 10);
    private static final int REPLICATION_FACTOR = 3;

    private PartitionShares() {}

    /** Counts the partitions of all topics except the one with the given name. */
    public static Capacity of(ClusterMetadata metadata, String except) {
        int brokers = Math.max(REPLICATION_FACTOR, metadata.activeBrokers().size());
        Capacity partitions = new Capacity("partitions", REPLICAS_PER_BROKER * brokers / REPLICATION_FACTOR);
        metadata.topics().values().stream()
                .filter(topic -> !topic.name().equals(except))
                .forEach(topic -> partitions.add(Owner.ofAccount(topic.owner()), topic.partitionCount()));
        return partitions;
    }

    /** Returns the limit for the controller to check, or throws if the topic cannot grow to this size. */
    static PartitionAllowance allowance(TopicLookup topics, String topic, int partitions, Owner caller) {
        if (caller.exempt()) {
            return PartitionAllowance.UNLIMITED;
        }
        Capacity others = of(topics.metadata(), topic);
        if (partitions
                > topics.metadata()
                        .topic(topic)
                        .map(TopicMetadata::partitionCount)
                        .orElse(0)) {
            others.check(caller, partitions).ifPresent(error -> {
                throw error.asException();
            });
        }
        return new PartitionAllowance(caller.principal(), others.heldBy(caller) + others.available(caller));
    }
}
