package io.millrace.coordinator.share.state;

import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredMessageRange;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.format.StoredShareMessages;
import java.util.function.Consumer;

/**
 * The compact form of a {@link MessageRange} in the coordinator's log. A message takes about 5 bytes, or 13 with a key.
 */
public final class RangeEncoding {
    private RangeEncoding() {}

    /** Adds the messages of a range, with their current delivery state. */
    public static void add(MessageRange range, StoredShareMessages.Builder record) {
        var stored = StoredMessageRange.newBuilder().setFirst(withDelivery(range.stored, range.delivery));
        for (int i = 1; i < range.size(); i++) {
            StoredShareMessage previous = range.messages.get(i - 1);
            StoredShareMessage message = range.messages.get(i);
            stored.addOffsetDeltas(message.getOffset() - previous.getOffset())
                    .addTimestampDeltas(message.getTimestampMillis() - previous.getTimestampMillis())
                    .addSizesBytes(message.getSizeBytes())
                    .addContinuesBatch(message.getContinuesBatch());
            while (message.getKeyHash() != 0 && stored.getKeyHashesCount() < i) {
                stored.addKeyHashes(
                        range.messages.get(stored.getKeyHashesCount() + 1).getKeyHash());
            }
        }
        record.addRanges(stored);
    }

    private static StoredShareMessage withDelivery(StoredShareMessage message, StoredDelivery delivery) {
        if (!delivery.equals(StoredDelivery.getDefaultInstance())) {
            return message.toBuilder().setDelivery(delivery).build();
        }
        return message.hasDelivery() ? message.toBuilder().clearDelivery().build() : message;
    }

    /**
     * Visits the messages of a record in either format. Throws {@link IndexOutOfBoundsException} if a list is too
     * short.
     */
    public static void forEach(StoredShareMessages record, Consumer<StoredShareMessage> visitor) {
        record.getMessagesList().forEach(visitor);
        for (StoredMessageRange range : record.getRangesList()) {
            visitor.accept(range.getFirst());
            StoredShareMessage.Builder message = range.getFirst().toBuilder();
            for (int i = 0; i < range.getOffsetDeltasCount(); i++) {
                visitor.accept(message.setSequence(message.getSequence() + 1)
                        .setOffset(message.getOffset() + range.getOffsetDeltas(i))
                        .setTimestampMillis(message.getTimestampMillis() + range.getTimestampDeltas(i))
                        .setSizeBytes(range.getSizesBytes(i))
                        .setContinuesBatch(range.getContinuesBatch(i))
                        .setKeyHash(i < range.getKeyHashesCount() ? range.getKeyHashes(i) : 0)
                        .build());
            }
        }
    }
}
