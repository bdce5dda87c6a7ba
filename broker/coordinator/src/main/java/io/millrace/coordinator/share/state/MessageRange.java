package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.protocol.PartitionKey;
import java.util.Collection;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Unfinished messages with consecutive sequences, and with the same partition, flow and delivery state. Payloads stay
 * in the log. A range never changes its messages: {@link ShareGroupState#split} replaces it with smaller ones.
 *
 * <p>Ranges save work for each message. A message has a range of its own if it is redriven or
 * has failed for good, if the group has key order or a time to live, and after a replay. With priorities or fairness
 * keys, ranges form when messages leave the lane of their flow.
 */
final class MessageRange implements Comparable<MessageRange> {
    /** Limits the work of splitting a range for each of its messages. */
    static final int SIZE_MAX = 256;

    /** The constant fields of each message. Their own delivery states are outdated. */
    final List<StoredShareMessage> messages;
    /** The first message. */
    final StoredShareMessage stored;

    StoredDelivery delivery;

    /** When the lease, the delay or the time to live ends. {@link MessageTimers} maintains it. */
    long dueMillis = Long.MAX_VALUE;

    // The neighbors with the same due time.
    @Nullable MessageRange older;

    @Nullable MessageRange newer;

    // MessageIndex maintains the remaining fields.

    /** When the delay of a DELAYED range ends. */
    long retryAtMillis;
    /** When a LEASED range was delivered or renewed. */
    long leasedAtMillis;

    FlowIndex.@Nullable ReadAhead readAhead;

    MessageRange(StoredShareMessage message) {
        this(List.of(message), message.getDelivery());
    }

    MessageRange(List<StoredShareMessage> messages, StoredDelivery delivery) {
        this.messages = List.copyOf(messages);
        this.stored = messages.get(0);
        this.delivery = delivery;
    }

    static int countMessages(Collection<MessageRange> ranges) {
        int count = 0;
        for (MessageRange range : ranges) {
            count += range.size();
        }
        return count;
    }

    int size() {
        return messages.size();
    }

    /** Returns the sequence of the first message. */
    long sequence() {
        return stored.getSequence();
    }

    StoredDelivery.Status status() {
        return delivery.getStatus();
    }

    PartitionKey partition() {
        return new PartitionKey(stored.getTopicId(), stored.getPartition());
    }

    /** Returns the key of the cursor that has found the messages. */
    PartitionKey source() {
        return location().redriven()
                ? new PartitionKey(stored.getTopicId(), ScanPlanner.REDRIVE_PARTITION)
                : partition();
    }

    /** Returns the location of the first message. */
    MessageLocation location() {
        return MessageLocation.of(stored);
    }

    /** Returns a new delivery state that keeps only what is known about earlier deliveries. */
    StoredDelivery.Builder next(StoredDelivery.Status status) {
        return StoredDelivery.newBuilder()
                .setStatus(status)
                .setCount(delivery.getCount())
                .setFailedAlone(delivery.getFailedAlone());
    }

    /** Returns a copy with the messages from one index up to another, which is not a part of the group's state yet. */
    MessageRange part(int from, int until) {
        MessageRange part = new MessageRange(messages.subList(from, until), delivery);
        part.dueMillis = dueMillis;
        return part;
    }

    /** Returns a range for each message, for reading only. */
    Stream<MessageRange> singles() {
        return size() == 1 ? Stream.of(this) : IntStream.range(0, size()).mapToObj(i -> part(i, i + 1));
    }

    @Override
    public int compareTo(MessageRange other) {
        return Long.compare(sequence(), other.sequence());
    }
}
