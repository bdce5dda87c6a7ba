package io.millrace.requests.fetch;

import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.metrics.LoadMeter;
import io.millrace.partition.routing.ReplicaId;
import java.util.Optional;

/** The lookup of the leaders on this broker. Thread-safe. */
record LocalLeaders(LedPartitions partitions, int broker) {
    Optional<LoadMeter> find(PartitionTarget target) {
        return partitions.find(new ReplicaId(target.topic(), target.topicId(), target.partition(), broker));
    }

    /** Returns whether this broker leads the partition, and has the offset only in the object store. */
    boolean isRemote(PartitionTarget target, long offset) {
        return find(target)
                .filter(leader -> offset < leader.localStartOffset() && offset >= leader.logStartOffset())
                .isPresent();
    }
}
