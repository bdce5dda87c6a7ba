package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.protocol.PartitionKey;
import org.jspecify.annotations.Nullable;

/** An unfinished message of a group, without its payload. Ordered by sequence. */
final class TrackedMessage implements Comparable<TrackedMessage> {
    /** The constant fields. Its own delivery state is outdated. */
    final StoredShareMessage stored;

    StoredDelivery delivery;
    /** When the lease, the delay or the time to live ends. {@link MessageTimers} maintains it. */
    long dueMillis = Long.MAX_VALUE;

    /** When the delay of a DELAYED message ends. {@link MessageIndex} maintains it. */
    long retryAtMillis;

    // The neighbors with the same due time.
    @Nullable TrackedMessage older;

    @Nullable TrackedMessage newer;

    /** Null unless the group has a {@link FlowIndex}. */
    FlowIndex.@Nullable Stock stock;

    TrackedMessage(StoredShareMessage stored) {
        this.stored = stored;
        this.delivery = stored.getDelivery();
    }

    long sequence() {
        return stored.getSequence();
    }

    StoredDelivery.Status status() {
        return delivery.getStatus();
    }

    PartitionKey partition() {
        return new PartitionKey(stored.getTopicId(), stored.getPartition());
    }

    /** Returns the key of the cursor that has found the message. */
    PartitionKey source() {
        return location().redriven()
                ? new PartitionKey(stored.getTopicId(), ScanPlanner.REDRIVE_PARTITION)
                : partition();
    }

    MessageLocation location() {
        return MessageLocation.of(stored);
    }

    /** Returns a new delivery state that keeps only the count. */
    StoredDelivery.Builder next(StoredDelivery.Status status) {
        return StoredDelivery.newBuilder().setStatus(status).setCount(delivery.getCount());
    }

    @Override
    public int compareTo(TrackedMessage other) {
        return Long.compare(sequence(), other.sequence());
    }
}
