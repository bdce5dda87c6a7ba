package io.millrace.requests.transaction;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.millrace.coordinator.transaction.state.ProducerIdentity;
import io.millrace.errors.RequestError;
import io.millrace.protocol.v1.Transaction;

/** A transactional id with the producer id and epoch that a request claims for it. */
public record TransactionalProducer(String transactionalId, long producerId, short epoch) {
    private static final int ID_BYTES_MAX = 255;

    /**
     * Converts the transaction of a request.
     *
     * @throws io.millrace.errors.ApiException INVALID_REQUEST if a field is out of range
     */
    public static TransactionalProducer of(Transaction transaction) {
        checkId(transaction.getTransactionalId());
        int epoch = transaction.getProducerEpoch();
        checkIdentity(transaction.getProducerId(), epoch);
        return new TransactionalProducer(transaction.getTransactionalId(), transaction.getProducerId(), (short) epoch);
    }

    static void checkIdentity(long producerId, int epoch) {
        if (producerId < 0 || epoch < 0 || epoch > Short.MAX_VALUE) {
            throw new RequestError.InvalidRequest(
                            "transaction",
                            "has the invalid producer id " + producerId + " or epoch " + epoch
                                    + "; pass on the transaction that the broker has returned")
                    .asException();
        }
    }

    /**
     * Checks a transactional id.
     *
     * @throws io.millrace.errors.ApiException INVALID_REQUEST if it is not valid
     */
    public static void checkId(String id) {
        if (id.isEmpty()
                || id.length() > ID_BYTES_MAX
                || id.getBytes(UTF_8).length > ID_BYTES_MAX
                || id.chars().anyMatch(Character::isISOControl)) {
            throw new RequestError.InvalidRequest(
                            "transactional_id",
                            "must have 1 to " + ID_BYTES_MAX + " bytes in UTF-8, without control characters")
                    .asException();
        }
    }

    static TransactionalProducer of(String transactionalId, ProducerIdentity identity) {
        return new TransactionalProducer(transactionalId, identity.producerId(), identity.epoch());
    }

    public ProducerIdentity identity() {
        return new ProducerIdentity(producerId, epoch);
    }

    Transaction toMessage() {
        return Transaction.newBuilder()
                .setTransactionalId(transactionalId)
                .setProducerId(producerId)
                .setProducerEpoch(epoch)
                .build();
    }
}
