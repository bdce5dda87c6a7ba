package io.millrace.coordinator.transaction.state;

import org.jspecify.annotations.Nullable;

/** A producer id with one of its epochs. */
public record ProducerIdentity(long producerId, short epoch) {
    /** The highest epoch that a producer is given. The one above it is reserved for the markers that fence it. */
    public static final short EPOCH_MAX = Short.MAX_VALUE - 1;

    boolean isUsable() {
        return epoch <= EPOCH_MAX;
    }

    /** Returns the identity with the next epoch, which may not be usable. */
    ProducerIdentity bumped() {
        return isUsable() ? new ProducerIdentity(producerId, (short) (epoch + 1)) : this;
    }

    /** Returns this identity, or a new one if its epochs are exhausted. Returns null if that needs a spare id. */
    @Nullable ProducerIdentity usableWith(long spareProducerId) {
        if (isUsable()) {
            return this;
        }
        return canMoveTo(spareProducerId) ? new ProducerIdentity(spareProducerId, (short) 0) : null;
    }

    /** Returns whether a spare id is present and unused. A duplicate of a command carries a used one. */
    boolean canMoveTo(long spareProducerId) {
        return spareProducerId != TransactionCommand.NO_SPARE && spareProducerId != producerId;
    }
}
