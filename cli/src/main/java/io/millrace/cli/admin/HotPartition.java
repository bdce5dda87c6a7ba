package io.millrace.cli.admin;

import io.millrace.protocol.v1.PartitionState;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * The busiest partition of a topic with uneven writes. The counts are high watermarks, which retention and compaction
 * do not reduce.
 */
record HotPartition(int partition, long records, long topicRecords) {
    /** Below this volume, a few batches can cause the difference. */
    private static final long RECORDS_MIN = 10_000;

    /** Relative to the average of the other partitions, so that one of only two partitions can be hot. */
    private static final double RATIO_MIN = 3;

    /** Returns empty if the writes are few or even, or if a leader did not report its high watermark. */
    static Optional<HotPartition> find(List<PartitionState> partitions) {
        if (partitions.size() < 2 || partitions.stream().anyMatch(one -> !one.hasHighWatermark())) {
            return Optional.empty();
        }
        long total =
                partitions.stream().mapToLong(PartitionState::getHighWatermark).sum();
        return partitions.stream()
                .map(one -> new HotPartition(one.getPartition(), one.getHighWatermark(), total))
                .max(Comparator.comparingLong(HotPartition::records))
                .filter(busiest -> busiest.records >= RECORDS_MIN
                        && busiest.records >= RATIO_MIN * (total - busiest.records) / (partitions.size() - 1));
    }

    String warning() {
        return "partition " + partition + " is hot: it has " + Math.round(100.0 * records / topicRecords)
                + "% of the " + topicRecords + " records written since the topic was created. Unless partitions were "
                + "added or recovered later, look for a frequent key or a fixed partition in the producers, "
                + "and vary the keys";
    }
}
