package io.millrace.coordinator.share;

import io.millrace.coordinator.format.ReaderPosition;
import io.millrace.node.routing.PartitionTarget;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The partitions in which a reader keeps finished records on disk for a long time. Pure, and not thread-safe.
 *
 * <p>A reader pins a partition while it is {@link #RECORDS_MIN} or more behind the offset that was finished
 * {@link #CHECKS_MIN} checks ago. A reader that follows a busy topic at a distance therefore pins nothing, and one that
 * advances but keeps falling behind does.
 */
public final class PinnedPartitions {
    static final int RECORDS_MIN = 1_000;
    static final int CHECKS_MIN = 15;

    /**
     * A partition with the reader that pins it.
     *
     * @param reader the kind and the name, such as "consumer group billing"; for a route also its target
     */
    public record Pin(String topic, int partition, String reader, String detail) {}

    /** The finished offset that the slowest reader has to approach, and for how many checks it has not. */
    private record Mark(long offset, int checks, long finishedOffset, ReaderPosition reader) {}

    private final Map<PartitionTarget, Mark> marks = new HashMap<>();

    /** Forgets all other partitions. */
    void retain(Set<PartitionTarget> partitions) {
        marks.keySet().retainAll(partitions);
    }

    /** Call it once per check for each partition whose named groups have finished records. */
    void observe(PartitionTarget partition, long finishedOffset, ReaderPosition slowest) {
        Mark mark = marks.get(partition);
        marks.put(
                partition,
                mark != null && Math.min(mark.offset(), finishedOffset) - slowest.getOffset() >= RECORDS_MIN
                        ? new Mark(mark.offset(), mark.checks() + 1, finishedOffset, slowest)
                        : new Mark(finishedOffset, 0, finishedOffset, slowest));
    }

    List<Pin> pins() {
        return marks.entrySet().stream()
                .filter(entry -> entry.getValue().checks() >= CHECKS_MIN)
                .map(entry -> pin(entry.getKey(), entry.getValue()))
                .toList();
    }

    private static Pin pin(PartitionTarget partition, Mark mark) {
        ReaderPosition reader = mark.reader();
        String name = switch (reader.getKind()) {
            case CONSUMER_GROUP, UNRECOGNIZED -> "consumer group " + reader.getName();
            case SHARE_GROUP, SKIPPED_BY_SHARE_GROUP -> "share group " + reader.getName();
            case ROUTE -> "route " + reader.getName() + " to " + reader.getTarget();
        };
        String cause = reader.getKind() == ReaderPosition.Kind.SKIPPED_BY_SHARE_GROUP
                ? "it has skipped jobs before retention.share.groups named it"
                : "it is at offset " + reader.getOffset();
        long kept = mark.finishedOffset() - reader.getOffset();
        return new Pin(
                partition.topic(), partition.partition(), name, cause + ", and keeps " + kept + " records on disk");
    }
}
