package io.millrace.coordinator.transaction.state;

import io.millrace.coordinator.format.StoredProducer;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/** A producer id with one of its epochs. */
public record ProducerIdentity(long producerId, short epoch) {
    /** The highest epoch that a producer is given. The one above it is reserved for the markers that fence it. */
    public static final short EPOCH_MAX = Short.MAX_VALUE - 1;

    public static ProducerIdentity of(StoredProducer producer) {
        return new ProducerIdentity(producer.getId(), (short) producer.getEpoch());
    }

    public StoredProducer toMessage() {
        return StoredProducer.newBuilder().setId(producerId).setEpoch(epoch).build();
    }

    boolean isUsable() {
        return epoch <= EPOCH_MAX;
    }

    /** Returns the identity with the next epoch, which may not be usable. */
    ProducerIdentity bumped() {
        return isUsable() ? new ProducerIdentity(producerId, (short) (epoch + 1)) : this;
    }

    /** Returns this identity, or a new one if its epochs are exhausted. Returns null if that needs a spare id. */
    @Nullable ProducerIdentity usableWith(OptionalLong spareId) {
        return isUsable() ? this : movedTo(spareId);
    }

    /** Returns null unless the spare id is present and unused. A duplicate of a command carries a used one. */
    @Nullable ProducerIdentity movedTo(OptionalLong spareId) {
        boolean isUnused = spareId.isPresent() && spareId.getAsLong() != producerId;
        return isUnused ? new ProducerIdentity(spareId.getAsLong(), (short) 0) : null;
    }
}
