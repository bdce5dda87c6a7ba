package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.node.capacity.StateBytes;
import io.millrace.protocol.PartitionKey;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Tracked messages with consecutive sequences, and with the same partition, flow and delivery state. A <i>sequence</i>
 * numbers the messages of a group in the order in which they became tracked. Payloads stay in the log. A range never
 * changes its messages: {@link ShareGroupState#split} replaces it with smaller ones.
 *
 * <p>A range is indexed, leased and settled as a whole, which is cheaper than handling each message. A message has a
 * range of its own if it is redriven or has failed for good, if the group has key order or a time to live, and after a
 * replay. With priorities or fairness keys, ranges form only when messages leave the lane of their flow.
 */
public final class MessageRange implements Comparable<MessageRange> {
    /** Limits the work of splitting a range for each of its messages. */
    public static final int SIZE_MAX = 256;

    /** The order of delivery in a set that has both retries and other messages. The retries come last. */
    public static final Comparator<MessageRange> BY_PLACE =
            Comparator.comparing(MessageRange::isRetry).thenComparingLong(MessageRange::place);

    /** The constant fields of each message. Ignore their delivery fields: {@link #delivery} is the current state. */
    public final List<StoredShareMessage> messages;
    /** The first message. */
    public final StoredShareMessage stored;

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

    /**
     * Numbers the messages from 1, in the order in which they became available again after a delivery. It is 0 for a
     * range that has not done so since the index was built.
     */
    long retryNumber;

    FlowIndex.@Nullable ReadAhead readAhead;

    public MessageRange(StoredShareMessage message) {
        this(List.of(message), message.getDelivery());
    }

    public MessageRange(List<StoredShareMessage> messages, StoredDelivery delivery) {
        this.messages = List.copyOf(messages);
        this.stored = messages.get(0);
        this.delivery = delivery;
    }

    public StoredDelivery delivery() {
        return delivery;
    }

    /** Returns the number of deliveries so far that count towards {@code max.retries}. */
    public int attempts() {
        return ShareSettings.attemptsOf(delivery);
    }

    public long dueMillis() {
        return dueMillis;
    }

    public long retryAtMillis() {
        return retryAtMillis;
    }

    public long leasedAtMillis() {
        return leasedAtMillis;
    }

    public static int countMessages(Collection<MessageRange> ranges) {
        int count = 0;
        for (MessageRange range : ranges) {
            count += range.size();
        }
        return count;
    }

    public int size() {
        return messages.size();
    }

    /** Returns the heap of the strings that clients have chosen, as if each message had its own. */
    long textBytes() {
        return textBytes(delivery);
    }

    /** Returns what {@link #textBytes()} would be in another delivery state. */
    long textBytes(StoredDelivery in) {
        return size()
                * (StateBytes.of(stored.getFairnessKey())
                        + StateBytes.of(in.getMemberId())
                        + StateBytes.of(in.getReason()));
    }

    /** Returns the sequence of the first message. */
    public long sequence() {
        return stored.getSequence();
    }

    /** Returns whether the range has returned from a lease, and waits for its turn. */
    public boolean isRetry() {
        return retryNumber != 0;
    }

    /** Returns the position in a {@link DeliveryQueue}. A retry goes behind all other retries, however old it is. */
    long place() {
        return isRetry() ? retryNumber : sequence();
    }

    public StoredDelivery.Status status() {
        return delivery.getStatus();
    }

    public PartitionKey partition() {
        return new PartitionKey(stored.getTopicId(), stored.getPartition());
    }

    /** Returns the key of the cursor that has found the messages. */
    public PartitionKey source() {
        return location().redriven()
                ? new PartitionKey(stored.getTopicId(), ShareEffect.REDRIVE_PARTITION)
                : partition();
    }

    /** Returns the location of the first message. */
    public MessageLocation location() {
        return MessageLocation.of(stored);
    }

    /** Returns a new delivery state that keeps only what is known about earlier deliveries. */
    public StoredDelivery.Builder next(StoredDelivery.Status status) {
        return StoredDelivery.newBuilder()
                .setStatus(status)
                .setCount(delivery.getCount())
                .setPostponements(delivery.getPostponements())
                .setFailedAlone(delivery.getFailedAlone())
                .setFirstPollMillis(delivery.getFirstPollMillis());
    }

    /** Returns the state in which the messages wait to become dead letters, which name their last consumer. */
    public StoredDelivery.Builder nextFailed(String reason) {
        return next(StoredDelivery.Status.FAILED)
                .setReason(reason)
                .setMemberId(delivery.getMemberId())
                .setRequestId(delivery.getRequestId());
    }

    /** Returns whether the lease of a poll has ended, and the messages have not been delivered or failed since. */
    public boolean acceptsLateAcknowledgement() {
        return (status() == StoredDelivery.Status.AVAILABLE || status() == StoredDelivery.Status.DELAYED)
                && !delivery.getMemberId().isEmpty();
    }

    /**
     * Returns the state in which the messages wait for a retry. The stored format has one field for the duration of a
     * lease and that of a delay. Only this method and {@link #delayMillis} use it for a delay.
     */
    public StoredDelivery.Builder nextDelayed(long nowMillis, long delayMillis) {
        return next(StoredDelivery.Status.DELAYED)
                .setRetryAtMillis(nowMillis + delayMillis)
                .setLeaseMillis(delayMillis > Integer.MAX_VALUE ? 0 : (int) delayMillis);
    }

    /** Returns the whole duration of a DELAYED range's delay, or 0 if it is not known. */
    public int delayMillis() {
        return delivery.getLeaseMillis();
    }

    /** Returns a copy with the messages from one index up to another, which is not a part of the group's state yet. */
    MessageRange part(int from, int until) {
        MessageRange part = new MessageRange(messages.subList(from, until), delivery);
        part.dueMillis = dueMillis;
        part.leasedAtMillis = leasedAtMillis;
        part.retryNumber = isRetry() ? retryNumber + from : 0;
        return part;
    }

    /** Returns a range for each message. They may be copies, so they must not be used in a transition. */
    Stream<MessageRange> singles() {
        return size() == 1 ? Stream.of(this) : IntStream.range(0, size()).mapToObj(i -> part(i, i + 1));
    }

    @Override
    public int compareTo(MessageRange other) {
        return Long.compare(sequence(), other.sequence());
    }
}
