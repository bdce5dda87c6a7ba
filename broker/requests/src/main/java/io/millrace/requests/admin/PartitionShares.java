package io.millrace.requests.admin;

import io.millrace.controller.api.PartitionAllowance;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.PartitionLimit;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * The fair shares of the cluster's partitions. A topic counts for its owner, also if another principal expands it. The
 * total is an estimate from this broker's heap (docs/scale.md), so it does not limit super users.
 */
public final class PartitionShares {

    private ClusterMetadata counted = ClusterMetadata.EMPTY;
    private Capacity counts = of(counted);

    PartitionShares() {}

    /** Counts the partitions of all topics, by their {@link PartitionAllowance#weightOf weight}. */
    public static Capacity of(ClusterMetadata metadata) {
        Capacity partitions = new Capacity("partitions", PartitionLimit.of(metadata));
        metadata.topics()
                .values()
                .forEach(topic -> partitions.add(Owner.ofAccount(topic.owner()), PartitionAllowance.weightOf(topic)));
        return partitions;
    }

    /** Returns the limit for the controller to check, or throws if the topic cannot grow to this size. */
    synchronized PartitionAllowance allowance(
            Supplier<ClusterMetadata> source, String topic, int partitions, Owner caller) {
        if (caller.exempt()) {
            return PartitionAllowance.UNLIMITED;
        }
        ClusterMetadata metadata = source.get();
        if (metadata.appliedIndex() != counted.appliedIndex()) {
            counted = metadata;
            counts = of(metadata);
        }
        Optional<TopicMetadata> existing = counted.topic(topic);
        int current = existing.map(TopicMetadata::partitionCount).orElse(0);
        Owner owner = Owner.ofAccount(existing.map(TopicMetadata::owner).orElse(""));
        Owner payer = owner.exempt() ? caller : owner;
        long weight = existing.map(PartitionAllowance::weightOf).orElse(0L);
        counts.add(owner, -weight); // the new size replaces the current one
        try {
            if (partitions > current) {
                counts.check(payer, partitions).ifPresent(error -> {
                    throw error.asException();
                });
            }
            return new PartitionAllowance(payer.principal(), counts.heldBy(payer) + counts.available(payer));
        } finally {
            counts.add(owner, weight);
        }
    }
}
