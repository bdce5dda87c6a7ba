package io.millrace.coordinator.share.lease;

import io.millrace.coordinator.share.state.MessageRange;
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
 *
 * <p>A failure of the object store applies for 30 s. Any other failure may have a brief cause, such as an election. It
 * therefore applies only for as long as the partition's reads have been failing, from 1 s to 30 s.
 */
final class ReadFailures {
    private static final long AVOID_MILLIS_MIN = 1_000;
    private static final long AVOID_MILLIS_MAX = 30_000;

    /** @param sinceMillis the time of the first in a series of failures */
    private record Failure(long endOffset, long sinceMillis, long untilMillis) {}

    private final Map<PartitionKey, Failure> byPartition = new HashMap<>();

    /** The latest failures, until 30 s after they have ended. A further failure in that time continues the series. */
    private final Map<PartitionKey, Failure> recent = new HashMap<>();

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
        Failure previous = recent.get(partition);
        long sinceMillis = previous == null ? nowMillis : previous.sinceMillis();
        long avoidMillis = endOffset == Long.MAX_VALUE
                ? Math.min(Math.max(nowMillis - sinceMillis, AVOID_MILLIS_MIN), AVOID_MILLIS_MAX)
                : AVOID_MILLIS_MAX;
        Failure failure = new Failure(endOffset, sinceMillis, nowMillis + avoidMillis);
        byPartition.put(partition, failure);
        recent.put(partition, failure);
    }

    void expire(long nowMillis) {
        byPartition.values().removeIf(failure -> failure.untilMillis() <= nowMillis);
        recent.values().removeIf(failure -> failure.untilMillis() + AVOID_MILLIS_MAX <= nowMillis);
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
