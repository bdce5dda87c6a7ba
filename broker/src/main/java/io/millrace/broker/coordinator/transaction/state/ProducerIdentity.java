package io.millrace.broker.coordinator.transaction.state;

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
}
