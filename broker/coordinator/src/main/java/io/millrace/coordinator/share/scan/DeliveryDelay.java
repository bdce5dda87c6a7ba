package io.millrace.coordinator.share.scan;

import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.coordinator.share.protocol.ShareResult;
import io.millrace.coordinator.share.state.FifoQueue;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.protocol.PartitionKey;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongPredicate;

/**
 * The delay of a FIFO queue. A cursor stops at the first record that is younger than the delay, so waiting messages
 * keep their order, take no memory, and follow a change of the delay. Nothing is stored: a new coordinator finds the
 * same record with its first scan.
 */
final class DeliveryDelay {
    /** A record that is stamped further ahead does not wait, because it would stop its partition for all that time. */
    private static final long CLOCK_SKEW_MILLIS_MAX = 60_000;

    private static final int RECORDS_MIN = 16;
    private static final long NOT_STOPPED = -1;

    /**
     * The result of a partition's last scan.
     *
     * @param offset the first record that was too young, or {@link #NOT_STOPPED}
     * @param dueCount the number of records before it
     */
    private record Stop(long offset, long timestampMillis, int dueCount) {}

    private final String group;
    private final ShareContext context;
    private final Map<PartitionKey, Stop> stops = new HashMap<>();

    DeliveryDelay(String group, ShareContext context) {
        this.group = group;
        this.context = context;
    }

    /** Returns the offset up to which a cursor may take the result of its scan. */
    long endOfDue(PartitionKey partition, ShareResult.Scanned result) {
        long delayMillis = delayMillis(partition);
        if (delayMillis == 0) {
            stops.remove(partition);
            return result.nextOffset();
        }
        List<StoredShareMessage> messages = result.messages();
        for (int i = 0; i < messages.size(); i++) {
            long ageMillis = context.nowMillis() - messages.get(i).getTimestampMillis();
            if (ageMillis < delayMillis && ageMillis >= -CLOCK_SKEW_MILLIS_MAX) {
                long offset = MessageLocation.of(messages.get(i)).offset();
                stops.put(partition, new Stop(offset, messages.get(i).getTimestampMillis(), i));
                return offset;
            }
        }
        stops.put(partition, new Stop(NOT_STOPPED, 0, messages.size()));
        return result.nextOffset();
    }

    /** Returns whether a scan from this position would stop at once. */
    boolean holds(PartitionKey partition, long position) {
        Stop stop = stops.get(partition);
        return stop != null && stop.offset() == position && dueMillis(partition, stop) > context.nowMillis();
    }

    /**
     * Returns the size of the next scan. The records after a stop must be read again, so it follows the last result.
     */
    int recordsMax(PartitionKey partition) {
        Stop stop = stops.get(partition);
        return stop == null ? Integer.MAX_VALUE : Math.max(RECORDS_MIN, 2 * stop.dueCount());
    }

    /** Returns when the next cursor may continue, or {@link Long#MAX_VALUE} if none waits. */
    long nextDeadlineMillis() {
        long nextMillis = Long.MAX_VALUE;
        for (Map.Entry<PartitionKey, Stop> stop : stops.entrySet()) {
            long millis = dueMillis(stop.getKey(), stop.getValue());
            if (millis > context.nowMillis()) {
                nextMillis = Math.min(nextMillis, millis);
            }
        }
        return nextMillis;
    }

    void removeDeleted(LongPredicate isDeleted) {
        stops.keySet().removeIf(partition -> isDeleted.test(partition.topicId()));
    }

    private long dueMillis(PartitionKey partition, Stop stop) {
        long delayMillis = delayMillis(partition);
        return delayMillis == 0 || stop.offset() == NOT_STOPPED ? Long.MIN_VALUE : stop.timestampMillis() + delayMillis;
    }

    private long delayMillis(PartitionKey partition) {
        return context.fifoQueue(group)
                .filter(queue -> queue.topicId() == partition.topicId())
                .map(FifoQueue::delayMillis)
                .orElse(0L);
    }
}
