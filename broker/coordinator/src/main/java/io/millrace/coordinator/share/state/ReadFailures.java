package io.millrace.coordinator.share.state;

import io.millrace.protocol.PartitionKey;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;

/**
 * The offsets that the brokers of a group's consumers have recently failed to read. Messages at these offsets are
 * delivered only if there are no others. They return to the group as its oldest ones, so they would otherwise fill
 * every request.
 *
 * <p>A failure of the object store covers the offsets of a partition that are not on the local disk. Any other failure
 * covers the whole partition. There is at most one failure for each partition, and it is not stored.
 */
final class ReadFailures {
    private static final long AVOID_MILLIS = 30_000;

    private record Failure(long endOffset, long untilMillis) {}

    private final Map<PartitionKey, Failure> byPartition = new HashMap<>();

    /**
     * Records a failed read of some ranges of a partition.
     *
     * @param localStartOffset the first offset on the local disk if the object store has failed, or else 0
     */
    void add(PartitionKey partition, Collection<MessageRange> unread, long localStartOffset, long nowMillis) {
        long endOffset = localStartOffset;
        if (localStartOffset <= 0) {
            // A store that hangs causes timeouts, which name no offset. They must not replace one that is known.
            Failure known = byPartition.get(partition);
            endOffset =
                    known == null || unread.stream().allMatch(this::isReadable) ? Long.MAX_VALUE : known.endOffset();
        }
        byPartition.put(partition, new Failure(endOffset, nowMillis + AVOID_MILLIS));
    }

    void expire(long nowMillis) {
        byPartition.values().removeIf(failure -> failure.untilMillis() <= nowMillis);
    }

    boolean isEmpty() {
        return byPartition.isEmpty();
    }

    boolean affects(PartitionKey partition) {
        return byPartition.containsKey(partition);
    }

    /** Returns whether no failure covers the first message of a range. */
    boolean isReadable(MessageRange range) {
        Failure failure = byPartition.isEmpty() ? null : byPartition.get(range.partition());
        return failure == null || range.stored.getOffset() >= failure.endOffset();
    }
}
