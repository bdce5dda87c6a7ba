package io.millrace.broker.listener.sqs;

import io.millrace.protocol.Base64Text;
import io.millrace.protocol.v1.Settlement;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.Optional;
import java.util.UUID;

/**
 * The identifier of one delivery of a message. It has all fields of a settlement, so any broker can use it. It is not a
 * credential: the caller's ACLs are checked, and only the principal that received the message can settle it.
 *
 * @param memberId the holder of the lease
 */
record ReceiptHandle(UUID memberId, long topicId, int partition, long offset, int deliveryCount) {
    /** Clients keep handles across upgrades, so another layout needs another version. */
    private static final byte VERSION = 1;

    private static final int BYTES = 1 + 4 * Long.BYTES + 2 * Integer.BYTES;

    /** Returns empty if the text is not the result of {@link #encode}. */
    static Optional<ReceiptHandle> decode(String text) {
        ByteBuffer bytes;
        try {
            bytes = ByteBuffer.wrap(Base64Text.decode(text.replace('-', '+').replace('_', '/')));
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
        if (bytes.remaining() != BYTES || bytes.get() != VERSION) {
            return Optional.empty();
        }
        UUID memberId = new UUID(bytes.getLong(), bytes.getLong());
        return Optional.of(
                        new ReceiptHandle(memberId, bytes.getLong(), bytes.getInt(), bytes.getLong(), bytes.getInt()))
                .filter(handle -> handle.partition >= 0 && handle.offset >= 0 && handle.deliveryCount > 0);
    }

    /** Returns text that needs no escaping in a URL, in JSON or in a shell. */
    String encode() {
        ByteBuffer bytes = ByteBuffer.allocate(BYTES)
                .put(VERSION)
                .putLong(memberId.getMostSignificantBits())
                .putLong(memberId.getLeastSignificantBits())
                .putLong(topicId)
                .putInt(partition)
                .putLong(offset)
                .putInt(deliveryCount);
        return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes.array());
    }

    /** Returns a settlement of this delivery, without an action. */
    Settlement.Builder newSettlement(String topic) {
        return Settlement.newBuilder()
                .setTopic(topic)
                .setTopicId(topicId)
                .setPartition(partition)
                .addOffsets(offset)
                .setDeliveryCount(deliveryCount);
    }
}
