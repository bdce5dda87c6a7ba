package io.millrace.copy.standby;

import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.protobuf.StandbyConversions;
import io.millrace.protocol.record.DiscardedRange;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.v1.DescribeStandbyResponse;
import io.millrace.protocol.v1.SealPartitionsRequest.Target;
import java.util.List;

/** Functions that read and build the messages of {@code standby.proto}. Pure. */
public final class StandbyMessages {
    private StandbyMessages() {}

    public static ClusterRole roleOf(DescribeStandbyResponse cluster) {
        return StandbyConversions.fromProto(cluster.getRole());
    }

    static TopicPartition partitionOf(Target seal) {
        return new TopicPartition(seal.getTopic(), seal.getPartition());
    }

    /**
     * Returns a seal that skips and discards nothing.
     *
     * @param checkpointOffset the offset at which compaction stops, or -1 to keep the current one
     */
    static Target checkpointSeal(TopicPartition partition, long checkpointOffset) {
        return sealOf(partition).setCheckpointOffset(checkpointOffset).build();
    }

    /**
     * Returns a seal without a checkpoint offset, after which compaction and retention work as in a primary.
     *
     * @param discardFrom the records from this offset up to {@code skipTo} become unreadable for good
     * @param skipTo a log that ends below this offset is extended with a gap
     * @param discarded further records below {@code skipTo} that become unreadable for good
     */
    public static Target gapSeal(
            TopicPartition partition, long discardFrom, long skipTo, List<DiscardedRange> discarded) {
        Target.Builder seal = sealOf(partition).setDiscardFrom(discardFrom).setSkipTo(skipTo);
        for (DiscardedRange range : discarded) {
            seal.addDiscardedBuilder()
                    .setFrom(range.from())
                    .setUntil(range.until())
                    .setProducerId(range.producerId());
        }
        return seal.build();
    }

    private static Target.Builder sealOf(TopicPartition partition) {
        return Target.newBuilder().setTopic(partition.topic()).setPartition(partition.partition());
    }
}
