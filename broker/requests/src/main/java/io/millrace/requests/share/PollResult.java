package io.millrace.requests.share;

import io.millrace.coordinator.share.MessageReader;
import io.millrace.coordinator.share.protocol.Lease;
import io.millrace.protocol.record.StoredRecord;
import java.util.ArrayList;
import java.util.List;

/**
 * The result of {@link ShareApi#poll}.
 *
 * @param member the holder of the leases, whose id is a UUID. Only polls with the same attempt id share it.
 * @param isAtLeaseLimit whether the poll got nothing, and the group has as many leases as any group may have
 */
public record PollResult(ShareSubscriber member, List<Delivery> deliveries, boolean isAtLeaseLimit) {

    /**
     * A leased message.
     *
     * @param deliveryCount the number of this delivery, starting at 1
     * @param firstPollMillis when a poll first got the message, since the epoch
     */
    public record Message(SharedPartition partition, StoredRecord record, int deliveryCount, long firstPollMillis) {}

    /** Returns the messages of all deliveries. With key order, those of one key are in order. */
    public List<Message> messages() {
        List<Message> messages = new ArrayList<>();
        for (Delivery delivery : deliveries) {
            for (int i = 0; i < delivery.leases().size(); i++) {
                Lease lease = delivery.leases().get(i);
                // Only a Kafka consumer gets stored batches.
                StoredRecord record = ((MessageReader.Found) delivery.contents().get(i)).record();
                messages.add(new Message(delivery.partition(), record, lease.deliveryCount(), lease.firstPollMillis()));
            }
        }
        return messages;
    }
}
